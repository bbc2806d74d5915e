/* SPDX-License-Identifier: Apache-2.0
 *
 * See formats.h.
 */
#include "replication/driver/mysql/formats.h"

#include "gtm/base/str.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_MAX (UINT64_C(1) << 52) /* so that the sum of all origins fits a document */

/* --- GTIDs --- */

/* FNV-1a, without regard to case. */
static uint32_t extend_hash(uint32_t hash, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ (uint32_t)tolower((unsigned char)text[i])) * UINT32_C(16777619);
    return hash;
}

uint64_t ms_hash_more(uint64_t hash, const char *text)
{
    do
        hash = (hash ^ (unsigned char)*text) * UINT64_C(0x100000001B3);
    while (*text++);
    return hash;
}

uint32_t ms_hash(const char *text, size_t len)
{
    return extend_hash(UINT32_C(2166136261), text, len);
}

static bool take_number(const char **at, uint64_t most, uint64_t *ret)
{
    char *end;
    if (!isdigit((unsigned char)**at))
        return false;
    *ret = strtoull(*at, &end, 10);
    *at = end;
    return *ret <= most;
}

const struct ms_origin *ms_gtids_find(const struct ms_gtids *set, uint32_t key)
{
    static const struct ms_origin none;
    for (size_t i = 0; i < set->count; i++)
        if (set->origins[i].key == key)
            return &set->origins[i];
    return &none;
}

static bool merge_origin(struct ms_gtids *set, struct ms_origin origin)
{
    size_t i = 0;
    if (!origin.transactions)
        return true;
    while (i < set->count && set->origins[i].key != origin.key)
        i++;
    if (i == MS_ORIGINS_MAX || origin.transactions > NUMBER_MAX)
        return false;
    if (i == set->count || origin.last > set->origins[i].last)
        set->origins[i] = origin;
    set->count += i == set->count;
    return true;
}

static bool add_domain(struct ms_gtids *set, const char **at)
{
    uint64_t domain, server, last;
    return take_number(at, UINT32_MAX, &domain) && gtm_str_skip(at, '-') &&
           take_number(at, UINT32_MAX, &server) && gtm_str_skip(at, '-') &&
           take_number(at, NUMBER_MAX, &last) &&
           merge_origin(set, (struct ms_origin){(uint32_t)domain, (uint32_t)server, last, last});
}

static bool add_uuid(struct ms_gtids *set, const char **at)
{
    size_t len = strspn(*at, "0123456789abcdefABCDEF-");
    uint32_t uuid = ms_hash(*at, len);
    struct ms_origin origin = {.key = uuid};
    if (len != 36)
        return false;
    *at += len;
    while (gtm_str_skip(at, ':')) {
        uint64_t first, last;
        if (isalpha((unsigned char)**at) || **at == '_') {
            len = strcspn(*at, ":,");
            if (!merge_origin(set, origin))
                return false;
            origin = (struct ms_origin){.key = extend_hash(uuid, *at, len)};
            *at += len;
            continue;
        }
        if (!take_number(at, NUMBER_MAX, &first))
            return false;
        last = first;
        if ((gtm_str_skip(at, '-') && !take_number(at, NUMBER_MAX, &last)) || last < first ||
            first <= origin.last)
            return false;
        origin.transactions += last - first + 1;
        origin.last = last;
    }
    return merge_origin(set, origin);
}

bool ms_gtids_add(struct ms_gtids *set, const char *text, bool mariadb)
{
    for (const char *at = text; *(at += strspn(at, ", \n"));)
        if (!(mariadb ? add_domain(set, &at) : add_uuid(set, &at)) || !strchr(", \n", *at))
            return false;
    return true;
}

uint64_t ms_gtids_count(const struct ms_gtids *set)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < set->count; i++)
        sum += set->origins[i].transactions;
    return sum;
}

uint64_t ms_gtids_reach(const struct ms_gtids *a, const struct ms_gtids *b)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < a->count; i++)
        sum += a->origins[i].last;
    for (size_t i = 0; i < b->count; i++) {
        uint64_t had = ms_gtids_find(a, b->origins[i].key)->last;
        sum += b->origins[i].last > had ? b->origins[i].last - had : 0;
    }
    return sum;
}

void ms_gtids_print(const struct ms_gtids *set, struct gtm_buf *out)
{
    gtm_buf_adds(out, "");
    for (size_t i = 0; i < set->count; i++)
        gtm_buf_addf(out, "%s%" PRIu32 "-%" PRIu32 "-%" PRIu64, i ? "," : "", set->origins[i].key,
                     set->origins[i].server_id, set->origins[i].last);
}

/* "TIMELINE KEY:all KEY:COUNT ... ." The full stop shows that nothing was cut off. */
void ms_digest_print(const struct ms_gtids *set, uint32_t timeline, uint32_t own, char *out,
                     size_t bytes)
{
    size_t len = (size_t)snprintf(out, bytes, "%" PRIu32 " %08" PRIx32 ":all", timeline, own);
    for (size_t i = 0; i < set->count && len < bytes; i++)
        if (set->origins[i].key != own)
            len += (size_t)snprintf(out + len, bytes - len, " %08" PRIx32 ":%" PRIu64,
                                    set->origins[i].key, set->origins[i].transactions);
    if (len < bytes)
        snprintf(out + len, bytes - len, " .");
}

bool ms_digest_excess(const char *digest, uint32_t timeline, const struct ms_gtids *executed,
                      const struct ms_gtids *received, uint64_t *ret)
{
    const char *at = digest;
    uint64_t its_timeline, excess = 0;
    if (!take_number(&at, UINT32_MAX, &its_timeline) || its_timeline != timeline ||
        !strstr(at, " ."))
        return false;
    for (const struct ms_origin *o = executed->origins; o < executed->origins + executed->count;
         o++) {
        char key[16];
        snprintf(key, sizeof(key), " %08" PRIx32 ":", o->key);
        const char *entry = strstr(digest, key), *value = entry ? entry + strlen(key) : "0";
        uint64_t has = *value == 'a' ? UINT64_MAX : strtoull(value, NULL, 10);
        if (o->transactions > has && o->last > ms_gtids_find(received, o->key)->last)
            excess += o->transactions - has;
    }
    *ret = excess;
    return true;
}

bool ms_digest_has_more(const char *digest, uint32_t timeline, const struct ms_gtids *executed)
{
    if (strtoull(digest, NULL, 10) != timeline)
        return false;
    for (const char *at = strchr(digest, ' '); at; at = strchr(at + 1, ' ')) {
        char *end;
        uint32_t key = (uint32_t)strtoul(at, &end, 16);
        if (*end == ':' && strtoull(end + 1, NULL, 10) > ms_gtids_find(executed, key)->transactions)
            return true;
    }
    return false;
}

/* --- events of the binary log --- */

/* The server runs what is in a comment that begins with ! or M!. */
static const char *skip_blanks(const char *at)
{
    for (;;) {
        at += strspn(at, " \t\r\n");
        const char *end = strncmp(at, "/*", 2) == 0 ? strstr(at + 2, "*/") : NULL;
        if (end && at[2] != '!' && strncmp(at + 2, "M!", 2) != 0)
            at = end + 2;
        else if (*at == '#' || strncmp(at, "-- ", 3) == 0)
            at += strcspn(at, "\n");
        else
            return at;
    }
}

static const char *skip_name(const char *at)
{
    for (bool quoted = false; *at && (quoted || isalnum((unsigned char)*at) || strchr("`_$.", *at));
         at++)
        quoted ^= *at == '`';
    return at;
}

/* What follows the pattern, or NULL. In it, a space is any blanks, ? is a name, and $ the end. */
static const char *match_pattern(const char *at, const char *pattern)
{
    for (at = skip_blanks(at); *pattern; pattern++) {
        if (*pattern == '$')
            return *at ? NULL : at;
        if (*pattern == ' ')
            at = skip_blanks(at);
        else if (*pattern == '?')
            at = skip_name(at);
        else if (toupper((unsigned char)*at++) != *pattern)
            return NULL;
    }
    return at;
}

/* The server puts the session's database before it, and MariaDB settings like foreign_key_checks.
 */
static const char *statement_of(const char *info)
{
    const char *rest = match_pattern(info, "USE ?;"), *text = rest ? rest : info;
    rest = match_pattern(text, "SET ");
    if (rest)
        rest += strspn(rest, "abcdefghijklmnopqrstuvwxyz_@=01, ");
    return rest && *rest == ';' ? rest + 1 : text;
}

bool ms_query_ends_transaction(const char *info)
{
    return match_pattern(statement_of(info), "COMMIT $") ||
           match_pattern(statement_of(info), "ROLLBACK $");
}

bool ms_event_changes_data(const char *type, const char *info)
{
    static const char *const framing[] = {"Xid",
                                          "Rotate",
                                          "Stop",
                                          "Format_desc",
                                          "Gtid_list",
                                          "Previous_gtids",
                                          "Binlog_checkpoint",
                                          "Start_encryption"};
    static const char *const statements[] = {"BEGIN $",
                                             "COMMIT $",
                                             "FLUSH",
                                             "ANALYZE TABLE",
                                             "OPTIMIZE TABLE",
                                             "REPAIR TABLE",
                                             "ALTER TABLE ? FORCE $",
                                             "ALTER TABLE ? ENGINE = INNODB $",
                                             "ALTER TABLE ? ANALYZE PARTITION",
                                             "ALTER TABLE ? OPTIMIZE PARTITION",
                                             "ALTER TABLE ? REBUILD PARTITION",
                                             "ALTER INSTANCE ROTATE",
                                             "DROP TEMPORARY",
                                             "DROP /*!40005 TEMPORARY"};
    if (GTM_STR_INDEX(framing, type) >= 0)
        return false;
    if (strncmp(type, "Query", strlen("Query")) != 0)
        return true;
    const char *text = statement_of(info);
    for (size_t i = 0; i < sizeof(statements) / sizeof(statements[0]); i++)
        if (match_pattern(text, statements[i]))
            return false;
    /* The server logs this for a MEMORY table, which its restart has emptied already. */
    const char *rest = match_pattern(text, "TRUNCATE TABLE ?");
    return !(rest && strstr(rest, "/* generated by server") && strstr(rest, "memory table"));
}

/* --- names and options --- */

static bool skip_word(const char **name, const char *word, const char **old, const char *old_word)
{
    if (strncasecmp(*name, word, strlen(word)) != 0 ||
        strncasecmp(*old, old_word, strlen(old_word)) != 0)
        return false;
    *name += strlen(word);
    *old += strlen(old_word);
    return true;
}

bool ms_same_name(const char *name, const char *old)
{
    while (*old) {
        if (skip_word(&name, "source", &old, "master") ||
            skip_word(&name, "replica", &old, "slave"))
            continue;
        if ((*name == '-' ? '_' : tolower((unsigned char)*name)) != tolower((unsigned char)*old))
            return false;
        name++;
        old++;
    }
    return strchr("=\n", *name) != NULL;
}

void ms_options_add(struct gtm_buf *options, const char *word, size_t len)
{
    size_t skip = len > 8 && strncmp(word, "--loose", 7) == 0 && strchr("-_", word[7]) ? 8 : 2;
    if (len <= 2 || strncmp(word, "--", 2) != 0 || memchr(word, '\n', len))
        return;
    gtm_buf_add(options, word + skip, len - skip);
    gtm_buf_adds(options, memchr(word, '=', len) ? "\n" : "=ON\n");
}

void ms_options_add_printed(struct gtm_buf *options, const char *printed)
{
    const char *at = strstr(printed, "\n--");
    for (at = at ? at + 1 : NULL; at;) {
        const char *next = strstr(at, " --");
        size_t len = next ? (size_t)(next - at) : strlen(at);
        while (len && isspace((unsigned char)at[len - 1]))
            len--;
        ms_options_add(options, at, len);
        at = next ? next + 1 : NULL;
    }
}

bool ms_options_find(const char *options, const char *name, char *out, size_t bytes)
{
    bool found = false;
    out[0] = '\0';
    for (const char *line = options; line && *line;) {
        size_t len = strcspn(line, "\n"), key = strcspn(line, "=\n");
        if (key < len && ms_same_name(line, name)) {
            snprintf(out, bytes, "%.*s", (int)(len - key - 1), line + key + 1);
            found = true;
        }
        line += len + (line[len] != '\0');
    }
    return found;
}

static const char *plain_value(const char *value)
{
    if (strcasecmp(value, "ON") == 0 || strcasecmp(value, "TRUE") == 0 ||
        strcasecmp(value, "YES") == 0)
        return "1";
    return strcasecmp(value, "OFF") == 0 || strcasecmp(value, "FALSE") == 0 ||
                   strcasecmp(value, "NO") == 0
               ? "0"
               : value;
}

bool ms_same_value(const char *a, const char *b)
{
    return strcasecmp(plain_value(a), plain_value(b)) == 0;
}

const char *const ms_tls_names[MS_TLS_KEYS] = {
    "ssl",       "ssl_verify_server_cert", "ssl_ca", "ssl_capath", "ssl_cert", "ssl_key", "ssl_crl",
    "ssl_cipher"};

/* A value may contain spaces, so it ends only where a word with an equals sign begins. */
static size_t value_length(const char *value)
{
    size_t len = strcspn(value, " ");
    for (;;) {
        const char *word = value + len + strspn(value + len, " ");
        if (!*word || word[strcspn(word, " =")] == '=')
            return len;
        len = (size_t)(word - value) + strcspn(word, " ");
    }
}

bool ms_tls_parse(const char *text, struct ms_tls *ret)
{
    memset(ret, 0, sizeof(*ret));
    for (const char *at = text; *(at += strspn(at, " "));) {
        enum ms_tls_key key = 0;
        while (key < MS_TLS_KEYS && !ms_same_name(at, ms_tls_names[key]))
            key++;
        at += strcspn(at, "=\n");
        size_t len = gtm_str_skip(&at, '=') ? value_length(at) : SIZE_MAX;
        if (key == MS_TLS_KEYS || len >= sizeof(ret->values[key]))
            return false;
        char *value = ret->values[key];
        snprintf(value, sizeof(ret->values[key]), "%.*s", (int)len, at);
        at += len;
        bool on = ms_same_value(value, "1");
        if (key <= MS_SSL_VERIFY && !on && !ms_same_value(value, "0"))
            return false;
        if (key <= MS_SSL_VERIFY)
            snprintf(value, sizeof(ret->values[key]), "%s", on ? "1" : "");
    }
    for (enum ms_tls_key key = MS_SSL_VERIFY; key < MS_TLS_KEYS; key++)
        if (ret->values[key][0]) /* or the server would pass it over, and connect in plain text */
            memcpy(ret->values[MS_SSL], "1", 2);
    return true;
}

const char *ms_voter_account(const char *member, char out[MS_ACCOUNT_BYTES])
{
    if (strlen(MS_VOTER_PREFIX) + strlen(member) < MS_ACCOUNT_BYTES)
        snprintf(out, MS_ACCOUNT_BYTES, MS_VOTER_PREFIX "%.22s", member);
    else
        snprintf(out, MS_ACCOUNT_BYTES, MS_VOTER_PREFIX "%.13s_%08" PRIx32, member,
                 ms_hash(member, strlen(member)));
    return out;
}
