/* SPDX-License-Identifier: Apache-2.0
 *
 * See group.h.
 */
#include "replication/core/group.h"

#include "gtm/base/str.h"
#include "replication/core/core_int.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

const char *const repl_state_names[REPL_STATES] = {"HANDING", "SEALING", "PROMOTING", "ACTIVE"};
const char *const repl_role_names[REPL_ROLES] = {"unknown",  "empty",   "stopped",
                                                 "starting", "standby", "primary"};
const char *const repl_action_names[REPL_ACTIONS] = {
    "nothing",    "remember", "set_up",       "stamp",         "arm",       "checkpoint",
    "stop",       "kill",     "start_sealed", "start_primary", "seal",      "follow",
    "promote",    "rewind",   "rebuild",      "brake",         "release",   "keep",
    "end_keeper", "delay",    "replay",       "search",        "keep_tail", "restart"};
const char *const repl_store_loss_names[REPL_STORE_LOSSES] = {"keep", "promise", "fence"};
const struct repl_own repl_own_none = {
    .member = REPL_NOBODY, .named = REPL_NOBODY, .next = REPL_NOBODY, .source = REPL_NOBODY};

int repl_member_find(const struct repl_spec *spec, const char *name)
{
    for (int m = 0; m < spec->members_count; m++)
        if (strcmp(spec->members[m].name, name) == 0)
            return m;
    return REPL_NOBODY;
}

const char *repl_member_name(const struct repl_spec *spec, int member)
{
    return member >= 0 && member < spec->members_count ? spec->members[member].name : "nobody";
}

const char *repl_set_text(const struct repl_spec *spec, uint32_t set, char out[REPL_SET_BYTES])
{
    size_t len = 0;
    memcpy(out, "nobody", sizeof("nobody"));
    while (set) {
        const char *name = repl_member_name(spec, __builtin_ctz(set));
        if (len + strlen(name) + sizeof(",  and 32 more") > REPL_SET_BYTES) {
            snprintf(out + len, REPL_SET_BYTES - len, " and %u more", repl_count(set));
            break;
        }
        set &= set - 1;
        len += (size_t)snprintf(out + len, REPL_SET_BYTES - len, "%s%s",
                                !len  ? ""
                                : set ? ", "
                                      : " and ",
                                name);
    }
    return out;
}

const char *repl_wal_position_text(struct repl_position position, char out[REPL_POSITION_BYTES])
{
    snprintf(out, REPL_POSITION_BYTES, "%" PRIX32 "/%" PRIX32 " on timeline %" PRIu32,
             (uint32_t)(position.lsn >> 32), (uint32_t)position.lsn, position.timeline);
    return out;
}

const char *repl_position_label(const struct repl_spec *spec, struct repl_position position,
                                char out[REPL_POSITION_BYTES])
{
    const struct repl_traits *traits = repl_traits(spec);
    if (traits->libpq)
        snprintf(out, REPL_POSITION_BYTES, "%" PRIX32 "/%" PRIX32 " on %s %" PRIu32,
                 (uint32_t)(position.lsn >> 32), (uint32_t)position.lsn, traits->timeline,
                 position.timeline);
    else
        snprintf(out, REPL_POSITION_BYTES, "%s %" PRIu64 " of %s %" PRIu32, traits->position_name,
                 position.lsn, traits->timeline, position.timeline);
    return out;
}

int repl_position_compare(struct repl_position a, struct repl_position b)
{
    if (a.timeline != b.timeline)
        return a.timeline < b.timeline ? -1 : 1;
    return (a.lsn > b.lsn) - (a.lsn < b.lsn);
}

const struct repl_report *repl_fresh_report(const struct repl_view *view, int member)
{
    if (member < 0 || !view->heard_ms[member])
        return NULL;
    return view->now_ms - view->heard_ms[member] <= REPL_FRESH_MS ? view->reports[member] : NULL;
}

bool repl_lacks_standbys(const struct repl_view *view, uint32_t lost)
{
    const struct repl_quorum *quorum = &view->sync->database;
    const struct repl_report *report = view->reports[view->own->named];
    if (quorum->acks && !view->sync->untouched)
        return repl_count(quorum->voters & ~lost) < quorum->acks;
    return lost && (int)repl_count(lost) == view->spec->members_count - 1 &&
           (view->spec->on_store_loss == REPL_FENCE || (report && report->db.tether_ms));
}

uint32_t repl_members_in_use(const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    return repl_bit(own->member) | repl_bit(own->named) | repl_bit(own->next) |
           repl_bit(own->source) | own->direct.voters | view->sync->seal.voters |
           view->sync->database.voters;
}

bool repl__is_silent(const struct repl_view *view, int member, uint32_t for_ms)
{
    uint64_t heard_ms = view->heard_ms[member];
    return view->linked_ms &&
           view->now_ms - (heard_ms > view->linked_ms ? heard_ms : view->linked_ms) > for_ms;
}

void repl__fmt(char out[REPL_TEXT_BYTES], const char *fmt, ...)
{
    if (!out)
        return;
    GTM_VSNPRINTF(out, REPL_TEXT_BYTES, fmt);
}

bool repl__refuse(char out[REPL_TEXT_BYTES], const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    if (out)
        vsnprintf(out, REPL_TEXT_BYTES, fmt, args);
    va_end(args);
    return false;
}
