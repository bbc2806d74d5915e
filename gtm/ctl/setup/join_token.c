/* SPDX-License-Identifier: Apache-2.0
 *
 * Exchanges a join token for the host's join file. See setup.h and token_int.h.
 *
 * The host knows no CA yet, so it first fetches the preview from a node that it does not verify.
 * The preview is the join file without its keys, and only the token's maker can have sealed it.
 * With it the host checks itself, and verifies the node to which it then sends the proof.
 */
#include "gtm/base/clock.h"
#include "gtm/ctl/setup/apply.h"
#include "gtm/ctl/setup/etcd_int.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/ctl/setup/token_int.h"

#include <poll.h>
#include <string.h>

#define ROUTE   "/api/v1/login/invitations"
#define NEWS_MS 4000 /* that a node may take to learn of a new token */
#define INVITE  "gtmctl node invite REGION=ADDRESS"
#define SPENT                                                                                      \
    "Make a new token with: " INVITE ". If the token was used, and not by this host, treat it as " \
    "stolen: see docs/reference/renewal.md."

/* What this host has got for the token in an earlier run, or NULL. */
static const char *find_saved(struct setup_plan *plan, const struct setup_token *token)
{
    const char *const paths[] = {SETUP_HOST_FILE, SETUP_TOKEN_FILE};

    for (size_t i = 0; i < 2; i++) {
        const char *text = setup__read(plan, paths[i]);
        if (text != NULL && strstr(text, token->id) != NULL)
            return text;
    }
    return NULL;
}

bool setup_token_is_saved(const char *token)
{
    struct setup_plan aside = {0};
    struct setup_token parsed;
    bool saved = setup__parse_token(&aside, token, &parsed) && find_saved(&aside, &parsed) != NULL;

    setup_plan_fini(&aside);
    return saved;
}

/* Frees the answer's JSON. */
static const char *open_answer(struct setup_plan *plan, const struct setup_token *token,
                               struct setup_answer *answer, const char *member)
{
    const char *sealed = gtm_json_str(gtm_json_get(answer->json, "item"), member, "");
    const char *text = setup__unseal(plan, token, member, sealed);

    if (text == NULL && answer->error == NULL)
        answer->error = "its answer does not belong to the token";
    gtm_json_free(answer->json);
    answer->json = NULL;
    return text;
}

/* NULL after a refusal. *ret_node is the node that has it. */
static const char *fetch_preview(struct setup_plan *plan, const struct setup_token *token,
                                 struct setup_peer *ret_node)
{
    uint64_t end_ms = gtm_mono_ms(gtm_clock_system()) + NEWS_MS;
    const char *error = "", *where = "";
    bool reached = false;

    do {
        for (size_t i = 0; i < token->nodes_count; i++) {
            const char *url = setup_url(plan, token->nodes[i], SETUP_API_PORT);
            struct setup_answer answer = setup__etcd_ask(
                plan, NULL, setup_text(plan, "%s" ROUTE "/%s", url, token->id), NULL);
            const char *text = open_answer(plan, token, &answer, "preview");
            *ret_node = (struct setup_peer){.url = url, .ahead_s = answer.ahead_s};
            if (text == NULL && answer.status == 409)
                setup_refuse(plan, SPENT, "%s", answer.error);
            if (text != NULL || answer.status == 409)
                return text;
            if (!answer.silent || !reached) {
                error = answer.error;
                where = url;
            }
            reached |= !answer.silent;
        }
    } while (reached && gtm_mono_ms(gtm_clock_system()) < end_ms && poll(NULL, 0, 500) == 0);
    if (reached)
        setup_refuse(plan, "It is mistyped, or more than a day old. Make a new one with: " INVITE,
                     "no node knows this join token (%s: %s)", where, error);
    else
        setup_refuse(plan,
                     "Open port 8443 of the nodes to this host. If they are down, make a join file "
                     "with: " INVITE " --offline",
                     "no node of the join token answers (%s: %s)", where, error);
    return NULL;
}

/* Any node will do, and the one that had the preview may have lost etcd. */
static const char *redeem(struct setup_plan *plan, const struct setup_token *token,
                          const struct setup_peer *node, const char *ca)
{
    const char *body = setup_text(plan, "{\"proof\": \"%s\"}", token->proof), *text = NULL,
               *url = "";
    struct setup_answer answer = {0};

    for (size_t i = 0; i <= token->nodes_count && text == NULL && answer.status != 409; i++) {
        const char *next =
            i == 0 ? node->url : setup_url(plan, token->nodes[i - 1], SETUP_API_PORT);
        if (i > 0 && strcmp(next, node->url) == 0)
            continue;
        url = next;
        answer = setup__etcd_ask(plan, &(struct setup_tls){.ca = ca},
                                 setup_text(plan, "%s" ROUTE, url), body);
        text = open_answer(plan, token, &answer, "content");
    }
    if (text == NULL) {
        setup_refuse(
            plan,
            answer.status == 409
                ? SPENT
                : "Repeat this command. If it then says that the token was used, make a new one.",
            "%s has not handed out the join file: %s", url, answer.error);
        return NULL;
    }
    /* The join is worth trying even if this fails. */
    const struct setup_step save = {
        .action = SETUP_REPLACE, .path = SETUP_TOKEN_FILE, .text = text, .mode = 0600};
    const char *why = setup_apply(plan, &save, 0);
    if (why != NULL)
        gtm_buf_addf(&plan->notes, "The join file could not be saved as %s: %s\n", save.path, why);
    return text;
}

const char *setup_use_token(struct setup_plan *plan, const struct setup_join_args *args,
                            bool dry_run)
{
    struct setup_join_file preview = {0};
    struct setup_token token;
    struct setup_peer node = {0};

    if (!setup__parse_token(plan, args->text, &token) || !setup__lock_host(plan))
        return NULL;
    const char *text = find_saved(plan, &token);
    if (text != NULL || setup_refused(plan))
        return text;
    const char *shown = fetch_preview(plan, &token, &node);
    if (shown != NULL && setup_parse_join_file(plan, "the token's preview", shown, &preview)) {
        setup__check_offset(plan, &node);
        setup__check_preview(plan, args, &preview);
        if (!setup_refused(plan) && !dry_run)
            text = redeem(plan, &token, &node, gtm_json_str(preview.files, SETUP_CA, ""));
        else if (!setup_refused(plan))
            gtm_buf_addf(
                &plan->notes,
                "The token is valid, and this host can join the cluster %s as %s. The token "
                "has not been used, so etcd was not asked, and the steps are not known.\n",
                preview.cluster.name, preview.host->name);
    }
    setup_join_file_fini(&preview);
    return text;
}
