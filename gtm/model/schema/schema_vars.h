/* SPDX-License-Identifier: Apache-2.0
 *
 * Values from outside a file, so that many hosts can have the same one. Its section `vars` gives
 * names to variables of the environment and to files of one line; `$(name)` then stands for that in
 * any value, and `$$(` for `$(`. Without the section nothing is replaced, and what was put in is
 * not looked at again. A secret may be {env: NAME}; it becomes a path (gtm/base/fs_env.h), so its
 * value is never in the tree. One parse belongs to one thread; blocks for the files.
 */
#ifndef GTM_MODEL_SCHEMA_SCHEMA_VARS_H
#define GTM_MODEL_SCHEMA_SCHEMA_VARS_H

#include "gtm/model/schema/schema.h"

#define GTM_VARS_MAX        32
#define GTM_VAR_BYTES_MAX   1024       /* of one value */
#define GTM_VARS_BYTES_MAX  (1u << 20) /* of all texts that are made */
#define GTM_VAR_USE_PATTERN "\\$\\("

/* {env: NAME} or {file: PATH}: an element of `vars`. */
extern const struct gtm_field gtm_var_item;

/* Zero-initialise; gtm_expanded_fini. */
struct gtm_expanded {
    struct gtm_yaml_node *nodes;
    char **texts;
    size_t texts_count;
};

/* The tree with all that put in; it borrows from root. What cannot be had is reported, and the
 * values that need it are GTM_YAML_BAD. NULL with p->nomem. */
const struct gtm_yaml_node *gtm_schema_expand(struct gtm_parse *p, const struct gtm_table *table,
                                              const struct gtm_yaml_node *root,
                                              struct gtm_expanded *ret);
void gtm_expanded_fini(struct gtm_expanded *expanded);

#endif
