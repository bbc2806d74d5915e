/* SPDX-License-Identifier: Apache-2.0
 *
 * The lines of a child, which may be out of its mind. See trial_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial_int.h"

#include <stdio.h>
#include <string.h>

#define WORK_BYTES_MAX (UINT64_C(1) << 36)

static void set_text(struct gtm__heard *h, char **to, const char *text)
{
    gtm_free(*to);
    h->nomem |= !gtm_strdup_optional(to, text);
}

static void set_phase(struct gtm__heard *h, const char *phase, const char *file)
{
    snprintf(h->phase, sizeof(h->phase), "%s", phase);
    set_text(h, &h->file, file);
    set_text(h, &h->question, NULL);
    h->spare = false;
}

static void take_file(struct gtm__heard *h, const struct gtm_json *line)
{
    const char *path = gtm_json_str(line, "path", "");
    char *sha256 = gtm_strdup(gtm_json_str(line, "sha256", ""));
    void *old = NULL;
    if (!h->files)
        h->files = gtm_map_new();
    if (!sha256 || !h->files || gtm_map_put(h->files, path, sha256, &old) != GTM_OK) {
        h->nomem = true;
        old = sha256;
    }
    gtm_free(old);
    set_phase(h, "loading this file", path);
    h->spare = gtm_json_bool(line, "spare", false);
}

static void take_answer(struct gtm__heard *h, const struct gtm_json *line)
{
    if (!h->question)
        return;
    struct gtm_json *copy = gtm_json_without(gtm_json_copy(line), "question");
    if (!h->answers)
        h->answers = gtm_json_array();
    gtm_json_add_str(copy, "question", h->question);
    gtm_json_append(h->answers, copy);
    set_text(h, &h->question, NULL);
}

static void take_line(struct gtm__heard *h, const struct gtm_json *line)
{
    const char *is = gtm_json_str(line, "is", "");
    if (!strcmp(is, "begun")) {
        h->begun = true;
    } else if (!strcmp(is, "work")) {
        int64_t bytes = gtm_json_i64(line, "bytes", 0);
        if (bytes > 0 && (uint64_t)bytes <= WORK_BYTES_MAX - h->work_bytes)
            h->work_bytes += (uint64_t)bytes;
    } else if (!strcmp(is, "file")) {
        take_file(h, line);
    } else if (!strcmp(is, "phase")) {
        set_phase(h, gtm_json_str(line, "text", ""), gtm_json_str(line, "file", NULL));
    } else if (!strcmp(is, "loaded")) {
        h->load_s = gtm_json_num(line, "seconds", 0);
    } else if (!strcmp(is, "ask")) {
        set_text(h, &h->question, gtm_json_str(line, "question", NULL));
    } else if (!strcmp(is, "said")) {
        take_answer(h, line);
    } else if (!strcmp(is, "end")) {
        h->ended = true;
        h->untried = gtm_json_bool(line, "untried", false);
        snprintf(h->broken, sizeof(h->broken), "%s", gtm_json_str(line, "broken", ""));
    }
}

void gtm__heard_add(struct gtm__heard *h, const char *data, size_t len)
{
    if (len > GTM__HEARD_BYTES_MAX - h->bytes)
        return;
    h->bytes += len;
    for (const char *end = data + len; data < end;) {
        const char *stop = memchr(data, '\n', (size_t)(end - data));
        gtm_buf_add(&h->line, data, (size_t)((stop ? stop : end) - data));
        h->nomem |= h->line.failed;
        if (!stop)
            return;
        struct gtm_error err = {0};
        struct gtm_json *line =
            h->line.len ? gtm_json_parse(h->line.data, h->line.len, &err) : NULL;
        h->nomem |= err.code == GTM_ENOMEM;
        take_line(h, line);
        gtm_json_free(line);
        gtm_buf_clear(&h->line);
        data = stop + 1;
    }
}

void gtm__heard_fini(struct gtm__heard *h)
{
    gtm_map_free(h->files, gtm_free);
    gtm_free(h->file);
    gtm_free(h->question);
    gtm_json_free(h->answers);
    gtm_buf_fini(&h->line);
    *h = (struct gtm__heard){.begun = false};
}
