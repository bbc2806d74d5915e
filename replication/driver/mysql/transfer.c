/* SPDX-License-Identifier: Apache-2.0
 *
 * mariadb-backup reads the data folder, so it must run on the primary's host. That host's agent
 * listens only while a member holds MS_COPY_LOCK, and sends one backup over a channel (channel.h).
 *
 *     the primary's agent                  the member's
 *     READY, or END with a reason    ►
 *                                    ◄     READY, once its folder is empty
 *     DATA ..., then END             ►     mbstream
 *
 * A frame is a kind, three bytes of length and its content. An END without content is a success.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/thread.h"
#include "replication/driver/channel.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#define PORT_OFFSET 1138u /* 4444 beside 3306, which firewalls know from Galera's transfers */
#define FRAME_BYTES 65536u
#define LISTEN_MS   15000u
#define SILENT_MS   60000u
#define EMPTYING_MS 3600000u
#define STALLED_MS  3600000u /* a backup may wait for a long ALTER TABLE */
#define POLL_MS     100

enum { READY = 'R', DATA = 'D', END = 'E' };

struct framer {
    struct repl_channel channel;
    size_t len; /* of the content */
    unsigned char frame[4 + FRAME_BYTES + 1];
};

struct ms_transfer {
    pthread_t thread;
    atomic_bool cancel, done;
    struct repl_listener *listener;
    struct framer framer;
    struct ms_text words[8], password; /* of mariadb-backup */
    struct gtm_error refusal;          /* why it cannot run */
};

/* --- the line --- */

static bool make_key(struct ms *ms, struct repl_channel_key *ret, struct gtm_error *err)
{
    return repl_channel_derive_key("gtm copy", ms->call->system_id, ms->call->password, ret, err);
}

/* The content is in the frame already. */
static bool send_frame(struct framer *framer, unsigned char kind, size_t len)
{
    const unsigned char head[4] = {kind, (unsigned char)(len >> 16), (unsigned char)(len >> 8),
                                   (unsigned char)len};
    memcpy(framer->frame, head, sizeof(head));
    return repl_channel_send(&framer->channel, framer->frame, 4 + len);
}

/* Returns its kind, or 0. A NUL follows the content. */
static int receive_frame(struct framer *framer)
{
    framer->len = 0;
    for (size_t has = 0; has < 4 + framer->len;) {
        size_t len =
            repl_channel_receive(&framer->channel, framer->frame + has, 4 + framer->len - has);
        has += len;
        if (has >= 4)
            framer->len =
                (size_t)framer->frame[1] << 16 | (size_t)framer->frame[2] << 8 | framer->frame[3];
        if (!len || framer->len > FRAME_BYTES)
            return 0;
    }
    framer->frame[4 + framer->len] = '\0';
    return framer->frame[0];
}

static unsigned port_of(const struct repl_member *member)
{
    return member->port + PORT_OFFSET <= UINT16_MAX ? member->port + PORT_OFFSET
                                                    : member->port - PORT_OFFSET;
}

/* --- the primary's side --- */

/* An empty frame each second says that the backup still runs. */
static bool send_stream(struct framer *framer, struct ms_tool *tool)
{
    for (;;) {
        struct pollfd fds[] = {{.fd = tool->spawned.out, .events = POLLIN},
                               {.fd = tool->spawned.err, .events = POLLIN}};
        bool quiet = poll(fds, 2, 1000) == 0;
        ms_tool_read_errors(tool);
        ssize_t len = read(tool->spawned.out, framer->frame + 4, FRAME_BYTES);
        if (len == 0)
            return gtm_spawn_wait(tool->spawned.pidfd, SILENT_MS);
        if ((len > 0 || quiet || atomic_load(framer->channel.cancel)) &&
            !send_frame(framer, DATA, len > 0 ? (size_t)len : 0))
            return false;
    }
}

static void send_backup(struct ms_transfer *t)
{
    const char *argv[sizeof(t->words) / sizeof(t->words[0]) + 3] = {0};
    struct gtm_error err = t->refusal;
    struct ms_tool tool;
    size_t count = 0;
    for (; count < sizeof(t->words) / sizeof(t->words[0]) && t->words[count].s[0]; count++)
        argv[count] = t->words[count].s;
    argv[count++] = "--backup";
    argv[count] = "--stream=xbstream";
    t->framer.channel.timeout_ms = EMPTYING_MS;
    if (!err.code && !(send_frame(&t->framer, READY, 0) && receive_frame(&t->framer) == READY))
        return;
    t->framer.channel.timeout_ms = SILENT_MS; /* a lost member must not keep the backup's locks */
    if (!err.code &&
        ms_tool_start(&tool, argv, (const char *const[]){t->password.s, NULL}, false, &err)) {
        bool whole = send_stream(&t->framer, &tool);
        if (ms_tool_end(&tool, &err) && !whole)
            return;
    }
    memcpy(t->framer.frame + 4, err.text, strlen(err.text));
    send_frame(&t->framer, END, strlen(err.text));
}

static void *run_sender(void *arg)
{
    struct ms_transfer *t = arg;
    bool met = repl_listener_accept(t->listener, &t->framer.channel);
    repl_listener_free(t->listener);
    if (met)
        send_backup(t);
    repl_channel_close(&t->framer.channel);
    atomic_store(&t->done, true);
    return NULL;
}

static void compose_command(struct ms *ms, struct ms_transfer *t)
{
    const char *defaults[4];
    struct ms_text password;
    size_t named = ms_defaults_args(ms, defaults), count = 1;
    if (!ms_find_program(ms, "mariadb-backup", &t->words[0]) || !ms_own_password(ms, &password)) {
        t->refusal = ms->err;
        return;
    }
    for (size_t i = 0; i < named; i++)
        t->words[count++] = ms_text("%s", defaults[i]);
    t->words[count++] = ms_text("--user=%s", ms_user(ms).s);
    t->words[count++] = ms_text("--socket=%s", ms_socket(ms).s);
    t->words[count++] = ms_text("--datadir=%s", ms->data);
    t->words[count] = ms_text("--target-dir=%s/backup", ms->state);
    t->password = ms_text("MYSQL_PWD=%s", password.s);
}

void ms_transfer_end(struct ms *ms)
{
    if (!ms->transfer)
        return;
    atomic_store(&ms->transfer->cancel, true);
    pthread_join(ms->transfer->thread, NULL);
    gtm_free_secret(ms->transfer, sizeof(*ms->transfer));
    ms->transfer = NULL;
}

/* After a failure here, the member says that nobody listens. */
void ms_serve_copy(struct ms *ms)
{
    const struct repl_member *me = &ms->call->spec->members[ms->call->me];
    struct repl_channel_key key;
    bool everywhere;
    if ((ms->transfer && !atomic_load(&ms->transfer->done)) || !make_key(ms, &key, NULL))
        return;
    ms_transfer_end(ms);
    struct ms_transfer *t = gtm_calloc(1, sizeof(*t));
    if (!t)
        return;
    t->framer.channel = (struct repl_channel){.cancel = &t->cancel, .timeout_ms = LISTEN_MS};
    compose_command(ms, t);
    t->listener =
        repl_listener_new(repl_channel_listen(me->host, port_of(me), true, &everywhere), &key);
    explicit_bzero(&key, sizeof(key));
    if (t->listener && gtm_thread_start(&t->thread, run_sender, t) == 0) {
        ms->transfer = t;
        return;
    }
    repl_listener_free(t->listener);
    gtm_free(t);
}

/* --- the member's side --- */

static bool expect_frame(struct ms *ms, struct framer *framer, int kind, int wanted,
                         const char *from)
{
    if (kind == END && framer->len)
        return ms_fail(ms, GTM_ESTATE, "%s cannot send a copy: %s", from,
                       (const char *)framer->frame + 4);
    return kind == wanted || ms_fail(ms, GTM_EUNREACHABLE,
                                     "the copy from %s has broken off; it is tried again", from);
}

static bool feed_tool(struct ms *ms, const struct framer *framer, struct ms_tool *tool)
{
    ms_set_timeout(ms, SILENT_MS);
    for (size_t done = 0; done < framer->len;) {
        ssize_t len = write(tool->spawned.in, framer->frame + 4 + done, framer->len - done);
        ms_tool_read_errors(tool);
        if (len < 0 && errno != EAGAIN)
            return ms_fail(ms, GTM_EIO, "mbstream has failed: %s", tool->errors);
        done += len > 0 ? (size_t)len : 0;
        if (len < 0)
            poll(&(struct pollfd){.fd = tool->spawned.in, .events = POLLOUT}, 1, POLL_MS);
        if (!ms_wait(ms, 0, "mbstream"))
            return false;
    }
    return true;
}

static bool receive_stream(struct ms *ms, struct framer *framer, const char *program,
                           const char *from)
{
    double rate = ms->config->rejoin.megabytes_per_second, bytes = 0;
    uint64_t since_ms = gtm_boot_ms(), stalled_ms = 0;
    struct ms_tool tool;
    int kind = 0;
    if (!ms_tool_start(&tool, (const char *const[]){program, "-x", "-C", ms->data, NULL}, NULL,
                       true, &ms->err))
        return false;
    bool good = true;
    while (good && (kind = receive_frame(framer)) == DATA) {
        good = ms_has_lasted(&stalled_ms, !framer->len, STALLED_MS)
                   ? ms_fail(ms, GTM_ETIMEOUT,
                             "mariadb-backup on %s has sent nothing for an hour: see SHOW "
                             "PROCESSLIST there",
                             from)
                   : feed_tool(ms, framer, &tool);
        bytes += (double)framer->len;
        while (good && rate > 0 && bytes > rate * 1000 * (double)(gtm_boot_ms() - since_ms))
            good = ms_wait(ms, 10, "");
    }
    if (!good || !expect_frame(ms, framer, kind, END, from)) {
        ms_tool_end(&tool, NULL);
        return false;
    }
    close(tool.spawned.in);
    tool.spawned.in = -1;
    ms_set_timeout(ms, EMPTYING_MS);
    return ms_tool_await(ms, &tool, NULL);
}

static bool reach_agent(struct ms *ms, struct framer *framer, const struct repl_member *from)
{
    struct repl_channel_key key;
    bool good = make_key(ms, &key, &ms->err);
    framer->channel =
        (struct repl_channel){.cancel = ms->call->cancel, .timeout_ms = REPL_HANDSHAKE_MS};
    ms_set_timeout(ms, LISTEN_MS);
    while (good && !repl_channel_connect(&framer->channel, from->host, port_of(from), &key))
        good =
            ms_wait(ms, 200, "") ||
            ms_fail(
                ms, GTM_EUNREACHABLE,
                "the agent of %s does not answer at %s port %u: open that port between the members",
                from->name, from->host, port_of(from));
    framer->channel.timeout_ms = SILENT_MS;
    explicit_bzero(&key, sizeof(key));
    return good;
}

bool ms_fetch_copy(struct ms *ms, const struct repl_action *action,
                   bool (*begin)(struct ms *ms, const struct repl_action *action))
{
    const struct repl_member *from = &ms->call->spec->members[action->member];
    struct framer *framer = gtm_calloc(1, sizeof(*framer));
    struct ms_text program;
    if (!framer)
        return ms_fail(ms, GTM_ENOMEM, "out of memory");
    bool good =
        ms_find_program(ms, "mbstream", &program) && reach_agent(ms, framer, from) &&
        expect_frame(ms, framer, receive_frame(framer), READY, from->name) && begin(ms, action) &&
        expect_frame(ms, framer, send_frame(framer, READY, 0) ? READY : 0, READY, from->name) &&
        receive_stream(ms, framer, program.s, from->name);
    repl_channel_close(&framer->channel);
    gtm_free(framer);
    return good;
}
