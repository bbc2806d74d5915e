/* SPDX-License-Identifier: Apache-2.0
 *
 * dns/key and dns/parent without gtmd, for tests/e2e/harness/key_driver.py. An error is one line,
 * and status 1.
 *
 *   key_driver make ZONE ALGORITHM                    the two texts of a new key, a blank line
 * between copy ZONE PATH                         the same of a key that is read ds ZONE PATH rdata,
 * in hex sign ZONE PATH [DIR HOOK TIMEOUT_MS]   the signature of standard input, in hex records
 * ZONE                           the tag of each DNSKEY of standard input look ZONE RESOLVER TRY_MS
 * [PATH]       the finding, and what it means with that key keys ZONE SERVER [RESOLVER] the tag of
 * each of its DNSKEYs
 */
#include "dns/key/hook.h"
#include "dns/parent/parent.h"
#include "dns/wire/name.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static uint8_t zone[DNS_NAME_MAX];
static char input[DNS_KEY_TEXT_MAX + 1];
static struct gtm_error err;
static struct gtm_buf out;

static size_t read_input(void)
{
    return fread(input, 1, sizeof input, stdin);
}

static unsigned number(const char *text)
{
    return (unsigned)strtoul(text, NULL, 10);
}

static void add_hex(const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < len; i++)
        gtm_buf_addf(&out, "%02x", data[i]);
}

static int add_tag(void *ctx, const uint8_t *rdata, size_t len, struct gtm_error *why)
{
    (void)ctx;
    (void)why;
    gtm_buf_addf(&out, "%u\n", dns_key_tag(rdata, len));
    return 0;
}

static void show(struct dns_key *key, bool ds)
{
    if (key && ds) {
        add_hex(dns_key_info(key)->ds, DNS_DS_BYTES);
    } else if (key) {
        dns_key_public_text(key, &out);
        gtm_buf_addc(&out, '\n');
        dns_key_private_text(key, &out);
    }
    dns_key_unref(key);
}

static void sign(char **args)
{
    uint8_t signature[DNS_SIGNATURE_MAX];
    struct dns_key *read = (args[1] ? dns_key_read_public : dns_key_read)(zone, args[0], &err);
    struct dns_key *hooked = read && args[1] ? dns_key_with_hook(read, args[1][0] ? args[1] : NULL,
                                                                 args[2], number(args[3]), &err)
                                             : NULL;
    struct dns_key_pen *pen = err.code ? NULL : dns_key_pen_new(hooked ? hooked : read, &err);

    if (pen && dns_key_pen_sign(pen, (const uint8_t *)input, read_input(), signature, &err) == 0)
        add_hex(signature, dns_key_info(read)->signature_bytes);
    dns_key_pen_free(pen);
    dns_key_unref(hooked);
    dns_key_unref(read);
}

static void look(char **args)
{
    struct gtm_listen resolver;
    struct dns_key *key = args[2] ? dns_key_read_public(zone, args[2], &err) : NULL;
    const struct dns_keyset keys = {.count = 1, .keys = {{key, true, true, true, true}}};
    struct dns_parent_finding *f = NULL;

    if (gtm_resolver_parse(args[0], &resolver, &err) == 0)
        f = dns_parent_look(&(struct dns_parent_ask){.zone = zone,
                                                     .resolver = &resolver,
                                                     .try_ms = number(args[1])},
                            &err);
    if (f) {
        gtm_buf_addf(&out, "%s %s %s ds_ttl=%u ns_ttl=%u\n", f->parent,
                     f->all_answered ? "all" : "some", f->agree ? "agree" : "differ", f->ds.ttl_s,
                     f->ns.ttl_s);
        for (size_t i = 0; i < f->servers_count; i++) {
            gtm_buf_addf(&out, "%s ", f->servers[i].name);
            dns_parent_said(f, i, &out);
            gtm_buf_addc(&out, '\n');
        }
        if (!dns_parent_breaks(f, key ? &keys : NULL, &out))
            gtm_buf_adds(&out, "fits");
    }
    dns_parent_finding_free(f);
    dns_key_unref(key);
}

static void ask_keys(char **args)
{
    struct gtm_listen resolver;
    struct dns_parent_set set = {0};
    const struct dns_parent_ask ask = {.zone = zone, .resolver = args[1] ? &resolver : NULL};

    if ((args[1] && gtm_resolver_parse(args[1], &resolver, &err) != 0) ||
        dns_parent_ask_keys(&ask, args[0], &set, &err) != 0)
        return;
    for (size_t i = 0; i < set.count; i++)
        add_tag(NULL, set.records[i].rdata, set.records[i].len, NULL);
    dns_parent_set_fini(&set);
}

int main(int argc, char **argv)
{
    char text[1024];
    size_t len = 0;

    if (argc < 3 || dns_name_parse(argv[2], strlen(argv[2]), NULL, zone, &len, NULL) != 0)
        return 2;
    if (strcmp(argv[1], "make") == 0)
        show(dns_key_make(zone, (enum dns_algorithm)number(argv[3]), DNS_KEY_KSK, &err), false);
    else if (strcmp(argv[1], "copy") == 0 || strcmp(argv[1], "ds") == 0)
        show(dns_key_read(zone, argv[3], &err), argv[1][0] == 'd');
    else if (strcmp(argv[1], "sign") == 0)
        sign(argv + 3);
    else if (strcmp(argv[1], "look") == 0)
        look(argv + 3);
    else if (strcmp(argv[1], "keys") == 0)
        ask_keys(argv + 3);
    else
        err.code = dns_key_records(zone, input, read_input(), add_tag, NULL, &err);
    fputs(err.code ? gtm_error_format(&err, text, sizeof text) : out.data ? out.data : "", stdout);
    gtm_buf_fini(&out);
    return err.code != 0;
}
