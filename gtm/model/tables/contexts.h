/* SPDX-License-Identifier: Apache-2.0
 *
 * The file of gtmctl's contexts (~/.config/gtm/gtmctl.yaml): the nodes that a person asks over
 * mutual TLS, and with which certificate. Plain data; one owner.
 */
#ifndef GTM_MODEL_TABLES_CONTEXTS_H
#define GTM_MODEL_TABLES_CONTEXTS_H

#include "gtm/base/buf.h"
#include "gtm/base/diag.h"
#include "gtm/base/err.h"

#include <stddef.h>

#define GTM_CONTEXTS_MAX        256
#define GTM_CONTEXT_SERVERS_MAX 16
#define GTM_CONTEXTS_BYTES_MAX  (1u << 20)

struct gtm_context {
    char *name;
    char *server; /* "HOST:PORT"; NULL: there are `servers` */
    char **servers;
    size_t servers_count;
    char *node; /* the name that the server must have; NULL = any node */
    char *ca;
    char *cert, *key; /* both NULL: the person logs in instead */
};
struct gtm_contexts {
    char *current; /* NULL = none */
    struct gtm_context *list;
    size_t count;
};

/* NULL on any error; diags has all of them. Paths in it are from its own folder. */
struct gtm_contexts *gtm_contexts_load(const char *path, struct gtm_diags *diags);
void gtm_contexts_free(struct gtm_contexts *contexts); /* NULL is fine */
/* By name; NULL = there is none. */
const struct gtm_context *gtm_contexts_find(const struct gtm_contexts *contexts, const char *name);

/* Appends the clean text of the file with `current` set to name; comments and layout stay. The old
 * `current` may name a context that is gone. GTM_ENOTFOUND: there is no such context. GTM_EPARSE:
 * the result would not load, and diags says why. GTM_ENOMEM. */
int gtm_contexts_use(const char *path, const char *text, const char *name, struct gtm_buf *out,
                     struct gtm_diags *diags, struct gtm_error *err) GTM_MUST_CHECK;

#endif
