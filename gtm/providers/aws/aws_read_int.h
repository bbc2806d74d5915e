/* SPDX-License-Identifier: Apache-2.0
 *
 * Reading counts and instance types in AWS's answers. Pure, thread-safe.
 */
#ifndef GTM_PROVIDERS_AWS_AWS_READ_INT_H
#define GTM_PROVIDERS_AWS_AWS_READ_INT_H

#include "gtm/providers/aws/client/read.h"
#include "gtm/providers/provider_int.h"

#define AWS_COUNT_MAX 1000000

/* A number, or a text that is one, from 0 to AWS_COUNT_MAX; else GTM_ACT_UNKNOWN. */
int64_t aws__count(const struct gtm_json *object, const char *key);
/* The same for the digits at the start of text; ret_end may be NULL. */
int64_t aws__digits(const char *text, const char **ret_end);
bool aws__is(const struct gtm_json *object, const char *key, const char *word);

/* The code of the vCPU quota that an instance type counts against, or NULL. */
const char *aws__quota_code(const char *type, bool spot);

#endif
