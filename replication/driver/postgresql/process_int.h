/* SPDX-License-Identifier: Apache-2.0
 *
 * Processes (process.c): "the cluster", which is the postgres processes that run in the data
 * folder, and the tools that the driver runs. Threads and errors are as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_PROCESS_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_PROCESS_INT_H

#include "replication/driver/postgresql/opening_int.h"

struct pg;

#define PG_TITLE_BYTES 256

/* A child program whose output is read line by line. Zero it; on_line and ctx are optional. */
struct pg_tool {
    pid_t pid; /* 0 = none runs */
    int fd;
    size_t len;
    char line[1024], message[REPL_TEXT_BYTES]; /* its first error, else its last line */
    uint64_t output_ms;
    bool succeeded;
    int code; /* its exit status; -1: a signal ended it */
    void (*on_line)(void *ctx, const char *line);
    void *ctx;
};

void pg_read_title(pid_t pid, char out[PG_TITLE_BYTES]); /* As ps shows it. */
/* Whether recovery reads another WAL segment than at the last call. `segment` is "" at first. */
bool pg_replay_advanced(struct pg *pg, pid_t startup, char segment[PG_SEGMENT_NAME_BYTES]);
bool pg_is_frozen(pid_t pid); /* Whether a signal has stopped it. */
bool pg_is_asleep(pid_t pid); /* Whether it sleeps, with no SIGHUP pending. */
/* Signals the process only if it is the cluster's, and returns whether it was. */
bool pg_signal(const struct pg *pg, pid_t pid, int number);
/* Signals the cluster's processes with that text in their title. Returns one of them, or 0. */
pid_t pg_signal_all(const struct pg *pg, const char *title, int number);
bool pg_find_postmaster(struct pg *pg); /* Sets pg->postmaster and pg->pid_file. */
/* Starts the program at argv[0], which writes to the descriptor `output`. Returns its pid, or -1.
 * A tool dies with the calling thread; a server runs on. */
pid_t pg_spawn(struct pg *pg, const char *const *argv, int output, bool tool);
/* Starts argv[0], as pg_find_program finds it. Poll the tool until it has ended, or end it. */
bool pg_tool_start(struct pg *pg, struct pg_tool *tool, const char *const *argv);
bool pg_tool_poll(struct pg_tool *tool, int wait_ms); /* Reads output; true: it has ended. */
void pg_tool_end(struct pg_tool *tool);               /* Kills and reaps it, if it runs. */
/* Waits for a tool that was started, and may have ended; its exit status does not count. Kills it
 * and fails, naming `name`, after a cancel, at end_ms (by pg_now_ms), or after quiet_ms without
 * output (0 = no limit). Those two limits replace pg->deadline_ms. */
bool pg_tool_wait(struct pg *pg, struct pg_tool *tool, const char *name, uint64_t quiet_ms,
                  uint64_t end_ms);
/* The same, and then sets the deadline PG_ACT_MS ahead. GTM_ESTATE: the tool ran, and failed. */
bool pg_tool_finish(struct pg *pg, struct pg_tool *tool, const char *name, uint64_t quiet_ms,
                    uint64_t end_ms);
/* Starts a tool and finishes it, within total_ms (0 = no limit). */
bool pg_tool_run(struct pg *pg, struct pg_tool *tool, const char *const *argv, uint64_t quiet_ms,
                 uint64_t total_ms);

#endif
