/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl doctor and gtmctl cert list. cmd_doctor.c gathers gtmd's answers and prints; the functions
 * that judge those answers are pure, and accept any JSON. One thread.
 */
#ifndef GTM_CTL_MONITORING_DOCTOR_H
#define GTM_CTL_MONITORING_DOCTOR_H

#include "gtm/base/credentials.h"
#include "gtm/ctl/ctl.h"

int ctl_doctor(struct ctl *ctl);
int ctl_cert_list(struct ctl *ctl);

/* The routes that are asked, in this order. */
enum ctl_source {
    CTL_FROM_STATUS = 0,
    CTL_FROM_NODE,
    CTL_FROM_NODES,
    CTL_FROM_PEERS,
    CTL_FROM_CERTIFICATES,
    CTL_FROM_GROUPS,
    CTL_FROM_ALERTS,
    CTL_FROM_DRILLS,
    CTL_FROM_DELEGATIONS,
    CTL_FROM_PROBLEMS,
    CTL_SOURCES
};

/* Everything that is judged. Whoever fills it in owns what it points to. */
struct ctl_doctor_facts {
    int64_t now_ms; /* Unix time */
    struct ctl_answer {
        struct gtm_json *root; /* NULL: there is no answer */
        char why[256];         /* then the reason */
    } answers[CTL_SOURCES];
    const char *cert, *ca;    /* the user's own files, or NULL; a login has no cert */
    struct gtm_expiry expiry; /* of those */
    const char *options;      /* lead a command to the same cluster: " --context prod", or "" */
};

/* Returns a new array of {name, status, summary, findings} as doctor.md describes it. */
struct gtm_json *ctl_doctor_judge(const struct ctl_doctor_facts *facts);
/* Whether that array gives exit status 9. */
bool ctl_doctor_fails(const struct gtm_json *report, bool strict);
/* Returns a new array of {kind, holder, use, expires, state, why}, sorted by expiry, with the
 * unknown ones last. CAs that expire at the same time share a row. It needs the answers
 * CTL_FROM_CERTIFICATES and CTL_FROM_NODE. */
struct gtm_json *ctl_certificates(const struct ctl_doctor_facts *facts);

/* Appends text as one word of a shell command, in quotes if it needs them. */
void ctl_doctor_quote(struct gtm_buf *out, const char *text);

#endif
