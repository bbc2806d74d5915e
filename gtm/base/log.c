/* SPDX-License-Identifier: Apache-2.0
 *
 * Log lines. A line is built in a fixed buffer on the stack, so that "out of memory" can still be
 * logged, and fits into one write(2); what does not fit is cut and marked. See log.h; any thread.
 */
#include "gtm/base/log.h"

#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"
#include "gtm/base/utf8.h"

#include <errno.h>
#include <math.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINE_BYTES    4096 /* PIPE_BUF: lines of several threads do not mix in a pipe either */
#define TAIL_BYTES    32   /* kept free for the mark of a cut line and its end */
#define VALUE_BYTES   1024 /* of one string value */
#define STUCK_WAIT_MS 20
#define TRACES_MAX    256
#define ID_BYTES      40

struct line {
    char data[LINE_BYTES];
    size_t len;
    bool cut;
};

static const char *const level_words[GTM_LOG_LEVEL_COUNT] = {"error", "warn", "info", "debug"};
static atomic_int max_level = GTM_LOG_INFO;
static pthread_mutex_t log_mutex = PTHREAD_MUTEX_INITIALIZER; /* everything below */
static char node_name[256];
static void (*log_sink)(void *ctx, const char *line);
static void *log_sink_ctx;
static unsigned long long dropped_lines; /* since standard error was last writable */
static struct trace {
    char operation[ID_BYTES], id[ID_BYTES];
} traces[TRACES_MAX];
static unsigned traces_next;
static bool shows_traces;
static char recent[GTM_LOG_RECENT_BYTES];   /* a ring; its pages cost nothing until they are used */
static uint64_t recent_bytes, recent_lines; /* ever */

static void put(struct line *l, const char *s, size_t n)
{
    if (l->cut || n > LINE_BYTES - TAIL_BYTES - l->len) {
        l->cut = true;
        return;
    }
    memcpy(l->data + l->len, s, n);
    l->len += n;
}

static void puts_(struct line *l, const char *s)
{
    put(l, s, strlen(s));
}

/* One character of a JSON string; always whole, so that a cut value stays valid. */
static void put_char(struct line *l, const char *s, size_t n)
{
    unsigned char c = (unsigned char)s[0];
    char esc[8];
    if (n == 0) {
        puts_(l, "\xef\xbf\xbd");
    } else if (c == '"' || c == '\\') {
        put(l, (char[]){'\\', (char)c}, 2);
    } else if (c == '\n') {
        puts_(l, "\\n");
    } else if (c == '\t') {
        puts_(l, "\\t");
    } else if (gtm_utf8_steers(gtm_utf8_code(s, n))) {
        snprintf(esc, sizeof(esc), "\\u%04x", (unsigned)gtm_utf8_code(s, n) & 0xffffu);
        puts_(l, esc);
    } else {
        put(l, s, n);
    }
}

static void put_quoted(struct line *l, const char *s)
{
    if (!s) {
        puts_(l, "null");
        return;
    }
    size_t mark = l->len, total = strlen(s), i = 0;
    put(l, "\"", 1);
    while (i < total && i < VALUE_BYTES && !l->cut) {
        size_t n = gtm_utf8_len(s + i, total - i);
        put_char(l, s + i, n);
        i += n ? n : 1;
    }
    if (i < total)
        puts_(l, "…");
    put(l, "\"", 1);
    if (l->cut)
        l->len = mark; /* never half a value */
}

static bool is_bare(const char *s)
{
    if (!s || !*s)
        return false;
    for (; *s; s++)
        if ((unsigned char)*s <= ' ' || (unsigned char)*s >= 0x7f || *s == '"' || *s == '=' ||
            *s == '\\')
            return false;
    return true;
}

static void put_value(struct line *l, const struct gtm_log_kv *kv, bool json)
{
    char num[40];
    switch (kv->type) {
    case GTM_KV_STR:
    case GTM_KV_OPERATION:
        if (!json && is_bare(kv->v.str) && strlen(kv->v.str) <= VALUE_BYTES)
            puts_(l, kv->v.str);
        else
            put_quoted(l, kv->v.str);
        return;
    case GTM_KV_INT:
        snprintf(num, sizeof(num), "%lld", (long long)kv->v.i);
        break;
    case GTM_KV_BOOL:
        snprintf(num, sizeof(num), "%s", kv->v.i ? "true" : "false");
        break;
    default:
        snprintf(num, sizeof(num), "null");
        break;
    }
    puts_(l, num);
}

static void put_pair(struct line *l, const struct gtm_log_kv *kv, bool json)
{
    size_t mark = l->len;
    if (json) {
        puts_(l, ",");
        put_quoted(l, kv->key);
        puts_(l, ":");
    } else {
        puts_(l, " ");
        puts_(l, kv->key);
        puts_(l, "=");
    }
    put_value(l, kv, json);
    if (l->cut)
        l->len = mark;
}

static struct trace *trace_of(const char *operation)
{
    for (struct trace *t = traces; t < traces + TRACES_MAX && t->operation[0]; t++)
        if (strcmp(t->operation, operation) == 0)
            return t;
    return NULL;
}

static void put_operation(struct line *l, const struct gtm_log_kv *kv, bool json)
{
    if (!kv->v.str || !kv->v.str[0])
        return;
    const struct trace *trace = shows_traces ? trace_of(kv->v.str) : NULL;
    put_pair(l, kv, json);
    if (trace)
        put_pair(l, &gtm_kv_str("trace_id", trace->id), json);
}

static void build(struct line *l, bool json, enum gtm_log_level level, const char *subsystem,
                  const char *msg, const struct gtm_log_kv *kvs)
{
    char when[GTM_TIME_TEXT_BYTES], head[256];
    l->len = 0;
    l->cut = false;
    gtm_time_format(gtm_wall_ms(gtm_clock_system()), when);
    if (json) {
        snprintf(head, sizeof(head), "{\"time\":\"%s\",\"level\":\"%s\"", when, level_words[level]);
        puts_(l, head);
        if (node_name[0])
            put_pair(l, &gtm_kv_str("node", node_name), true);
        put_pair(l, &gtm_kv_str("subsystem", subsystem), true);
        put_pair(l, &gtm_kv_str("msg", msg), true);
    } else {
        snprintf(head, sizeof(head), "%s %-5s %.64s: ", when, level_words[level], subsystem);
        puts_(l, head);
        for (size_t i = 0, n = strlen(msg), step; i < n; i += step ? step : 1) {
            step = gtm_utf8_len(msg + i, n - i);
            put_char(l, msg + i, step);
        }
        if (node_name[0])
            put_pair(l, &gtm_kv_str("node", node_name), false);
    }
    for (; kvs && kvs->key; kvs++)
        (kvs->type == GTM_KV_OPERATION ? put_operation : put_pair)(l, kvs, json);
    static const char *const tails[2][2] = {{"\n", " (cut)\n"}, {"}\n", ",\"cut\":true}\n"}};
    const char *tail = tails[json][l->cut];
    memcpy(l->data + l->len, tail, strlen(tail) + 1);
    l->len += strlen(tail);
}

/* A reader that is gone or too slow costs lines, never the daemon: a pipe that polls writable takes
 * PIPE_BUF bytes at once. After one line was given up, the next ones do not wait at all. */
static void write_line(const struct line *l)
{
    struct pollfd pfd = {.fd = STDERR_FILENO, .events = POLLOUT};
    int ready = poll(&pfd, 1, dropped_lines ? 0 : STUCK_WAIT_MS);
    if (ready == 0) {
        dropped_lines++;
        return;
    }
    ssize_t put_bytes;
    if (dropped_lines) {
        char note[160], when[GTM_TIME_TEXT_BYTES];
        int n = snprintf(note, sizeof(note),
                         "{\"time\":\"%s\",\"level\":\"warn\",\"subsystem\":\"log\","
                         "\"msg\":\"lines dropped\",\"count\":%llu}\n",
                         gtm_time_format(gtm_wall_ms(gtm_clock_system()), when), dropped_lines);
        dropped_lines = 0;
        put_bytes = write(STDERR_FILENO, note, (size_t)n);
        if (put_bytes < 0 || poll(&pfd, 1, 0) == 0) {
            dropped_lines = 1;
            return;
        }
    }
    do
        put_bytes = write(STDERR_FILENO, l->data, l->len);
    while (put_bytes < 0 && errno == EINTR);
}

/* --- a file whose disk may hang: poll() calls it writable, and write() then blocks --- */

static struct {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool started;              /* under log_mutex */
    bool writing;              /* `line` is the thread's */
    unsigned long long missed; /* lines that came meanwhile */
    struct line line;
} relay = {.mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

static void *run_relay(void *arg)
{
    pthread_mutex_lock(&relay.mutex);
    for (;;) {
        while (!relay.writing)
            pthread_cond_wait(&relay.changed, &relay.mutex);
        dropped_lines += relay.missed;
        relay.missed = 0;
        pthread_mutex_unlock(&relay.mutex);
        write_line(&relay.line);
        pthread_mutex_lock(&relay.mutex);
        relay.writing = false;
        pthread_cond_broadcast(&relay.changed);
    }
    return arg;
}

/* It waits for the write, so that the last line before a crash is in the file. */
static void relay_line(const struct line *l)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec++;
    pthread_mutex_lock(&relay.mutex);
    if (relay.writing) {
        relay.missed++;
    } else {
        relay.line = *l;
        relay.writing = true;
        pthread_cond_broadcast(&relay.changed);
        for (int rc = 0; relay.writing && rc == 0;)
            rc = pthread_cond_clockwait(&relay.changed, &relay.mutex, CLOCK_MONOTONIC, &until);
    }
    pthread_mutex_unlock(&relay.mutex);
}

void gtm_log_survive_disk(void)
{
    struct stat st;
    pthread_t thread;
    pthread_mutex_lock(&log_mutex);
    relay.started = fstat(STDERR_FILENO, &st) == 0 && S_ISREG(st.st_mode) &&
                    gtm_thread_start(&thread, run_relay, NULL) == 0;
    if (relay.started)
        pthread_detach(thread);
    pthread_mutex_unlock(&log_mutex);
}

static void keep_line(const struct line *l)
{
    size_t at = recent_bytes % sizeof(recent), room = sizeof(recent) - at;
    size_t first = l->len < room ? l->len : room;
    memcpy(recent + at, l->data, first);
    memcpy(recent, l->data + first, l->len - first);
    recent_bytes += l->len;
    recent_lines++;
}

char *gtm_log_recent(uint64_t *ret_lost)
{
    char *text = gtm_malloc(sizeof(recent) + 1);
    if (!text)
        return NULL;
    pthread_mutex_lock(&log_mutex);
    bool wrapped = recent_bytes > sizeof(recent);
    size_t len = wrapped ? sizeof(recent) : (size_t)recent_bytes;
    size_t at = wrapped ? recent_bytes % sizeof(recent) : 0;
    memcpy(text, recent + at, len - at);
    memcpy(text + len - at, recent, at);
    *ret_lost = recent_lines;
    pthread_mutex_unlock(&log_mutex);
    text[len] = '\0';
    size_t half = wrapped ? strcspn(text, "\n") + 1 : 0; /* a line whose beginning is gone */
    memmove(text, text + half, len - half + 1);
    for (const char *end = strchr(text, '\n'); end; end = strchr(end + 1, '\n'))
        --*ret_lost;
    return text;
}

void gtm_log_write(enum gtm_log_level level, const char *subsystem, const char *msg,
                   const struct gtm_log_kv *kvs)
{
    if ((unsigned)level >= GTM_LOG_LEVEL_COUNT || (int)level > atomic_load(&max_level))
        return;
    int saved = errno;
    struct line l;
    pthread_mutex_lock(&log_mutex);
    build(&l, true, level, subsystem, msg, kvs);
    keep_line(&l);
    if (!log_sink && isatty(STDERR_FILENO))
        build(&l, false, level, subsystem, msg, kvs);
    if (log_sink) {
        l.data[l.len - 1] = '\0';
        log_sink(log_sink_ctx, l.data);
    } else {
        (relay.started ? relay_line : write_line)(&l);
    }
    pthread_mutex_unlock(&log_mutex);
    errno = saved;
}

void gtm_log_error(enum gtm_log_level level, const char *subsystem, const char *msg,
                   const struct gtm_error *err)
{
    char at[GTM_ERROR_FILE_BYTES + 32];
    if (err->file[0] && err->line)
        snprintf(at, sizeof(at), "%s:%u:%u", err->file, err->line, err->col);
    else if (err->line)
        snprintf(at, sizeof(at), "%u:%u", err->line, err->col);
    else
        snprintf(at, sizeof(at), "%s", err->file);
    const char *text = err->text[0] ? err->text : gtm_err_text(err->code);
    gtm_log(level, subsystem, msg, gtm_kv_str("code", gtm_err_word(err->code)),
            gtm_kv_str("at", at), gtm_kv_str("error", text));
}

void gtm_log_set_level(enum gtm_log_level level)
{
    atomic_store(&max_level, (int)level);
}

void gtm_log_set_node(const char *node)
{
    pthread_mutex_lock(&log_mutex);
    snprintf(node_name, sizeof(node_name), "%s", node ? node : "");
    pthread_mutex_unlock(&log_mutex);
}

void gtm_log_name_trace(const char *operation, const char *trace_id)
{
    if (!operation[0])
        return;
    pthread_mutex_lock(&log_mutex);
    struct trace *trace = trace_of(operation);
    if (!trace)
        trace = &traces[traces_next++ % TRACES_MAX];
    snprintf(trace->operation, sizeof(trace->operation), "%s", operation);
    snprintf(trace->id, sizeof(trace->id), "%s", trace_id);
    pthread_mutex_unlock(&log_mutex);
}

void gtm_log_show_traces(bool on)
{
    pthread_mutex_lock(&log_mutex);
    shows_traces = on;
    pthread_mutex_unlock(&log_mutex);
}

void gtm_log_set_sink(void (*sink)(void *ctx, const char *line), void *ctx)
{
    pthread_mutex_lock(&log_mutex);
    log_sink = sink;
    log_sink_ctx = ctx;
    pthread_mutex_unlock(&log_mutex);
}

int gtm_log_allow(struct gtm_log_limit *limit, uint64_t now_ms, unsigned per_minute,
                  uint64_t *ret_suppressed)
{
    if (limit->window_start_ms == 0 || now_ms - limit->window_start_ms >= 60000) {
        limit->window_start_ms = now_ms ? now_ms : 1;
        limit->in_window = 0;
    }
    if (limit->in_window >= per_minute) {
        limit->suppressed++;
        return 0;
    }
    limit->in_window++;
    if (ret_suppressed)
        *ret_suppressed = limit->suppressed;
    limit->suppressed = 0;
    return 1;
}
