/* SPDX-License-Identifier: Apache-2.0
 *
 * The relay between pg_rewind and its source, over real sockets and libpq. The input is what the
 * tool sends, then "SOURCE", then what the source answers. The tool must get only whole messages,
 * no entry that was to be hidden, and no completion after an error or beyond the source's own.
 */
#include "replication/driver/postgresql/rejoin_int.h"
#include "tests/support/must.h"

#include <arpa/inet.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/un.h>
#include <unistd.h>

#define INPUT_BYTES_MAX 1024 /* all answers to it fit into a socket, so one thread is enough */
#define DIVIDER         "SOURCE"

struct counts {
    size_t rows, completions;
};

/* The relay serves only while a child runs. */
static pid_t idle_child(void)
{
    static pid_t child;
    pid_t parent = getpid();
    if (!child && !(child = fork())) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        while (getppid() == parent)
            pause();
        _exit(0);
    }
    must(child > 0, "no child");
    return child;
}

static void say_all(int fd, const uint8_t *data, size_t size)
{
    must(write(fd, data, size) == (ssize_t)size && !shutdown(fd, SHUT_WR), "a short write");
}

/* A second relay lends its socket to the source. Returns the source's end. */
static int log_in(PGconn **ret)
{
    static const char welcome[] = "R\0\0\0\10\0\0\0\0Z\0\0\0\5I";
    struct pg_relay source;
    must(pg_relay_open(&source), "no socket");
    *ret = PQconnectStart(pg_path("%s hostaddr='' password=x", source.conninfo.s).s);
    PQsetNoticeProcessor(*ret, pg_ignore_notice, NULL);
    int fd = accept(source.fd, NULL, NULL);
    must(write(fd, welcome, sizeof(welcome) - 1) > 0, "no connection");
    while (PQconnectPoll(*ret) != PGRES_POLLING_OK)
        must(PQstatus(*ret) != CONNECTION_BAD, "no login");
    PQsetnonblocking(*ret, 1);
    close(source.fd);
    return fd;
}

static int connect_tool(const struct pg_relay *relay)
{
    struct sockaddr_un at;
    socklen_t len = sizeof(at);
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    must(!getsockname(relay->fd, (struct sockaddr *)&at, &len) &&
             !connect(fd, (struct sockaddr *)&at, len),
         "the relay takes no connection");
    return fd;
}

static bool shows(struct pg *pg, const char *path, void *hidden)
{
    bool hides = pg_begins(path, "log");
    (void)pg;
    *(size_t *)hidden += hides;
    return !hides;
}

/* Of the message at the beginning; 0 = it is not whole. */
static size_t message_bytes(const uint8_t *data, size_t size)
{
    uint32_t len = 0;
    if (size >= 5)
        memcpy(&len, data + 1, sizeof(len));
    return ntohl(len) >= 4 && ntohl(len) < size ? ntohl(len) + 1 : 0;
}

/* For libpq a second description of columns ends a result too. */
static struct counts count_source(const uint8_t *data, size_t size)
{
    struct counts counts = {0};
    bool described = false;
    for (size_t at = 0, len; (len = message_bytes(data + at, size - at)); at += len) {
        counts.rows += data[at] == 'D';
        counts.completions += data[at] == 'C' || (described && data[at] == 'T');
        described = data[at] == 'T' || (described && data[at] != 'C');
    }
    return counts;
}

static struct counts count_answers(int fd)
{
    static uint8_t data[64 * INPUT_BYTES_MAX];
    struct counts counts = {0};
    size_t size = 0;
    bool failed = false;
    for (ssize_t len; (len = read(fd, data + size, sizeof(data) - size)) > 0;)
        size += (size_t)len;
    for (size_t at = 0, len; at < size; at += len) {
        len = message_bytes(data + at, size - at);
        must(len && strchr("RZ12TDCE", data[at]), "a broken message");
        must(!failed || data[at] == 'Z', "it goes on after an error");
        failed |= data[at] == 'E';
        counts.rows += data[at] == 'D';
        counts.completions += data[at] == 'C' && !data[at + 5]; /* it answers a SET by itself */
    }
    return counts;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct repl_call call;
    static struct pg pg = {.call = &call};
    if (!size || size > INPUT_BYTES_MAX)
        return 0;
    const uint8_t *divider = memmem(data, size, DIVIDER, strlen(DIVIDER));
    size_t asked = divider ? (size_t)(divider - data) : size, hidden = 0;
    size_t from = divider ? asked + strlen(DIVIDER) : size, to = from;
    /* libpq would reserve the gigabytes that a cut message announces. And it leaks its own result
     * at a ParameterDescription ('t'), which no server sends unasked. */
    for (size_t len; (len = message_bytes(data + to, size - to)) && data[to] != 't';)
        to += len;
    struct pg_tool tool = {.pid = idle_child(), .fd = -1, .output_ms = pg_now_ms()};
    struct pg_relay relay = {.is_visible = shows, .ctx = &hidden, .quiet_ms = 5000};
    int source = log_in(&relay.conn);
    must(pg_relay_open(&relay), "no socket");
    int fd = connect_tool(&relay);
    say_all(source, data + from, to - from);
    say_all(fd, data, asked);
    pg_relay_serve(&pg, &relay, &tool);
    struct counts given = count_source(data + from, to - from), got = count_answers(fd);
    must(got.rows + hidden <= given.rows, "a row too many");
    must(got.completions <= given.completions, "an answer that was cut off counts as complete");
    PQfinish(relay.conn);
    close(source);
    close(fd);
    return 0;
}
