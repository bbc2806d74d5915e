/* SPDX-License-Identifier: Apache-2.0
 *
 * What another node sends to one that recovers the store: its word, and its copy. The input is a
 * word; a page as it is; and lines "KEY VALUE", which get the checksum that no fuzzer finds.
 */
#include "gtm/base/mem.h"
#include "gtm/cluster/recover/content.h"
#include "gtm/cluster/recover/message.h"
#include "gtm/coord/snapshot.h"
#include "tests/support/must.h"

#include <stdlib.h>
#include <string.h>

#define NOW_MS INT64_C(1800000000000)

static void try_word(const char *text, size_t len)
{
    struct gtm_copy copies[2] = {
        {"a", GTM_COPY_HEARD, false, {.epoch = 2, .id = "own", .intent = 1}},
        {"b", GTM_COPY_HEARD, false, {0}}};
    struct gtm_copy again = {.node = "b"};
    struct gtm_json *word = gtm_json_parse(text, len, NULL);
    bool good = gtm_copy_word_read(word, NOW_MS, &copies[1]);
    gtm_json_free(word);
    if (!good)
        return;
    word = gtm_copy_word(&copies[1], NOW_MS);
    check(gtm_copy_word_read(word, NOW_MS, &again) && again.card.epoch == copies[1].card.epoch &&
          again.card.before.count == copies[1].card.before.count);
    gtm_json_free(word);
    struct gtm_recover_choice choice;
    gtm_recover_choose(&(struct gtm_recover_world){.copies = copies, .count = 2, .etcd = copies[1]},
                       &choice);
    check(choice.text[0] && choice.epoch > copies[1].card.epoch);
}

static void try_page(const char *text, size_t len)
{
    const struct gtm_content_finish how = {{1, "w", "r", "n", "v", "s", "w", NULL, NULL}, 0};
    struct gtm_content *content = gtm_content_new(NULL);
    struct gtm_error err = {0};
    size_t next, count = 0;
    if (content && !gtm_content_page(content, text, len, &next, &err)) {
        (void)!gtm_content_check(content, gtm_content_card(content), &err);
        bool done = gtm_content_finish(content, &how, NULL, &err) == GTM_OK;
        const struct gtm_store_entry *entries = gtm_content_entries(content, &count);
        for (size_t i = 0; done && i < count; i++)
            check(entries[i].value && (i == 0 || strcmp(entries[i - 1].key, entries[i].key) < 0));
    }
    gtm_content_free(content);
}

static void try_lines(char *text)
{
    struct gtm_buf body = {0};
    size_t keys = 0, len;
    char *rest;
    for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        char *value = strchr(line, ' ');
        if (!value)
            continue;
        *value++ = '\0';
        coord__snapshot_add(&body, &(struct coord__record){line, value, strlen(value), 1});
        keys++;
    }
    char *page = coord__snapshot_finish(&body, 1, keys, &len);
    if (page)
        try_page(page, len);
    gtm_free(page);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *bytes = size ? (const char *)data : "";
    char *text = gtm_strndup(bytes, size);
    try_word(bytes, size);
    try_page(bytes, size);
    if (text)
        try_lines(text);
    gtm_free(text);
    return 0;
}
