/* SPDX-License-Identifier: Apache-2.0
 *
 * The languages of the sources, parsed into nodes of the draft. After an error, which is in the
 * draft, what is returned is not whole. One thread.
 */
#ifndef GTM_CTL_IMPORT_SYNTAX_INT_H
#define GTM_CTL_IMPORT_SYNTAX_INT_H

#include "gtm/ctl/import/draft_int.h"

/* gdnsd's: a hash, with what it includes. */
struct node *import__vscf(struct draft *d, struct place from, const char *path);

/* named.conf: a NODE_LIST of statements, with what it includes. A statement is a NODE_CALL: `key`
 * is its first word, `text` the second; its children are all its words and blocks (NODE_LIST).
 * *folder: where relative paths begin; `directory` changes it. */
struct node *import__named_conf(struct draft *d, const char *path, const char **folder);

/* The Lua of a record, as far as it is literals, tables (NODE_LIST), calls and a chain of `if`,
 * which is a call of "if" with conditions and results in turn. NULL: it is more than that. */
struct node *import__lua(struct draft *d, struct place at, const char *text);

#endif
