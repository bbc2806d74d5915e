/* SPDX-License-Identifier: Apache-2.0
 *
 * See flaws.h. `details` holds texts one after the other, each beginning with its kind plus one.
 */
#include "replication/core/flaws.h"

#include <stdio.h>
#include <string.h>

#define AT_ONCE .takes = REPL_TAKES_NOTHING
#define RELOAD  .takes = REPL_TAKES_RELOAD
#define RESTART .takes = REPL_TAKES_RESTART
#define CUT     "..."

_Static_assert(REPL_FLAWS < 64, "a set of kinds is a uint64_t");

const struct repl_flaw_kind repl_flaw_kinds[REPL_FLAWS] = {
    [REPL_FLAW_FSYNC] = {"fsync", "fsync is off", "a power cut loses acknowledged writes",
                         "set fsync = on", RELOAD},
    [REPL_FLAW_COMMIT] = {"synchronous_commit", "the server's synchronous_commit is",
                          "a failover may lose acknowledged writes", "set synchronous_commit = on",
                          RELOAD},
    [REPL_FLAW_TWIN_NAME] = {"application_name", "two standbys stream under the name",
                             "one that no seal reaches can acknowledge writes",
                             "give the one that is no member another application_name", RELOAD},
    [REPL_FLAW_COMMIT_OVERRIDE] = {"commit_override", "synchronous_commit is below on for",
                                   "a failover may lose such writes",
                                   "ALTER ROLE or ALTER DATABASE ... RESET synchronous_commit",
                                   .in_move = true},
    [REPL_FLAW_UNWRITABLE] = {"unwritable", "there is no room, or no right to write, in",
                              "it can neither take over nor hand over",
                              "make room there, or let the server's user write", AT_ONCE},
    [REPL_FLAW_READ_ONLY] = {"read_only", "default_transaction_read_only is on",
                             "as a primary it refuses its clients' writes",
                             "reset it: a standby is read-only without", RELOAD},
    [REPL_FLAW_ARCHIVE_HOLE] =
        {"archive_hole", "the archive may lack",
         "older backups cannot be recovered past a missing file",
         "TABLE gtm.archive_hole in database postgres lists them. Archive those that are missing "
         "from a member's pg_wal, or take a base backup; then DELETE FROM gtm.archive_hole",
         AT_ONCE},
    [REPL_FLAW_ARCHIVER] = {"archiver", "its archiver fails at",
                            "backups fall behind, and WAL fills its disk",
                            "see the server's log, and mend archive_command or the archive", RELOAD,
                            .in_move = true},
    [REPL_FLAW_FULL_PAGES] = {"full_page_writes", "full_page_writes is off",
                              "a power cut may tear pages, and every rejoin is a rebuild",
                              "set full_page_writes = on", RELOAD},
    [REPL_FLAW_WAL_LEVEL] = {"wal_level", "wal_level is, or will be,", "no standby can follow it",
                             "set wal_level = replica", RESTART},
    [REPL_FLAW_HOT_STANDBY] = {"hot_standby", "hot_standby is off",
                               "as a standby it can be neither sealed nor promoted",
                               "set hot_standby = on; a primary need not be restarted", RELOAD},
    [REPL_FLAW_LOGICAL_SLOTS] = {"logical_slots", "it has the logical slots",
                                 "logical slots do not move with the primary",
                                 "after a move, make them anew and copy their subscribers again",
                                 .in_move = true},
    [REPL_FLAW_IDLE_SLOTS] = {"idle_slots", "nobody reads the slots",
                              "they keep WAL until they are dropped",
                              "pg_drop_replication_slot(), if their readers are gone for good",
                              AT_ONCE},
    [REPL_FLAW_PHYSICAL_SLOTS] =
        {"physical_slots", "it has the physical slots",
         "they do not move with the primary, and would pile up WAL here",
         "members need none: after a move, SELECT pg_drop_replication_slot('NAME') here",
         .note = true, .in_move = true},
    [REPL_FLAW_SLOTS_GONE] = {"slots_gone", "its rewind or rebuild took away the slots",
                              "their readers cannot go on from where they were",
                              "make those that are still needed anew on the primary", .note = true},
    [REPL_FLAW_SLOT_LOST] = {"slot_invalidated", "the server has invalidated the slot for",
                             "it is made anew, but the WAL that it kept is gone",
                             "raise max_slot_wal_keep_size", RELOAD},
    [REPL_FLAW_WAL_NOT_KEPT] = {"wal_not_kept", "it no longer keeps the WAL for",
                                "that member may need a rebuild",
                                "bring that member back, or remove it", AT_ONCE},
    [REPL_FLAW_WAL_KEPT] = {"wal_kept", "it keeps WAL beyond wal_keep_size for",
                            "at that bound it gives up, and that member needs a rebuild",
                            "let that member catch up, or remove it", AT_ONCE},
    [REPL_FLAW_NO_SLOT] =
        {"no_slot", "max_replication_slots leaves no slot for",
         "a member that falls behind wal_keep_size needs a rebuild",
         "raise max_replication_slots: one for each other member, and two to spare", RESTART},
    [REPL_FLAW_SLOTS_FAILED] = {"slots_failed", "its slots could not be kept up,",
                                "a member that is behind wal_keep_size may need a rebuild",
                                "its agent tries again; if this stays, see the server's log",
                                .note = true},
    [REPL_FLAW_PREPARED] = {"prepared_transactions", "it has the prepared transactions",
                            "they keep their locks through a failover",
                            "COMMIT PREPARED or ROLLBACK PREPARED, on whoever is the primary",
                            .note = true, .in_move = true},
    [REPL_FLAW_LIMITS_LOW] = {"limits_low", "its configuration is below a primary's",
                              "it replays only when its agent has started it",
                              "set these values in its configuration", RESTART},
    [REPL_FLAW_LIMITS_HIGH] = {"limits_high", "it is above its primary with",
                               "once it is promoted, members with less stop replaying",
                               "give all members the same values", RESTART},
    [REPL_FLAW_SENDERS] = {"max_wal_senders", "max_wal_senders is below",
                           "as a primary it cannot feed all members and a rebuild",
                           "raise it on all members, standbys first", RESTART},
    [REPL_FLAW_COMMAND_LINE] =
        {"command_line", "its command line sets",
         "its agent cannot change that, so a crash or a move takes longer, or fails",
         "take that off the server's command line", RESTART},
    [REPL_FLAW_FILE_RIGHTS] = {"rewind_rights", "in its data folder it cannot read and write",
                               "a rewind fails, and so may a rebuild",
                               "give these files to the server's user, or move them away", AT_ONCE},
    [REPL_FLAW_NO_HINTS] = {"wal_log_hints", "it has neither checksums nor wal_log_hints",
                            "its rejoin is a rebuild", "set wal_log_hints = on", RESTART,
                            .note = true},
    [REPL_FLAW_HINTS_PENDING] = {"wal_log_hints_pending", "wal_log_hints waits for a restart",
                                 "until then its rejoin is a rebuild",
                                 "restart it when it suits you; a switchover restarts a primary",
                                 RESTART, .note = true},
    [REPL_FLAW_CASCADE] =
        {"cascade", "it is a standby, and feeds",
         "who follows a standby is no voter, and may be left behind by a failover",
         "make them members: their agents point them at the primary", .note = true},
    [REPL_FLAW_NO_CHECKPOINT] = {"checkpoint", "no checkpoint since its promotion",
                                 "if it is lost now, its rejoin is a rebuild", "run CHECKPOINT",
                                 .note = true},
    [REPL_FLAW_NO_LOOKUP] = {"lookup", "members' names are not resolved anew",
                             "one with a new address is not let in",
                             "put getent on the agent's PATH", AT_ONCE},
    [REPL_FLAW_UNSAVED] = {"configuration_copy", "its agent has no copy of its configuration:",
                           "a rebuild from nothing lacks it",
                           "let the agent read it, and write into its own data_dir", AT_ONCE},
    [REPL_FLAW_START_FILE] =
        {"start_file", "its start file has no brake:",
         "after a restart it may be a second master, with old data or none",
         "let its agent write that file and its folder, or end the file with replicaof 127.0.0.1 1",
         AT_ONCE},
    [REPL_FLAW_STRANGERS] = {"strangers", "it feeds replicas that are no members:",
                             "no seal reaches them, so nothing bounds what a failover loses",
                             "make them members, or let them follow a replica", .in_move = true},
    [REPL_FLAW_NO_DISK] = {"persistence", "it keeps nothing on disk",
                           "if all members end at once, the data is gone",
                           "unless it is a cache: set appendonly yes, or save", .note = true},
    [REPL_FLAW_NO_LOOK] = {"look", "its program has no look",
                           "gtm sees neither its role nor what a move loses",
                           "teach it that verb, and take `begins_as` out of its agent's file",
                           AT_ONCE},
    [REPL_FLAW_UNCHECKED] = {"unchecked",
                             "not all could be checked:", "something unsafe may go unnamed",
                             "see the logs of its server and its agent", AT_ONCE},
    [REPL_FLAW_TROUBLE] = {"trouble", "its agent says:", "it may be of no use in a failover",
                           "see its agent's log", AT_ONCE},
    [REPL_FLAW_VERSION] = {"version", "its major version is", "it cannot follow the primary",
                           "install the primary's version, and copy it anew", RESTART},
    [REPL_FLAW_NO_ARCHIVE] = {"archive_mode", "it would not archive, unlike",
                              "the archive gets nothing while it is the primary",
                              "set archive_mode and archive_command on all members", RESTART},
    [REPL_FLAW_NO_BRAKE] = {"brake", "no standby.signal lies beside this primary",
                            "whoever starts it after a failover starts a second writer",
                            "its agent lays it, unless it is in maintenance or of an older version",
                            AT_ONCE},
    [REPL_FLAW_DELAYED] = {"delayed", "it replays late on purpose",
                           "it is no voter, and cannot take over",
                           "if it should: reset recovery_min_apply_delay", RELOAD, .note = true},
};

enum repl_flaw repl_flaw_find(const char *word)
{
    enum repl_flaw kind = 0;
    while (kind < REPL_FLAWS && strcmp(repl_flaw_kinds[kind].word, word) != 0)
        kind++;
    return kind;
}

/* Where its detail is, else the end of all. */
static size_t place_of(const struct repl_flaws *flaws, enum repl_flaw kind)
{
    size_t at = 0;
    while (flaws->details[at] && flaws->details[at] != (char)(kind + 1))
        at += strlen(flaws->details + at) + 1;
    return at;
}

static const char *detail_of(const struct repl_flaws *flaws, enum repl_flaw kind)
{
    const char *at = flaws->details + place_of(flaws, kind);
    return *at ? at + 1 : at;
}

/* Ends a text that fills `bytes` or more, between two characters. */
static void cut(char *text, size_t bytes)
{
    size_t len = bytes - sizeof(CUT);
    while (len && (text[len] & 0xC0) == 0x80)
        len--;
    memcpy(text + len, CUT, sizeof(CUT));
}

void repl_flaw_add(struct repl_flaws *flaws, enum repl_flaw kind, const char *detail)
{
    char text[REPL_DETAIL_BYTES];
    const char *old = detail_of(flaws, kind);
    flaws->kinds |= UINT64_C(1) << kind;
    size_t at = place_of(flaws, kind), end = place_of(flaws, REPL_FLAWS);
    size_t old_bytes = *old ? strlen(old) + 2 : 0, left = sizeof(flaws->details) - end + old_bytes;
    if (!*detail || left < sizeof(CUT) + 2)
        return;
    size_t room = left - 2 < sizeof(text) ? left - 2 : sizeof(text);
    if ((size_t)snprintf(text, room, "%s%s%s", old, *old ? ", " : "", detail) >= room)
        cut(text, room);
    for (char *c = text; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7F)
            *c = ' ';
    end -= old_bytes;
    memmove(flaws->details + at, flaws->details + at + old_bytes, end - at);
    memset(flaws->details + end, 0, left);
    flaws->details[end] = (char)(kind + 1);
    memcpy(flaws->details + end + 1, text, strlen(text) + 1);
}

void repl_flaws_add_all(struct repl_flaws *flaws, const struct repl_flaws *more)
{
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS; kind++)
        if (repl_flaw_has(more, kind))
            repl_flaw_add(flaws, kind, detail_of(more, kind));
}

bool repl_flaw_accepted(const struct repl_flaws *flaws, enum repl_flaw kind)
{
    const char *word = repl_flaw_kinds[kind].word;
    for (const char *at = flaws->accepted; *at; at += strspn(at, ", ")) {
        size_t len = strcspn(at, ", ");
        if (len == strlen(word) && strncmp(at, word, len) == 0)
            return true;
        at += len;
    }
    return false;
}

const char *repl_flaw_found(const struct repl_flaws *flaws, enum repl_flaw kind,
                            char out[REPL_FOUND_BYTES])
{
    const char *detail = detail_of(flaws, kind);
    snprintf(out, REPL_FOUND_BYTES, "%.90s%s%.*s", repl_flaw_kinds[kind].found, *detail ? " " : "",
             REPL_DETAIL_BYTES, detail);
    return out;
}

void repl_flaws_advise(const struct repl_flaws *flaws, char *out, size_t bytes)
{
    char found[REPL_FOUND_BYTES];
    size_t len = 0;
    out[0] = '\0';
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS && len < bytes; kind++)
        if (repl_flaw_has(flaws, kind))
            len +=
                (size_t)snprintf(out + len, bytes - len, "%s%s: %s", len ? "; " : "",
                                 repl_flaw_found(flaws, kind, found), repl_flaw_kinds[kind].cost);
    if (len >= bytes)
        cut(out, bytes);
}

/* --- in a report: {"fsync": "", "cascade": "pg-x"} --- */

_Static_assert(offsetof(struct repl_flaws, kinds) == 0, "its codec takes it for the whole");

static void print_kinds(struct gtm_json *object, const struct gtm_codec_field *field,
                        const void *at, const void *ctx)
{
    (void)ctx;
    struct gtm_json *all = gtm_json_add_object(object, field->key);
    for (enum repl_flaw kind = 0; kind < REPL_FLAWS; kind++)
        if (repl_flaw_has(at, kind))
            gtm_json_add_str(all, repl_flaw_kinds[kind].word, detail_of(at, kind));
}

static int parse_kinds(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                       const void *ctx, struct gtm_error *err)
{
    (void)field, (void)ctx;
    if (gtm_json_type(value) != GTM_JSON_OBJECT)
        return gtm_error_set(err, GTM_EPARSE, "is no object");
    for (const struct gtm_json *one = gtm_json_first(value); one; one = gtm_json_next(one)) {
        enum repl_flaw kind = repl_flaw_find(gtm_json_key(one));
        const char *detail = gtm_json_as_str(one);
        if (kind < REPL_FLAWS)
            repl_flaw_add(at, kind, detail ? detail : "");
    }
    return GTM_OK;
}

static const struct gtm_codec_kind kinds_kind = {print_kinds, parse_kinds, false};

const struct gtm_codec_field repl_flaws_fields[] = {
    {GTM_CODEC(repl_flaws, kinds, kinds_kind)},
    {GTM_CODEC(repl_flaws, accepted, gtm_codec_text)},
    {GTM_CODEC(repl_flaws, archive_holes, gtm_codec_number)},
    {GTM_CODEC(repl_flaws, version, gtm_codec_number)},
    {GTM_CODEC(repl_flaws, archives, gtm_codec_bool)},
    {GTM_CODEC(repl_flaws, checked, gtm_codec_bool)},
    {0},
};
