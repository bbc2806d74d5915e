/* SPDX-License-Identifier: Apache-2.0
 *
 * The document {"v":1,"sent":{ID:PROGRESS}}. See traces_int.h.
 */
#include "gtm/monitoring/traces/traces_int.h"

#include <stdio.h>
#include <string.h>

struct traces__mark *traces__mark(struct traces__marks *marks, const char *id)
{
    for (unsigned i = 0; i < marks->count; i++)
        if (strcmp(marks->of[i].id, id) == 0)
            return &marks->of[i];
    if (marks->count == TRACES__MARKS_MAX || strlen(id) >= GTM_OPERATION_ID_BYTES)
        return NULL;
    struct traces__mark *mark = &marks->of[marks->count++];
    *mark = (struct traces__mark){0};
    snprintf(mark->id, sizeof(mark->id), "%s", id);
    return mark;
}

void traces__marks_merge(struct traces__marks *marks, const char *text, size_t len)
{
    struct gtm_json *root = gtm_json_parse(text, len, NULL);
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(root, "sent"));
         one && gtm_json_key(one); one = gtm_json_next(one)) {
        int64_t sent = gtm_json_as_i64(one, 0);
        struct traces__mark *mark =
            sent > 0 && sent <= TRACE_WHOLE ? traces__mark(marks, gtm_json_key(one)) : NULL;
        if (mark && mark->sent < sent)
            mark->sent = (unsigned)sent;
    }
    gtm_json_free(root);
}

bool traces__marks_ahead(const struct traces__marks *marks, const char *text, size_t len)
{
    struct gtm_json *root = gtm_json_parse(text, len, NULL);
    const struct gtm_json *sent = gtm_json_get(root, "sent");
    bool ahead = false;
    for (unsigned i = 0; !ahead && i < marks->count; i++)
        ahead = marks->of[i].sent > gtm_json_i64(sent, marks->of[i].id, 0);
    gtm_json_free(root);
    return ahead;
}

char *traces__marks_print(const struct traces__marks *marks)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", 1);
    struct gtm_json *sent = gtm_json_add_object(root, "sent");
    for (unsigned i = 0; i < marks->count; i++)
        if (marks->of[i].sent)
            gtm_json_add_i64(sent, marks->of[i].id, marks->of[i].sent);
    return gtm_json_take(root);
}

unsigned traces__marks_sweep(struct traces__marks *marks)
{
    unsigned kept = 0, lost = 0;
    for (unsigned i = 0; i < marks->count; i++) {
        if (marks->of[i].seen)
            marks->of[kept++] = marks->of[i];
        else
            lost += marks->of[i].sent != TRACE_WHOLE;
    }
    marks->count = kept;
    for (unsigned i = 0; i < kept; i++)
        marks->of[i].seen = false;
    return lost;
}
