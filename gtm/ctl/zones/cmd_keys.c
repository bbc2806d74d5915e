/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl zone sign, ds, keys, roll, unsign, cancel, vouch and backup, and node forget: the keys of
 * signed zones. gtmd words what is waited for and what comes next; here it is laid out.
 */
#include "dns/key/key.h"
#include "dns/wire/name.h"
#include "gtm/base/clock.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <openssl/crypto.h>
#include <string.h>

#define LOOK_MS 500

static const struct ctl_column zone_columns[] = {
    {"ZONE", "zone", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"STEP", "step", CTL_COL_TEXT, true, true},
    {"LEFT", "until", CTL_COL_LEFT, false, true},
    {"WAITS FOR", "waits_for", CTL_COL_LINE, false, false},
    {0}};
static const struct ctl_column key_columns[] = {
    {"TAG", "tag", CTL_COL_TEXT, false, true},
    {"ROLE", "role", CTL_COL_TEXT, false, false},
    {"ALGORITHM", "algorithm", CTL_COL_TEXT, false, false},
    {"PHASE", "phase", CTL_COL_TEXT, false, false},
    {"AT PARENT", "at_parent", CTL_COL_TEXT, false, false},
    {"JOB", "job", CTL_COL_LINE, false, false},
    {0}};
static const struct ctl_column node_columns[] = {
    {"NODE", "node", CTL_COL_TEXT, false, false},
    {"STEP", "step", CTL_COL_TEXT, false, true},
    {"SIGNATURES LAST", "first_end", CTL_COL_LEFT, false, true},
    {"SERVES", "serves", CTL_COL_LINE, false, false},
    {0}};

/* ---- showing ---- */

static void add_outlook(struct gtm_buf *out, const struct gtm_json *item)
{
    const char *waits_for = gtm_json_str(item, "waits_for", NULL);
    const char *until = gtm_json_str(item, "until", NULL), *next = gtm_json_str(item, "next", NULL);
    char left[CTL_AGE_BYTES];

    if (waits_for != NULL && until != NULL)
        ctl_line(out, 2, "Waiting for %s: until %.19sZ (%s).", waits_for, until,
                 ctl_left(until, gtm_wall_ms(gtm_clock_system()), left));
    else if (waits_for != NULL)
        ctl_line(out, 2, "Waiting for %s.", waits_for);
    if (next != NULL)
        ctl_line(out, 2, "Next: %s", next);
}

static void add_keys(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *keys = gtm_json_get(item, "keys");

    if (gtm_json_count(keys) == 0)
        return;
    gtm_buf_addc(out, '\n');
    ctl_table(ctl, out, keys, key_columns);
    gtm_buf_addc(out, '\n');
}

static void print_zone(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *nodes = gtm_json_get(item, "nodes");

    ctl_line(out, 2, "%s: %s (step %" PRId64 ")", gtm_json_str(item, "zone", "?"),
             gtm_json_str(item, "state", "?"), gtm_json_i64(item, "step", 0));
    add_keys(ctl, out, item);
    if (gtm_json_count(nodes) > 0) {
        ctl_table(ctl, out, nodes, node_columns);
        gtm_buf_addc(out, '\n');
    }
    ctl_line(out, 2, "Parent: %s.", gtm_json_str(gtm_json_get(item, "parent"), "text", "?"));
    add_outlook(out, item);
}

int ctl_zone_keys(struct ctl *ctl)
{
    static const struct ctl_action all = {
        .route = "GET /api/v1/dnssec", .paged = true, .columns = zone_columns};
    static const struct ctl_action one = {.route = "GET /api/v1/zones/{0}/keys",
                                          .print = print_zone};

    return ctl_perform(ctl, ctl->argc == 0 ? &all : &one);
}

/* ---- the DS ---- */

/* What is no record is a comment, so that all of it can go into a parent's zone file. */
static void print_ds(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *list = gtm_json_get(item, "ds");

    (void)ctl;
    EACH_ITEM(ds, list)
        ctl_addf(out, "%s\n", ctl_text(ds, "record"));
    EACH_ITEM(ds, list)
        ctl_addf(out,
                 ";\n"
                 "; For a registrar's form:\n"
                 ";   key tag      %" PRId64 "\n"
                 ";   algorithm    %" PRId64 " (%s)\n"
                 ";   digest type  %" PRId64 " (SHA-256)\n"
                 ";   digest       %s\n"
                 "; If the form asks for the key instead:\n"
                 ";   flags        %" PRId64 "\n"
                 ";   public key   %s\n",
                 gtm_json_i64(ds, "tag", 0), gtm_json_i64(ds, "algorithm", 0),
                 gtm_json_str(ds, "algorithm_name", "?"), gtm_json_i64(ds, "digest_type", 0),
                 ctl_text(ds, "digest"), gtm_json_i64(ds, "flags", 0), ctl_text(ds, "public_key"));
    ctl_addf(out, ";\n; Parent: %s.\n", gtm_json_str(gtm_json_get(item, "parent"), "text", "?"));
}

static void say_not_yet(const struct gtm_json *item)
{
    struct gtm_buf out = {0};

    add_outlook(&out, item);
    ctl_error("the DS of %s is not yet safe to give to the registrar",
              gtm_json_str(item, "zone", "?"));
    for (char *rest = NULL, *line = out.data != NULL ? strtok_r(out.data, "\n", &rest) : NULL;
         line != NULL; line = strtok_r(NULL, "\n", &rest))
        ctl_hint("%s", line);
    gtm_buf_fini(&out);
}

/* CTL_RUNNING: not yet. told: what was said last, so that a wait says each thing once. */
static int look_at_ds(struct ctl *ctl, bool last, struct gtm_buf *told)
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/zones/%s/keys", ctl->argv[0]), &root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    const char *waits_for = ctl_text(item, "waits_for");

    if (rc == CTL_OK && !gtm_json_bool(item, "wants_ds", true)) {
        rc = ctl_fail(CTL_BLOCKED, "%s is %s: its parent should have no DS", ctl->argv[0],
                      gtm_json_str(item, "state", "?"));
    } else if (rc == CTL_OK && gtm_json_bool(item, "ds_ready", false)) {
        rc = ctl_print(ctl, root, print_ds);
    } else if (rc == CTL_OK) {
        if (told->data == NULL || strcmp(told->data, waits_for) != 0)
            say_not_yet(item);
        gtm_buf_clear(told);
        gtm_buf_adds(told, waits_for);
        rc = last && ctl_machine(ctl) ? ctl_show_machine(ctl, root) : CTL_OK;
        rc = rc == CTL_OK ? CTL_RUNNING : rc;
    }
    gtm_json_free(root);
    return rc;
}

int ctl_zone_ds(struct ctl *ctl)
{
    uint64_t began_ms = ctl_now_ms();
    struct gtm_buf told = {0};
    int rc;

    for (;;) {
        bool last =
            !ctl->wait || (ctl->timeout_given && ctl_now_ms() - began_ms >= ctl->timeout_ms);
        rc = look_at_ds(ctl, last, &told);
        if (rc != CTL_RUNNING || last)
            break;
        ctl_sleep_ms(LOOK_MS);
    }
    gtm_buf_fini(&told);
    return rc;
}

/* ---- orders ---- */

void ctl_print_key_change(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    ctl_line(out, 2, "%s: %s%s", gtm_json_str(item, "zone", gtm_json_str(item, "node", "?")),
             gtm_json_str(item, "done", "?"),
             ctl->dry_run ? " (dry run: nothing was changed)" : "");
    add_keys(ctl, out, item);
    add_outlook(out, item);
}

/* Read here, so that what is wrong is said with the file's name, and no other file is ever sent. */
static int add_key_file(const struct ctl *ctl, const char *path, const char *hook,
                        struct gtm_json *list)
{
    uint8_t zone[DNS_NAME_MAX];
    size_t len;
    struct gtm_error err = {0};
    struct gtm_buf public_text = {0}, private_text = {0};
    struct dns_key *key =
        dns_name_parse(ctl->argv[0], strlen(ctl->argv[0]), NULL, zone, &len, &err) == GTM_OK
            ? (hook != NULL ? dns_key_read_public : dns_key_read)(zone, path, &err)
            : NULL;

    if (key == NULL)
        return ctl_fail_with(CTL_USAGE, &err);
    struct gtm_json *one = gtm_json_append_object(list);
    dns_key_public_text(key, &public_text);
    gtm_json_add_str(one, "public", public_text.data);
    if (hook != NULL)
        gtm_json_add_str(one, "hook", hook);
    else if (dns_key_private_text(key, &private_text))
        gtm_json_add_str(one, "private", private_text.data);
    if (private_text.data != NULL)
        OPENSSL_cleanse(private_text.data, private_text.len);
    gtm_buf_fini(&public_text);
    gtm_buf_fini(&private_text);
    dns_key_unref(key);
    return CTL_OK;
}

/* For sign and roll. */
int ctl_new_keys_body(struct ctl *ctl, struct gtm_json *body)
{
    bool given = ctl->sign.files_count > 0 || ctl->sign.ksk != NULL;
    struct gtm_json *keys = given ? gtm_json_add_array(body, "keys") : NULL;
    int rc = CTL_OK;

    if ((ctl->sign.ksk == NULL) != (ctl->sign.hook == NULL))
        rc = ctl_fail(
            CTL_USAGE,
            "--ksk FILE and --hook NAME must be given together; for a private key in a file, "
            "use --import");
    if (rc == CTL_OK && ctl->sign.ksk != NULL)
        rc = add_key_file(ctl, ctl->sign.ksk, ctl->sign.hook, keys);
    for (size_t i = 0; rc == CTL_OK && i < ctl->sign.files_count; i++)
        rc = add_key_file(ctl, ctl->sign.files[i], NULL, keys);
    if (ctl->argc > 1)
        gtm_json_add_str(body, "key", ctl->argv[1]);
    if (ctl->sign.split)
        gtm_json_add_bool(body, "split", true);
    if (ctl->sign.algorithm != NULL)
        gtm_json_add_str(body, "algorithm", ctl->sign.algorithm);
    return rc;
}

int ctl_zone_unsign_body(struct ctl *ctl, struct gtm_json *body)
{
    gtm_json_add_bool(body, "cds", ctl->sign.cds);
    gtm_json_add_bool(body, "anyway", ctl->sign.anyway);
    return CTL_OK;
}

int ctl_zone_vouch_body(struct ctl *ctl, struct gtm_json *body)
{
    gtm_json_add_bool(body, "anyway", ctl->sign.anyway);
    if (ctl->sign.name_servers)
        gtm_json_add_bool(body, "name_servers", true);
    if (ctl->sign.ds_ttl_ms > 0)
        gtm_json_add_i64(body, "ds_ttl_seconds", (int64_t)((ctl->sign.ds_ttl_ms + 999) / 1000));
    return CTL_OK;
}

void ctl_preview_vouch(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    (void)out;
    (void)item;
    ctl_error("if %s, validating resolvers will fail to resolve the zone",
              ctl->sign.name_servers ? "a name server still has other keys"
                                     : "the parent has not made the change");
}
