/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl kv: reads and writes a key-value cluster. Values are bytes, so a file's BOM and line ends
 * are stored as they are.
 */
#include "gtm/base/base64.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FILE_BYTES  (1u << 20) /* gtmd enforces and reports the real limit */
#define SHOWN_BYTES 60u
#define WAIT_S      20u

/* ---- paths ---- */

static char *with_read(const struct ctl *ctl, char *path)
{
    path = ctl_query(path, "read", ctl->kv.local ? "local" : NULL);
    return ctl_query(ctl_query(path, "member", ctl->kv.member), "min_revision",
                     ctl->kv.min_revision);
}

static bool has_key(const struct ctl *ctl)
{
    if (ctl->argv[1][0] == 0)
        ctl_error("a key cannot be empty");
    return ctl->argv[1][0] != 0;
}

/* ---- bytes ---- */

static void add_bytes(struct gtm_buf *out, const struct gtm_json *item, const char *name)
{
    char other[32];
    snprintf(other, sizeof(other), "%s_base64", name);
    const char *coded = ctl_text(item, other);
    size_t len = strlen(coded);
    uint8_t *bytes = len > 0 ? gtm_malloc(len) : NULL;

    if (len == 0)
        gtm_buf_adds(out, ctl_text(item, name));
    else if (bytes != NULL && gtm_base64_read(coded, len, bytes, len, &len) == GTM_OK)
        gtm_buf_add(out, bytes, len);
    else
        out->failed = true;
    gtm_free(bytes);
}

/* For a table: text, cut when it is long, or how many bytes it is. */
static void add_shown(struct gtm_json *shown, const struct gtm_json *item, const char *name,
                      bool whole)
{
    struct gtm_buf bytes = {0}, out = {0};
    const char *text = gtm_json_str(item, name, NULL);
    size_t len = SHOWN_BYTES;

    add_bytes(&bytes, item, name);
    if (bytes.failed) {
        gtm_buf_adds(&out, "(cannot be decoded)");
    } else if (text == NULL) {
        gtm_buf_addf(&out, "(%zu bytes, not text)", bytes.len);
    } else if (whole || bytes.len <= SHOWN_BYTES) {
        gtm_buf_adds(&out, text);
    } else {
        while (((unsigned char)text[len] & 0xc0) == 0x80)
            len--;
        gtm_buf_addf(&out, "%.*s… (%zu bytes)", (int)len, text, bytes.len);
    }
    gtm_json_add_str(shown, name, out.data != NULL ? out.data : "");
    gtm_buf_fini(&bytes);
    gtm_buf_fini(&out);
}

static void print_age(const struct gtm_json *item)
{
    char age[CTL_AGE_BYTES];

    if (ctl_has(item, "read", "copy"))
        ctl_error(
            "from the copy %s, as the data was %s ago (revision %" PRId64 ")%s",
            gtm_json_str(item, "member", "?"), ctl_took(gtm_json_num(item, "age_seconds", -1), age),
            gtm_json_i64(item, "revision", 0),
            gtm_json_bool(item, "dead_letters", false) ? "; keys are missing: gtmctl kv dead GROUP"
                                                       : "");
}

/* ---- one key ---- */

int ctl_fetch_value(struct ctl *ctl, struct gtm_json **ret_root)
{
    if (!has_key(ctl))
        return CTL_USAGE;
    return ctl_get(ctl, with_read(ctl, ctl_route(ctl, "/api/v1/kv/{0}/{1}")), ret_root);
}

/* A program gets the bytes as they are. A terminal gets them cleaned, and with a line end. */
void ctl_print_value(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    struct gtm_buf bytes = {0};

    (void)ctl;
    print_age(item);
    add_bytes(&bytes, item, "value");
    if (isatty(STDOUT_FILENO) && (bytes.len == 0 || bytes.data[bytes.len - 1] != '\n'))
        gtm_buf_addc(&bytes, '\n');
    if (!bytes.failed && bytes.len > 0)
        ctl_put_text(&bytes);
    out->failed |= bytes.failed;
    gtm_buf_fini(&bytes);
}

static void print_written(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const char *key = ctl_text(item, "key"), *text = ctl_text(item, "text");

    if (ctl->dry_run)
        ctl_line(out, 2, "%s %s", key, text);
    else if (!gtm_json_bool(item, "deleted", true))
        ctl_line(out, 2, "%s did not exist", key);
    else
        ctl_line(out, 2, "%s: revision %" PRId64 ", %s%s", key, gtm_json_i64(item, "revision", 0),
                 text,
                 gtm_json_bool(item, "repeated", false)
                     ? " (already done by an earlier request with this id)"
                     : "");
}

static int write_key(struct ctl *ctl, const char *method, struct ctl_sending *sending)
{
    char made[33], match[48];
    uint64_t id_bits[2];
    struct gtm_json *root = NULL;
    const char *wanted = ctl->kv.if_revision, *id = ctl->kv.id != NULL ? ctl->kv.id : made;

    if (wanted != NULL &&
        (strlen(wanted) > 18 || wanted[0] == 0 || wanted[strspn(wanted, "0123456789")] != 0))
        return ctl_fail(CTL_USAGE,
                        "--if-match takes the key_revision of kv get -o json, or 0; not '%s'",
                        wanted);
    if (gtm_rand_secure(id_bits, sizeof(id_bits)) != 0)
        return ctl_fail(CTL_FAILED, "there are no random numbers for an id");
    snprintf(made, sizeof(made), "%016" PRIx64 "%016" PRIx64, id_bits[0], id_bits[1]);
    snprintf(match, sizeof(match), "If-Match: \"%s\"", wanted != NULL ? wanted : "");
    sending->header = wanted != NULL ? match : NULL;
    char *path = ctl_query(ctl_path("/api/v1/kv/%s/%s", ctl->argv[0], ctl->argv[1]), "id", id);
    path = ctl_query(ctl_query(path, "acks", ctl->kv.acks), "dryRun", ctl->dry_run ? "true" : NULL);
    int rc = ctl_send(ctl, method, path, sending, &root);
    sending->header = NULL;
    bool no = sending->status >= 400 && sending->status != 500 && sending->status != 504;
    if (rc == CTL_OK) {
        rc = ctl_print(ctl, root, print_written);
    } else if (sending->sent && !no && rc != CTL_DENIED && !ctl->dry_run) {
        ctl_hint("INDETERMINATE: to find out, repeat the command with --id %s%s", id,
                 strcmp(method, "DELETE") == 0 ? "; if its etcd is out of space, read the key"
                                               : "");
        rc = CTL_RUNNING;
    }
    gtm_json_free(root);
    return rc;
}

int ctl_kv_put(struct ctl *ctl)
{
    struct gtm_error err = {0};
    char *bytes = NULL;
    size_t len = 0;

    if ((ctl->argc == 3) == (ctl->file != NULL))
        return ctl_fail(CTL_USAGE, "give the value, or --file FILE (- is standard input)");
    if (!has_key(ctl))
        return CTL_USAGE;
    if (ctl->file == NULL)
        return write_key(ctl, "PUT",
                         &(struct ctl_sending){.bytes = ctl->argv[2], .len = strlen(ctl->argv[2])});
    if (strcmp(ctl->file, "-") == 0)
        bytes = ctl_read_stdin(&len);
    else if (gtm_fs_read(ctl->file, FILE_BYTES, &bytes, &len, &err) != GTM_OK &&
             err.code != GTM_ELIMIT)
        ctl_error("%s: %s", ctl->file, err.text);
    int rc = CTL_FAILED;
    if (err.code == GTM_ELIMIT || len > FILE_BYTES)
        ctl_error("%s is too large for a value: store it elsewhere, and put its location here",
                  ctl->file);
    else if (bytes != NULL)
        rc = write_key(ctl, "PUT", &(struct ctl_sending){.bytes = bytes, .len = len});
    gtm_free(bytes);
    return rc;
}

int ctl_kv_delete(struct ctl *ctl)
{
    return has_key(ctl) ? write_key(ctl, "DELETE", &(struct ctl_sending){0}) : CTL_USAGE;
}

/* ---- lists ---- */

static struct gtm_json *row_of(const struct ctl *ctl, const struct gtm_json *key)
{
    struct gtm_json *row = gtm_json_copy(key);

    if (!ctl_machine(ctl)) {
        struct gtm_json *shown = gtm_json_add_object(row, "shown");
        add_shown(shown, key, "key", true);
        add_shown(shown, key, "value", ctl->output == CTL_WIDE);
    }
    return row;
}

/* Appends the keys of all pages of path (taken) to rows; *ret_first: the first answer. */
static int fetch_pages(struct ctl *ctl, char *path, struct gtm_json *rows,
                       struct gtm_json **ret_first)
{
    struct gtm_json *root = NULL;
    uint64_t count = 0, max = ctl->limit > 0 ? ctl->limit : UINT64_MAX;
    int rc = path != NULL ? CTL_OK : ctl_out_of_memory();

    *ret_first = NULL;
    for (bool more = true; rc == CTL_OK && more;) {
        const char *next = gtm_json_str(gtm_json_get(root, "item"), "next", NULL);
        char *page = ctl_query(gtm_strdup(path), "page", next);
        if (root != *ret_first)
            gtm_json_free(root);
        root = NULL;
        rc = ctl_get(ctl, page, &root);
        *ret_first = *ret_first != NULL ? *ret_first : root;
        const struct gtm_json *item = gtm_json_get(root, "item");
        for (const struct gtm_json *key = gtm_json_first(gtm_json_get(item, "keys"));
             key != NULL && count < max; key = gtm_json_next(key), count++) {
            struct gtm_json *row = row_of(ctl, key);
            gtm_json_add_str(row, "member", gtm_json_str(item, "member", NULL));
            gtm_json_append(rows, row);
        }
        more = count < max && gtm_json_str(item, "next", NULL) != NULL;
    }
    if (root != *ret_first)
        gtm_json_free(root);
    gtm_free(path);
    return rc;
}

int ctl_fetch_keys(struct ctl *ctl, struct gtm_json **ret_root)
{
    struct gtm_json *rows = gtm_json_array(), *first = NULL;
    char *path = with_read(ctl, ctl_route(ctl, "/api/v1/kv/{0}?prefix={1}"));
    int rc = fetch_pages(ctl, path, rows, &first);

    if (rc == CTL_OK)
        print_age(gtm_json_get(first, "item"));
    *ret_root = ctl_envelope("KvKeyList", first);
    gtm_json_add(*ret_root, "items", rows);
    gtm_json_free(first);
    return rc;
}

static int fetch_dead_letters(struct ctl *ctl, const char *copy, struct gtm_json *rows)
{
    struct gtm_json *first = NULL;
    int rc = fetch_pages(ctl, ctl_path("/api/v1/groups/%s/dead?member=%s", ctl->argv[0], copy),
                         rows, &first);

    gtm_json_free(first);
    return rc;
}

int ctl_kv_dead(struct ctl *ctl)
{
    static const struct ctl_column columns[] = {
        {.heading = "COPY", .key = "member"},
        {.heading = "KEY", .key = "/shown/key"},
        {.heading = "REVISION", .key = "key_revision", .right = true},
        {.heading = "SIZE", .key = "bytes", .kind = CTL_COL_BYTES, .right = true},
        {.heading = "AGE", .key = "since", .kind = CTL_COL_AGE, .right = true},
        {.heading = "WHY", .key = "why", .kind = CTL_COL_LINE},
        {0}};
    struct gtm_json *group = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/groups/%s", ctl->argv[0]), &group);
    const struct gtm_json *members = gtm_json_pointer(group, "/item/kv/members");

    if (rc == CTL_OK && members == NULL)
        rc = ctl_fail(CTL_NOT_FOUND, "database cluster %s does not have the driver kv",
                      ctl->argv[0]);
    if (rc != CTL_OK) {
        gtm_json_free(group);
        return rc;
    }
    struct gtm_json *root = ctl_envelope("KvDeadLetterList", NULL);
    struct gtm_json *rows = gtm_json_add_array(root, "items");
    if (ctl->argc > 1)
        rc = fetch_dead_letters(ctl, ctl->argv[1], rows);
    for (const struct gtm_json *m = gtm_json_first(members); m != NULL && ctl->argc == 1;
         m = gtm_json_next(m))
        if (ctl_has(m, "role", "copy")) {
            int one = fetch_dead_letters(ctl, ctl_text(m, "name"), rows);
            rc = rc != CTL_OK ? rc : one; /* those of the others are still worth having */
        }
    if (rc == CTL_OK || gtm_json_count(rows) > 0) {
        int shown = ctl_show(ctl, root, columns);
        rc = rc != CTL_OK ? rc : shown;
    }
    gtm_json_free(root);
    gtm_json_free(group);
    return rc;
}

/* ---- watch ---- */

static int show_change(const struct ctl *ctl, const struct gtm_json *change)
{
    struct gtm_buf out = {0};
    struct gtm_json *row = row_of(ctl, change);
    const struct gtm_json *shown = gtm_json_get(row, "shown");
    bool put = ctl_has(change, "type", "put");
    char *line = ctl->output == CTL_JSON ? gtm_json_print(change, false) : NULL;

    if (ctl->output == CTL_JSON) {
        gtm_buf_addf(&out, "%s\n", line != NULL ? line : "");
        out.failed |= line == NULL;
    } else if (ctl->output == CTL_YAML) {
        gtm_buf_adds(&out, "---\n");
        ctl_yaml(&out, change, 0);
    } else {
        ctl_line(&out, 4, "%" PRId64 "  %-6s  %s%s%s", gtm_json_i64(change, "revision", 0),
                 gtm_json_str(change, "type", "?"), gtm_json_str(shown, "key", "?"),
                 put ? "  " : "", put ? gtm_json_str(shown, "value", "?") : "");
    }
    gtm_free(line);
    gtm_json_free(row);
    int rc = ctl_put(&out);
    return fflush(stdout) == 0 ? rc : CTL_FAILED;
}

int ctl_kv_watch(struct ctl *ctl)
{
    char after[24];
    const char *from = ctl->kv.after;
    uint64_t left = ctl->limit > 0 ? ctl->limit : UINT64_MAX;
    int rc = CTL_OK;

    ctl->timeout_ms += WAIT_S * UINT64_C(1000);
    for (bool heard = false; rc == CTL_OK && left > 0;) {
        struct gtm_json *root = NULL;
        struct ctl_sending sending = {0};
        char *path =
            ctl_query_number(ctl_path("/api/v1/groups/%s/changes", ctl->argv[0]), "wait_s", WAIT_S);
        path = ctl_query(ctl_query(path, "prefix", ctl->argc > 1 ? ctl->argv[1] : NULL), "after",
                         from);
        rc = ctl_send(ctl, "GET", path, &sending, &root);
        if (heard && (rc == CTL_UNREACHABLE || sending.status == 503)) {
            ctl_sleep_ms(1000);
            rc = CTL_OK;
            continue;
        }
        for (const struct gtm_json *change =
                 gtm_json_first(gtm_json_pointer(root, "/item/changes"));
             change != NULL && rc == CTL_OK && left > 0; change = gtm_json_next(change), left--)
            rc = show_change(ctl, change);
        snprintf(after, sizeof(after), "%" PRId64,
                 gtm_json_i64(gtm_json_get(root, "item"), "revision", 0));
        from = after;
        heard = true;
        gtm_json_free(root);
    }
    return rc;
}

/* ---- in replication show ---- */

/* Of copies that have more than one. */
static void add_classes(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *members)
{
    static const struct ctl_column columns[] = {
        {.heading = "COPY", .key = "copy"},
        {.heading = "CLASS", .key = "class"},
        {.heading = "REVISION", .key = "revision", .right = true},
        {.heading = "LAG", .key = "lag_seconds", .kind = CTL_COL_TOOK, .right = true},
        {0}};
    struct gtm_json *rows = gtm_json_array();

    EACH_ITEM(m, members) {
        const struct gtm_json *classes = gtm_json_get(m, "classes");
        for (const struct gtm_json *c = gtm_json_first(classes);
             c != NULL && gtm_json_count(classes) > 1; c = gtm_json_next(c)) {
            struct gtm_json *row = gtm_json_copy(c);
            const char *prefix = ctl_text(c, "prefix");
            gtm_json_add_str(row, "copy", gtm_json_str(m, "name", "?"));
            gtm_json_add_str(row, "class", prefix[0] ? prefix : "(all others)");
            gtm_json_append(rows, row);
        }
    }
    if (gtm_json_count(rows) > 0) {
        gtm_buf_addc(out, '\n');
        ctl_table(ctl, out, rows, columns);
    }
    gtm_json_free(rows);
}

void ctl_add_kv(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *kv)
{
    static const struct ctl_column columns[] = {
        {.heading = "MEMBER", .key = "name"},
        {.heading = "REGION", .key = "region"},
        {.heading = "ROLE", .key = "role", .kind = CTL_COL_WORD},
        {.heading = "REVISION", .key = "revision", .right = true},
        {.heading = "SIZE", .key = "bytes", .kind = CTL_COL_BYTES, .right = true},
        {.heading = "ROUND TRIP", .key = "round_trip_seconds", .kind = CTL_COL_TOOK, .right = true},
        {.heading = "LAG", .key = "lag_seconds", .kind = CTL_COL_TOOK, .right = true},
        {.heading = "DEAD LETTERS", .key = "dead_letters", .right = true},
        {.heading = "FED BY", .key = "fed_by"},
        {0}};
    char quota[CTL_AGE_BYTES];

    ctl_line(out, 4, "  keys and values, at most %s; a write waits for: %s",
             ctl_size(gtm_json_num(kv, "quota_bytes", -1), quota),
             ctl_has(kv, "acks", "all") ? "a majority, then up to a second for every region"
                                        : "a majority");
    gtm_buf_addc(out, '\n');
    ctl_table(ctl, out, gtm_json_get(kv, "members"), columns);
    add_classes(ctl, out, gtm_json_get(kv, "members"));
}
