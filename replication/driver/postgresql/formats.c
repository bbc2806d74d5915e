/* SPDX-License-Identifier: Apache-2.0
 *
 * See formats.h.
 */
#include "replication/driver/postgresql/formats.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *pg_next_line(const char *text)
{
    text += strcspn(text, "\n");
    return *text ? text + 1 : text;
}

uint64_t pg_parse_lsn(const char *text)
{
    char *end;
    uint64_t high = strtoull(text, &end, 16);
    if (!isxdigit((unsigned char)*text) || *end != '/' || !isxdigit((unsigned char)end[1]))
        return 0;
    uint64_t low = strtoull(end + 1, NULL, 16);
    return high > UINT32_MAX || low > UINT32_MAX ? 0 : high << 32 | low;
}

void pg_parse_pid_file(const char *text, struct pg_pid_file *ret)
{
    *ret = (struct pg_pid_file){0};
    for (int line = 1; line <= 8 && strchr(text, '\n'); line++, text = pg_next_line(text)) {
        long number = *text == '\n' ? 0 : strtol(text, NULL, 10);
        if (line == 1 && number > -INT_MAX && number < INT_MAX)
            ret->pid = abs((int)number); /* negative in single-user mode */
        else if (line == 4 && number > 0 && number <= UINT16_MAX)
            ret->port = (unsigned)number;
        else if (line == 5)
            snprintf(ret->sockets, sizeof(ret->sockets), "%.*s", (int)strcspn(text, "\n"), text);
        else if (line == 8)
            snprintf(ret->status, sizeof(ret->status), "%.*s", (int)strcspn(text, " \n"), text);
    }
}

/* The server puts quotes around each word, and escapes nothing. */
size_t pg_parse_options(char *text, const char **ret_args, size_t max)
{
    size_t len = strlen(text), count = 0;
    if (*text != '/' || text[len - 1] != '\n' || !max || strstr(text, PG_BINARY_UPGRADE))
        return 0;
    text[--len] = '\0';
    ret_args[count++] = text;
    char *at = strstr(text, " \"");
    if (!at)
        return count;
    if (at + 2 == text + len || text[len - 1] != '"')
        return 0;
    text[len - 1] = *at = '\0';
    for (at += 2; count < max; at += 3) {
        ret_args[count++] = at;
        if (!(at = strstr(at, "\" \"")))
            return count;
        *at = '\0';
    }
    return 0;
}

bool pg_parse_history(const char *text, struct repl_history *ret)
{
    *ret = (struct repl_history){0};
    for (uint64_t last = 0; *text; text = pg_next_line(text)) {
        text += strspn(text, " \t\r");
        if (!*text || *text == '#' || *text == '\n')
            continue;
        char *end;
        uint64_t timeline = strtoull(text, &end, 10), lsn = pg_parse_lsn(end + strspn(end, " \t"));
        if (timeline <= last || timeline > UINT32_MAX || !lsn)
            return false;
        if (ret->count == REPL_HISTORY_MAX)
            memmove(ret->ends, ret->ends + 1, --ret->count * sizeof(ret->ends[0]));
        ret->ends[ret->count++] = (struct repl_position){(uint32_t)timeline, lsn};
        last = timeline;
    }
    return true;
}

size_t pg_history_prefix(const char *text, uint32_t ancestor)
{
    for (const char *line = text; *line; line = pg_next_line(line))
        if (strtoull(line, NULL, 10) == ancestor)
            return (size_t)(line - text);
    return 0;
}

bool pg_keeper_name(const struct repl_spec *spec, int member, char out[REPL_NAME_BYTES])
{
    return snprintf(out, REPL_NAME_BYTES, PG_KEEPER_NAME "%s", repl_member_name(spec, member)) <
           REPL_NAME_BYTES;
}

static uint32_t keepers_of(const struct repl_spec *spec, struct repl_quorum quorum)
{
    char name[REPL_NAME_BYTES];
    uint32_t keepers = 0;
    for (int m = 0; quorum.acks == 1 && m < spec->members_count; m++)
        if (spec->members_count <= PG_KEEPERS_MAX && pg_keeper_name(spec, m, name))
            keepers |= quorum.voters & repl_bit(m);
    return keepers;
}

void pg_quorum_text(const struct repl_spec *spec, struct repl_quorum quorum,
                    char out[PG_VALUE_BYTES])
{
    static_assert((REPL_MEMBERS_MAX + PG_KEEPERS_MAX) * (REPL_NAME_BYTES + 3) + 32 < PG_VALUE_BYTES,
                  "all fit");
    out[0] = '\0';
    if (!quorum.acks)
        return;
    size_t len = (size_t)snprintf(out, PG_VALUE_BYTES, "ANY %u (%s", quorum.acks,
                                  quorum.voters ? "" : "\"no voter\",");
    for (uint32_t set = quorum.voters; set; set &= set - 1)
        len += (size_t)snprintf(out + len, PG_VALUE_BYTES - len, "\"%s\",",
                                repl_member_name(spec, __builtin_ctz(set)));
    for (uint32_t set = keepers_of(spec, quorum); set; set &= set - 1)
        len += (size_t)snprintf(out + len, PG_VALUE_BYTES - len, "\"" PG_KEEPER_NAME "%s\",",
                                repl_member_name(spec, __builtin_ctz(set)));
    out[len - 1] = ')';
}

int pg_voter_find(const struct repl_spec *spec, const char *name, bool *ret_keeper)
{
    *ret_keeper = strncmp(name, PG_KEEPER_NAME, strlen(PG_KEEPER_NAME)) == 0;
    return repl_member_find(spec, *ret_keeper ? name + strlen(PG_KEEPER_NAME) : name);
}

bool pg_parse_quorum(const struct repl_spec *spec, const char *text, struct repl_quorum *ret)
{
    *ret = (struct repl_quorum){0};
    if (strncmp(text, "ANY ", 4) != 0)
        return !*text;
    char *at, name[REPL_NAME_BYTES];
    unsigned long acks = strtoul(text + 4, &at, 10);
    if (!acks || acks > REPL_MEMBERS_MAX || strncmp(at, " (", 2) != 0)
        return false;
    struct repl_quorum quorum = {(unsigned)acks, 0};
    uint32_t keepers = 0;
    at++;
    do {
        size_t len = at[1] == '"' ? strcspn(at + 2, "\"") : 0;
        bool keeper;
        if (!len || len >= sizeof(name) || !at[2 + len])
            return false;
        snprintf(name, sizeof(name), "%.*s", (int)len, at + 2);
        int member = pg_voter_find(spec, name, &keeper);
        if (member < 0 && strcmp(name, "no voter") != 0)
            return false;
        *(keeper ? &keepers : &quorum.voters) |= repl_bit(member);
        at += len + 3;
    } while (*at == ',');
    if (strcmp(at, ")") != 0 || keepers != keepers_of(spec, quorum))
        return false;
    *ret = quorum;
    return true;
}

void pg_hba_edit(const char *text, const char *block, struct gtm_buf *out)
{
    bool inside = false;
    gtm_buf_adds(out, block);
    for (; *text; text = pg_next_line(text)) {
        size_t len = (size_t)(pg_next_line(text) - text);
        if (strncmp(text, PG_HBA_BEGIN, strlen(PG_HBA_BEGIN)) == 0)
            inside = true;
        else if (strncmp(text, PG_HBA_END, strlen(PG_HBA_END)) == 0)
            inside = false;
        else if (!inside || !memmem(text, len, " gtm_replication ", 17))
            gtm_buf_add(out, text, len); /* also a rule that somebody put among ours */
    }
}

static const char *text_after(const char *text, const char *marker)
{
    const char *at = strstr(text, marker);
    return at ? at + strlen(marker) : "";
}

bool pg_parse_record(const char *line, struct pg_record *ret)
{
    const char *what = text_after(line, "desc: "), *table = text_after(what, ": rel ");
    *ret = (struct pg_record){
        .lsn = pg_parse_lsn(text_after(line, "lsn: ")),
        .bytes = (uint32_t)strtoul(text_after(text_after(line, "(rec/tot):"), "/"), NULL, 10),
        .transaction = (uint32_t)strtoul(text_after(line, "tx:"), NULL, 10),
        .commits = strncmp(line, "rmgr: Transaction", 17) == 0 && strncmp(what, "COMMIT", 6) == 0};
    ret->sequence = strncmp(line, "rmgr: Sequence", 14) == 0;
    if ((ret->sequence || strncmp(line, "rmgr: Heap", 10) == 0) && ret->transaction)
        ret->table = (struct pg_relation){
            (uint32_t)strtoul(table, NULL, 10), (uint32_t)strtoul(text_after(table, "/"), NULL, 10),
            (uint32_t)strtoul(text_after(text_after(table, "/"), "/"), NULL, 10)};
    return strncmp(line, "rmgr: ", 6) == 0 && ret->lsn;
}
