/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps the events across a restart, in data_dir/events.jsonl: one Event of deploy/openapi.yaml on
 * each line. New events are appended once a second by a thread of their own, so a disk that hangs
 * holds up nothing else. The file is rewritten before it exceeds GTM_EVENTS_FILE_LINES lines.
 * Control thread.
 *
 * No decision depends on the file, so a failure to read or write it is only logged.
 */
#ifndef GTM_TRAFFIC_STATE_EVENTS_FILE_H
#define GTM_TRAFFIC_STATE_EVENTS_FILE_H

#include "gtm/coord/module.h"

#define GTM_EVENTS_FILE       "events.jsonl"
#define GTM_EVENTS_FILE_LINES 2500

struct gtm_events_file;

/* Call it before the first event is added. Damaged lines are skipped. Blocks for the disk. */
void gtm_events_file_load(struct gtm_events *events, const char *data_dir);

struct gtm_events_file_opts {
    const char *data_dir;         /* borrowed for the call */
    bool (*may_write)(void *ctx); /* false once another process takes data_dir over */
    void *ctx;
};

/* Returns NULL when memory runs out. The module's hook `stop` waits for the disk. */
struct gtm_events_file *gtm_events_file_new(const struct gtm_host *host,
                                            const struct gtm_events_file_opts *opts);
extern const struct gtm_module gtm_events_file_module;

#endif
