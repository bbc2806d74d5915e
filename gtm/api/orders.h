/* SPDX-License-Identifier: Apache-2.0
 *
 * What all routes that take an order share: its body, its plan with the rules, the refusal, the
 * commit and the answer. Control thread.
 */
#ifndef GTM_API_ORDERS_H
#define GTM_API_ORDERS_H

#include "gtm/api/api.h"
#include "gtm/base/sha.h"

/* An operator's command, from its request to its answer: who asks, why, and whether it is a dry
 * run. For an override, fill in key, verb and what is ordered, and give it to gtm_api_order_go,
 * which answers. Other commands put it at the start of a struct of their own. */
struct gtm_api_order {
    struct gtm_api_req *req;
    struct gtm_json *body; /* owned */
    struct gtm_json *item; /* the answer, while a commit is under way; owned */
    unsigned conflicts;    /* that its commits have met */
    struct gtm_order_change order;
    int64_t arrived_ms; /* Unix time */
    bool dry_run;
    bool emergency; /* it leaves no name without an answer; in a cluster it needs no store */
    char pool[GTM_NAME_MAX + 1], endpoint[GTM_NAME_MAX + 1]; /* "" = none */
    bool on_operation; /* the answer is an OperationChange, which the handler has put in item */
    /* consent.c's, of an override that takes two people. */
    char asked[GTM_SHA256_HEX_BYTES]; /* what the body asks for; "" = one person will do */
    bool demanded; /* the command takes two people by itself, and not for a rule */
    char consent_key[sizeof(GTM_CONSENT_PREFIX) + GTM_SHA256_HEX_BYTES];
    struct gtm_store_change consent;
};

/* Reads dryRun, If-Match and of the body owner, reason, until and override_rules; `allowed` names
 * the members it may have. NULL: wrong, and answered. */
struct gtm_api_order *gtm_api_order_new(struct gtm_api_req *req, const char *allowed);
/* The same, but returns a zeroed struct of that size whose first member is the order. The functions
 * that take the order free all of it. */
void *gtm_api_order_embedded(struct gtm_api_req *req, const char *allowed, size_t bytes);
/* Takes it, after the request has been answered. NULL is fine. */
void gtm_api_order_drop(struct gtm_api_order *order);
/* These take it and answer: with its item, or as gtm_api_problem does. */
void gtm_api_order_reply(struct gtm_api_order *order, int status, const char *kind);
void gtm_api_order_refuse(struct gtm_api_order *order, int status, const char *code,
                          const char *fmt, ...) GTM_PRINTF(4, 5);
/* Replaces its item by `item`, which is taken, and returns that. */
struct gtm_json *gtm_api_order_set_item(struct gtm_api_order *order, struct gtm_json *item);
/* Makes its item the OperationChange of a command such as "abort", whose effect is `cost`. */
void gtm_api_order_describe(struct gtm_api_order *order, const struct gtm_operation *op,
                            const char *verb, const char *cost);
/* Returns whether the commit has met a conflict, and may be planned again. Controllers write all
 * the time, so a few conflicts are normal. */
bool gtm_api_order_retries(struct gtm_api_order *order, const struct gtm_store_result *result);
/* Takes it, and answers how the commit of a command on an operation went. */
void gtm_api_order_committed(struct gtm_api_order *order, const struct gtm_store_result *result,
                             int status, const char *kind);
/* Takes it and answers: the plan (dry run), the refusal, or how the commit went. */
void gtm_api_order_go(struct gtm_api_order *order);

/* False: the body's member is of another type than that (a flag or a text), and 400 was answered.
 */
bool gtm_api_has_type(struct gtm_api_req *req, const struct gtm_json *body, const char *key,
                      enum gtm_json_type wanted);
/* Answers for a word on an operation whose commit has failed. */
void gtm_api_store_refused(struct gtm_api_req *req, const struct gtm_store_result *result);

/* --- an override that takes two people (consent.c) --- */

/* Part of gtm_api_order_new. False: that was answered. */
bool gtm_api_consent_read(struct gtm_api_order *order, const char *allowed);
/* The same for a command that always takes two people. */
bool gtm_api_consent_demand(struct gtm_api_order *order, const char *allowed);
/* To be asked when nothing else stands before the commit of `verb` on `subject`. False: it lacks a
 * second person, and the request is or will be answered; the order is still the caller's. True: the
 * reason names both, and *ret_guard, unless NULL, must be part of the commit. */
bool gtm_api_consent(struct gtm_api_order *order, const char *verb, const char *subject,
                     const struct gtm_store_change **ret_guard);

/* The whole request for an admin state: noun "endpoint", "pool", "region" or "node". endpoint NULL:
 * name is the object itself, else its pool. */
void gtm_api_order_admin(struct gtm_api_req *req, const char *noun, const char *name,
                         const char *endpoint);
/* The same for an emergency order. */
void gtm_api_order_emergency(struct gtm_api_req *req, const char *region);

/* Adds the plan's "effects" and "effects_more". */
void gtm_api_order_effects(struct gtm_json *item, const struct gtm_order_plan *plan);

#endif
