/* SPDX-License-Identifier: Apache-2.0
 *
 * The summary of lost rows, their dismissal, and the fields of their file. See lost_rows.h.
 */
#include "replication/core/lost_rows/lost_rows.h"

#include "replication/core/core_int.h"

#include <inttypes.h>
#include <string.h>

const struct gtm_codec_field repl_lost_rows_fields[] = {
    {GTM_CODEC(repl_lost_rows, kept_ms, gtm_codec_time)},
    {GTM_CODEC(repl_lost_rows, rows, gtm_codec_number)},
    {GTM_CODEC(repl_lost_rows, omissions, gtm_codec_number)},
    {GTM_CODEC(repl_lost_rows, log_end, gtm_codec_number)},
    {GTM_CODEC(repl_lost_rows, sets, gtm_codec_number)},
    {GTM_CODEC(repl_lost_rows, unexpected, gtm_codec_bool)},
    {GTM_CODEC(repl_lost_rows, unacknowledged, gtm_codec_bool)},
    {GTM_CODEC(repl_lost_rows, incomplete, gtm_codec_bool)},
    {GTM_CODEC(repl_lost_rows, dismissed, gtm_codec_bool)},
    {GTM_CODEC(repl_lost_rows, tables, gtm_codec_text)},
    {GTM_CODEC(repl_lost_rows, folder, gtm_codec_text)},
    {0},
};

/* own.loss outlasts later moves until its member is back, so it counts for that member even then.
 */
bool repl_loss_was_planned(const struct repl_view *view, int member)
{
    const struct repl_own *own = view->own;
    bool is_awaited = own->loss.epoch && !own->loss.back &&
                      repl_member_find(view->spec, own->loss.member) == member;
    return !view->spec->acks || is_awaited || own->loss.epoch == own->epoch ||
           own->named_loss_epoch == own->epoch;
}

int repl_request_dismissal(const struct repl_view *view, int member, const char *folder,
                           struct repl_change *ret, struct gtm_error *err)
{
    const char *name = repl_member_name(view->spec, member);
    const struct repl_report *report = repl_fresh_report(view, member);
    int rc = repl__open_change(view, true, ret, err);
    if (rc)
        return rc;
    if (!report)
        return gtm_error_set(err, GTM_ESTATE, "the agent of %s does not report: start it first",
                             name);
    const struct repl_lost_rows *set = &report->lost_rows;
    size_t len = strlen(set->folder);
    if (!set->kept_ms || strncmp(set->folder, folder, len) != 0 ||
        folder[len + strspn(folder + len, "/")])
        return gtm_error_set(err, GTM_ESTATE,
                             "%s reports no lost rows in that folder: gtmctl db lost-rows %s", name,
                             view->spec->name);
    ret->own.dismissal = (struct repl_dismissal){repl_bit(member), set->kept_ms};
    ret->verb = "replication dismiss-rows";
    if (set->incomplete)
        repl__fmt(ret->text, "%s rejoins, which destroys the lost rows that it could not read",
                  name);
    else
        repl__fmt(ret->text, "%s deletes %" PRIu64 " lost row%s for good, with the folder %s", name,
                  set->rows, set->rows == 1 ? "" : "s", set->folder);
    return GTM_OK;
}

/* --- fields --- */

static const char special[] = {'\\', '\t', '\n', '\r', '\0'};
static const char escaped[] = {'\\', 't', 'n', 'r', '0'};

void repl_lost_add_bytes(struct gtm_buf *line, const char *value, size_t len)
{
    gtm_buf_adds(line, value ? "\t" : "\t\\N");
    for (size_t i = 0; value && i < len; i++) {
        const char *found = memchr(special, value[i], sizeof(special));
        if (found)
            gtm_buf_addc(line, '\\');
        gtm_buf_add(line, found ? &escaped[found - special] : &value[i], 1);
    }
}

void repl_lost_add_text(struct gtm_buf *line, const char *value)
{
    repl_lost_add_bytes(line, value, value ? strlen(value) : 0);
}

static struct repl_lost_field unescape_field(char *text)
{
    if (strcmp(text, "\\N") == 0)
        return (struct repl_lost_field){.text = "", .is_null = true};
    size_t len = 0;
    for (const char *at = text; *at; at++) {
        const char *found = *at == '\\' ? memchr(escaped, at[1], sizeof(escaped)) : NULL;
        text[len++] = *(found ? &special[found - escaped] : at);
        at += found != NULL;
    }
    text[len] = '\0';
    return (struct repl_lost_field){.text = text, .len = len};
}

bool repl_lost_parse(const char *text, struct repl_lost_line *line)
{
    gtm_buf_clear(&line->bytes);
    gtm_buf_clear(&line->list);
    gtm_buf_add(&line->bytes, text, strcspn(text, "\n"));
    char *rest = line->bytes.failed ? NULL : line->bytes.data;
    for (char *one; (one = strsep(&rest, "\t"));) {
        struct repl_lost_field field = unescape_field(one);
        gtm_buf_add(&line->list, &field, sizeof(field));
    }
    line->fields = (const void *)line->list.data;
    line->count = line->list.failed ? 0 : line->list.len / sizeof(*line->fields);
    return line->count > 0;
}

void repl_lost_line_fini(struct repl_lost_line *line)
{
    gtm_buf_fini(&line->bytes);
    gtm_buf_fini(&line->list);
}
