/* SPDX-License-Identifier: Apache-2.0
 *
 * See profile.h. A user is the word u:NAME=RIGHTS.PASSWORD.PASSWORD, each part a short
 * digest; a module is m:NAME=1.
 */
#include "replication/driver/redis/profile.h"

#include "gtm/base/sha.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORD_BYTES    160
#define NAME_LETTERS  40
#define DIGEST_DIGITS 6
#define PASSWORDS_MAX 8
#define ALL_RIGHTS    "all"
#define CUT           " cut=1"

/* --- making one --- */

static uint32_t short_digest(const char *salt, const char *text, size_t len)
{
    char hex[GTM_SHA256_HEX_BYTES] = "";
    if (gtm_sha256_hex2(salt, strlen(salt), text, len, hex))
        hex[DIGEST_DIGITS] = '\0';
    return (uint32_t)strtoul(hex, NULL, 16);
}

static void add_plain(struct gtm_buf *out, const char *text, size_t len)
{
    for (size_t i = 0; i < len && i < NAME_LETTERS; i++)
        gtm_buf_addc(out, text[i] > ' ' && text[i] <= '~' && text[i] != '=' ? text[i] : '_');
}

static void add_word(struct gtm_buf *out, const char *key, const char *value)
{
    gtm_buf_addf(out, " %s=", key);
    add_plain(out, value, strlen(value));
}

static bool is_word(const char *at, size_t len, const char *word)
{
    return len == strlen(word) && memcmp(at, word, len) == 0;
}

/* Versions differ in which of these they print, and none takes a right from a client. */
static bool is_noise(const char *at, size_t len)
{
    return is_word(at, len, "sanitize-payload") || is_word(at, len, "skip-sanitize-payload") ||
           is_word(at, len, "resetchannels") || is_word(at, len, "alldbs");
}

/* line: "user NAME on #HASH ~* +@all". Returns a digest of all of it; 0 for one that is left out.
 * Digests of rules are added up, since servers print the same rules in different orders. */
static uint32_t add_user(const struct rd_profile_source *source, const char *line,
                         struct gtm_buf *out)
{
    const char *name = line + strcspn(line, " \n");
    name += *name == ' ';
    size_t name_len = strcspn(name, " \n");
    uint32_t rights = 0, sum = short_digest(source->salt, name, name_len), passwords[PASSWORDS_MAX];
    unsigned count = 0, rules = 0, widest = 0;
    bool on = false;
    for (const char *at = name + name_len; *at == ' ';) {
        size_t len = strcspn(++at, " \n");
        uint32_t one = is_noise(at, len) ? 0 : short_digest(source->salt, at, len);
        sum += one;
        if (is_word(at, len, "on")) {
            on = true;
        } else if (*at == '#' || is_word(at, len, "nopass")) {
            passwords[count < PASSWORDS_MAX ? count++ : PASSWORDS_MAX - 1] = one;
        } else if (one) {
            rights += one;
            rules++;
            widest += is_word(at, len, "~*") || is_word(at, len, "&*") || is_word(at, len, "+@all");
        }
        at += len;
    }
    if (!on || is_word(name, name_len, RD_USER) || is_word(name, name_len, RD_LEDGER_USER) ||
        (source->skipped && is_word(name, name_len, source->skipped)))
        return 0;
    gtm_buf_adds(out, " u:");
    add_plain(out, name, name_len);
    if (rules == 3 && widest == 3)
        gtm_buf_adds(out, "=" ALL_RIGHTS);
    else
        gtm_buf_addf(out, "=%" PRIx32, rights);
    for (unsigned i = 0; i < count; i++)
        gtm_buf_addf(out, ".%06" PRIx32, passwords[i]);
    return sum;
}

static const char *const same_settings[] = {"maxmemory", "maxmemory-policy",
                                            "notify-keyspace-events", NULL};
static const char *const least_settings[] = {"databases", "maxclients", "proto-max-bulk-len",
                                             "min-replicas-to-write", NULL};

static bool is_set(const struct rd_profile_source *source, const char *name, const char *value)
{
    return strcmp(source->setting(source->ctx, name), value) == 0;
}

/* The higher, the fewer writes a restart loses. */
static int durability(const struct rd_profile_source *source)
{
    if (!is_set(source, "appendonly", "yes"))
        return !is_set(source, "save", "");
    return is_set(source, "appendfsync", "always") ? 4
           : is_set(source, "appendfsync", "no")   ? 2
                                                   : 3;
}

static void add_settings(const struct rd_profile_source *source, struct gtm_buf *out)
{
    const char *limits = source->setting(source->ctx, "client-output-buffer-limit");
    bool tls = !is_set(source, "tls-port", "0") && !is_set(source, "tls-port", "");
    for (const char *const *name = same_settings; *name; name++)
        add_word(out, *name, source->setting(source->ctx, *name));
    for (const char *const *name = least_settings; *name; name++)
        add_word(out, *name, source->setting(source->ctx, *name));
    gtm_buf_addf(
        out, " buffers=%" PRIx32 " disk=%d used=%u plain=%d tls=%d certs=%d protected=%d",
        short_digest("", limits, strlen(limits)), durability(source), source->facts->databases_used,
        !is_set(source, "port", "0"), tls, tls && is_set(source, "tls-auth-clients", "yes"),
        is_set(source, "protected-mode", "yes") && strstr(source->users, "user default on nopass"));
    for (const char *at = source->facts->modules; *at; at += strspn(at, " ")) {
        size_t len = strcspn(at, " ");
        gtm_buf_adds(out, " m:");
        add_plain(out, at, len);
        gtm_buf_adds(out, "=1");
        at += len;
    }
}

void rd_profile(const struct rd_profile_source *source, char out[REPL_PROFILE_BYTES])
{
    struct gtm_buf all = {0}, users = {0};
    uint32_t sum = 0;
    add_settings(source, &all);
    for (const char *line = source->users; *line; line += strspn(line, "\n")) {
        sum += add_user(source, line, &users);
        line += strcspn(line, "\n");
    }
    gtm_buf_addf(&all, " users=%" PRIx32, sum);
    gtm_buf_adds(&all, all.len + users.len >= REPL_PROFILE_BYTES ? CUT
                       : users.len                               ? users.data
                                                                 : "");
    bool whole = !all.failed && !users.failed && all.len < REPL_PROFILE_BYTES;
    snprintf(out, REPL_PROFILE_BYTES, "%s", whole ? all.data : "");
    gtm_buf_fini(&all);
    gtm_buf_fini(&users);
}

/* --- comparing two --- */

/* False: the profile has no such key. */
static bool find_value(const char *profile, const char *key, char out[WORD_BYTES])
{
    char start[WORD_BYTES + 2];
    snprintf(start, sizeof(start), " %s=", key);
    const char *at = strstr(profile, start);
    at = at ? at + strlen(start) : NULL;
    snprintf(out, WORD_BYTES, "%.*s", at ? (int)strcspn(at, " ") : 0, at ? at : "");
    return at != NULL;
}

static uint64_t number_of(const char *profile, const char *key)
{
    char value[WORD_BYTES];
    find_value(profile, key, value);
    return strtoull(value, NULL, 10);
}

static bool value_differs(const char *own, const char *master, const char *key)
{
    char ours[WORD_BYTES], theirs[WORD_BYTES];
    return find_value(own, key, ours) && find_value(master, key, theirs) &&
           strcmp(ours, theirs) != 0;
}

static void add_difference(const char *own, const char *master, const char *key,
                           enum repl_defect kind, struct repl_defects *defects)
{
    char ours[WORD_BYTES], theirs[WORD_BYTES], text[REPL_DETAIL_BYTES];
    find_value(own, key, ours);
    find_value(master, key, theirs);
    snprintf(text, sizeof(text), "%.30s %.30s (the master has %.30s)", key, *ours ? ours : "\"\"",
             *theirs ? theirs : "\"\"");
    repl_defect_add(defects, kind, text);
}

/* What a client of that user would miss here; NULL: nothing. Further passwords do no harm. */
static const char *user_lacks(const char *own, const char *key, const char *theirs)
{
    char ours[WORD_BYTES], password[DIGEST_DIGITS + 2];
    if (!find_value(own, key, ours))
        return "is missing or off";
    size_t len = strcspn(theirs, ".");
    for (const char *at = theirs + len; *at; at += 1 + strcspn(at + 1, ".")) {
        snprintf(password, sizeof(password), "%.*s", DIGEST_DIGITS + 1, at);
        if (!strstr(ours, password))
            return "has another password";
    }
    ours[strcspn(ours, ".")] = '\0';
    return strcmp(ours, ALL_RIGHTS) == 0 || is_word(theirs, len, ours) ? NULL : "has other rights";
}

static void compare_lists(const char *own, const char *master, struct repl_defects *defects)
{
    char key[WORD_BYTES], value[WORD_BYTES], text[REPL_DETAIL_BYTES];
    bool cut = strstr(own, CUT) || strstr(master, CUT);
    if (cut && value_differs(own, master, "users"))
        repl_defect_add(defects, REPL_DEFECT_LOGINS, "ACL LIST differs");
    for (const char *at = strchr(master, ' '); at; at = strchr(at + 1, ' ')) {
        snprintf(key, sizeof(key), "%.*s", (int)strcspn(at + 1, "= "), at + 1);
        if (strncmp(key, "m:", 2) == 0 && !find_value(own, key, value))
            repl_defect_add(defects, REPL_DEFECT_MODULES, key + 2);
        const char *lack = !cut && strncmp(key, "u:", 2) == 0 && find_value(master, key, value)
                               ? user_lacks(own, key, value)
                               : NULL;
        if (lack) {
            snprintf(text, sizeof(text), "user %.40s%s %s", key + 2,
                     strcmp(key, "u:default") == 0 ? " (requirepass)" : "", lack);
            repl_defect_add(defects, REPL_DEFECT_LOGINS, text);
        }
    }
}

static void compare_ports(const char *own, const char *master, struct repl_defects *defects)
{
    if (number_of(own, "tls") < number_of(master, "tls"))
        repl_defect_add(defects, REPL_DEFECT_LOGINS, "it has no tls-port");
    if (number_of(own, "plain") < number_of(master, "plain"))
        repl_defect_add(defects, REPL_DEFECT_LOGINS, "it has no port without TLS");
    if (number_of(master, "tls") && number_of(own, "certs") > number_of(master, "certs"))
        repl_defect_add(defects, REPL_DEFECT_LOGINS, "tls-auth-clients is yes");
    if (number_of(own, "protected") > number_of(master, "protected"))
        repl_defect_add(defects, REPL_DEFECT_LOGINS, "protected-mode is yes");
}

void rd_compare_profiles(const char *own, const char *master, const struct rd_info *info,
                         struct repl_defects *defects)
{
    static const char *const disks[] = {"nothing", "only snapshots", "appendfsync no",
                                        "appendfsync everysec"};
    uint64_t limit = number_of(own, "maxmemory"), masters = number_of(master, "maxmemory");
    uint64_t disk = number_of(own, "disk");
    if (!*own || !*master)
        return;
    compare_lists(own, master, defects);
    compare_ports(own, master, defects);
    /* A replica ignores its limit. With the master's own, it would only do as the master does. */
    if (limit && (!masters || limit < masters) && info->memory_used > limit + info->memory_exempt)
        add_difference(own, master, "maxmemory", REPL_DEFECT_MAXMEMORY, defects);
    if (number_of(own, "databases") < number_of(master, "used"))
        add_difference(own, master, "databases", REPL_DEFECT_DATABASES, defects);
    if (disk < number_of(master, "disk") && disk < sizeof(disks) / sizeof(disks[0]))
        repl_defect_add(defects, REPL_DEFECT_LESS_DURABLE, disks[disk]);
    for (const char *const *name = same_settings; *name; name++)
        if (value_differs(own, master, *name))
            add_difference(own, master, *name, REPL_DEFECT_SETTINGS_DIFFER, defects);
    for (const char *const *name = least_settings; *name; name++)
        if (number_of(own, *name) < number_of(master, *name))
            add_difference(own, master, *name, REPL_DEFECT_SETTINGS_DIFFER, defects);
    if (value_differs(own, master, "buffers"))
        repl_defect_add(defects, REPL_DEFECT_SETTINGS_DIFFER, "client-output-buffer-limit");
}
