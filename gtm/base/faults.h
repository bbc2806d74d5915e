/* SPDX-License-Identifier: Apache-2.0
 *
 * What this node is told to use and cannot: a wrong zone file, a certificate that ended, a port
 * that somebody else has. It serves on with what was good last, or without that one thing; whoever
 * does so sets a fault here, and `problems` shows it as critical until it is cleared. The control
 * thread only.
 */
#ifndef GTM_BASE_FAULTS_H
#define GTM_BASE_FAULTS_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/problems.h"

#include <stddef.h>
#include <stdint.h>

#define GTM_FAULTS_MAX 1000 /* kept; further ones are logged only */

struct gtm_faults;

/* All texts are copied by gtm_faults_set. */
struct gtm_fault {
    const char *name;    /* of the problem: "ZoneNotLoaded" */
    const char *subject; /* "zone/example.com", "api.tls" */
    const char *detail;  /* what is wrong, where, and what is used instead */
    const char *hint;    /* what to do */
    int64_t since_ms;    /* Unix time; filled in */
};

struct gtm_faults *gtm_faults_new(const struct gtm_clock *clock); /* NULL: out of memory */
void gtm_faults_free(struct gtm_faults *faults);                  /* NULL is fine */
/* One for each name and subject. A new one, or one with another detail, is logged as an error;
 * since_ms stays that of the first. */
void gtm_faults_set(struct gtm_faults *faults, const struct gtm_fault *fault);
/* The thing is in use as it should be; fine when there was no fault. subject NULL: all of that
 * name. */
void gtm_faults_clear(struct gtm_faults *faults, const char *name, const char *subject);
/* A round over all things that can have a fault of this name: those that are not set again before
 * the end of it are cleared. */
void gtm_faults_begin(struct gtm_faults *faults, const char *name);
void gtm_faults_end(struct gtm_faults *faults, const char *name);
/* The i-th, in the order in which they came; borrowed until the next change. NULL: there are no
 * more. */
const struct gtm_fault *gtm_faults_at(const struct gtm_faults *faults, size_t i);
/* Each is a critical problem. */
void gtm_faults_problems(const struct gtm_faults *faults, struct gtm_problem_list *list);

#endif
