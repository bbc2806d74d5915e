/* SPDX-License-Identifier: Apache-2.0
 *
 * The password of a group's replication. An agent that has created one does not use it before etcd
 * shows it, because another agent may have been first.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/hex.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/coord/secret.h"

#include <string.h>

#define DIGITS (AGENT__PASSWORD_BYTES - 1)

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct agent__member *m = arg;
    m->password.in_flight = false;
    /* One may have come meanwhile, and then nothing would ever clear the error. */
    if (result->code != GTM_OK && result->code != GTM_ECONFLICT && !m->password.revision)
        agent__fmt(m->password.error, "the replication password cannot be stored: %s",
                   result->err->text);
}

static void create_password(struct agent__member *m, const struct gtm_secret_key *key,
                            const char *name)
{
    struct gtm_error err = {0};
    uint8_t bytes[DIGITS / 2] = {0};
    char digits[AGENT__PASSWORD_BYTES];
    bool has_bytes = gtm_rand_secure(bytes, sizeof(bytes)) == 0;
    gtm_hex(bytes, sizeof(bytes), digits);
    char *encrypted = has_bytes ? gtm_secret_seal(key, name, digits, DIGITS, &err) : NULL;
    explicit_bzero(bytes, sizeof(bytes));
    explicit_bzero(digits, sizeof(digits));
    const struct gtm_doc_write write = {.key = name, .text = encrypted, .expect = GTM_STORE_ABSENT};
    m->password.in_flight = gtm_doc_commit(m->agent->store, &write, on_written, m) == GTM_OK;
    if (!m->password.in_flight)
        agent__fmt(m->password.error, "no memory or no random numbers for a password");
    gtm_free(encrypted);
}

static void decrypt_password(struct agent__password *password, const struct gtm_secret_key *key,
                             const struct gtm_store_entry *entry)
{
    struct gtm_error err = {0};
    char *digits = NULL;
    size_t len = 0;
    int rc = gtm_secret_open(key, entry->key, entry->value, entry->value_len, &digits, &len, &err);
    if (rc == GTM_OK && len == DIGITS && strspn(digits, "0123456789abcdef") == DIGITS)
        memcpy(password->text, digits, AGENT__PASSWORD_BYTES);
    else if (rc == GTM_EDENIED)
        agent__fmt(password->error,
                   "its agent cannot read the replication password: give all agents of the "
                   "database cluster the same secret_key (%s)",
                   err.text);
    else if (rc != GTM_ENOMEM)
        agent__fmt(password->error,
                   "the replication password is damaged: delete %s in etcd, and a new one is made",
                   entry->key);
    if (rc == GTM_OK)
        gtm_free_secret(digits, len);
}

void agent__update_password(struct agent__member *m)
{
    struct agent__password *password = &m->password;
    const struct gtm_node *node = m->agent->opts.node;
    struct gtm_secret_key key;
    struct gtm_error err = {0};
    char name[REPL_KEY_BYTES];
    repl_key(m->config->group, "secret", NULL, name);
    const struct gtm_store_entry entry = repl_store_entry(m->agent->store, name);
    bool can_wait = password->text[0] || password->in_flight ||
                    agent__now_ms(m) - password->tried_ms < AGENT__RETRY_MS;
    if (entry.revision == password->revision && can_wait)
        return;
    *password = (struct agent__password){.revision = entry.revision, .tried_ms = agent__now_ms(m)};
    if (!node->secret_key)
        agent__fmt(password->error,
                   "its agent needs secret_key for the replication password: give it in %s, and "
                   "restart it",
                   node->path);
    else if (gtm_secret_key_load(node->secret_key, &key, &err) != GTM_OK)
        agent__fmt(password->error,
                   "its agent needs secret_key for the replication password: fix %s (%s)",
                   node->secret_key, err.text);
    else if (entry.revision)
        decrypt_password(password, &key, &entry);
    else
        create_password(m, &key, name);
    gtm_secret_key_clear(&key);
}
