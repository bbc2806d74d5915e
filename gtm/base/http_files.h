/* SPDX-License-Identifier: Apache-2.0
 *
 * What clients trust and show, as it was good last. Files are replaced while connections are made,
 * one after the other and sometimes by wrong ones; a node that then loses etcd and its peers has
 * lost more than a renewal. So changed files count only when they can be used together. All clients
 * of a process with the same paths share that. Internal to http*.c; any thread; blocks for the
 * files.
 */
#ifndef GTM_BASE_HTTP_FILES_H
#define GTM_BASE_HTTP_FILES_H

#include <curl/curl.h>

struct http__files;

/* Each path may be NULL. One reference; NULL: out of memory. */
struct http__files *http__files_get(const char *ca, const char *cert, const char *key);
void http__files_put(struct http__files *files); /* NULL is fine */
/* Gives them to a transfer. Of files that could never be read it gets the paths, and fails by them.
 * False: out of memory. */
bool http__files_use(struct http__files *files, CURL *easy);

#endif
