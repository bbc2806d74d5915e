/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl cert make and cert rotate: certificates in a folder, and the replacement of a cluster's
 * CA.
 */
#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/cluster/cmd_host.h"
#include "gtm/ctl/cluster/cmd_setup.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/setup/apply.h"
#include "gtm/ctl/setup/make.h"
#include "gtm/ctl/setup/rotate.h"
#include "gtm/ctl/show.h"
#include "gtm/ctl/where.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define STEP_MS 120000u
#define POLL_MS 250
#define DAYS    365

int ctl_cert_make(struct ctl *ctl)
{
    const struct setup_make_args args = {.words = ctl->argv,
                                         .count = (size_t)ctl->argc,
                                         .folder = ctl->dir != NULL ? ctl->dir : ".",
                                         .days = ctl->setup.days != 0 ? ctl->setup.days : DAYS,
                                         .force = ctl->force};
    struct setup_plan plan = {0};
    bool understood = setup_make(&plan, &args);
    const char *why = NULL;

    for (size_t i = 0; why == NULL && !setup_refused(&plan) && i < plan.count; i++)
        if ((why = setup_apply(&plan, &plan.steps[i], STEP_MS)) != NULL)
            ctl_error("cannot %s: %s", setup_describe(&plan, &plan.steps[i]), why);
    int rc = setup_refused(&plan) ? ctl_setup_refusals(&plan, understood ? CTL_FAILED : CTL_USAGE)
             : why != NULL        ? CTL_FAILED
                                  : CTL_OK;
    if (rc == CTL_OK) {
        fputs(setup_take(&plan, &plan.closing), stdout);
        fflush(stdout);
        fputs(setup_take(&plan, &plan.notes), stderr);
    }
    setup_plan_fini(&plan);
    return rc;
}

/* ---- cert rotate on a host ---- */

static uint64_t step_ms(const struct ctl *ctl)
{
    return ctl->timeout_given ? ctl->timeout_ms : STEP_MS;
}

static int await_goal(struct ctl *ctl, struct setup_plan *plan, enum setup_phase phase,
                      const struct setup_rotate_goal *goal)
{
    uint64_t end_ms = gtm_mono_ms(gtm_clock_system()) + step_ms(ctl);

    for (;; (void)poll(NULL, 0, POLL_MS)) {
        struct gtm_json *list = NULL;
        if (phase == SETUP_REENCRYPT &&
            ctl_get(ctl, ctl_path("/api/v1/certificates"), &list) != CTL_OK)
            return CTL_FAILED;
        const char *why = list != NULL ? setup_rotate_try_secrets(plan, goal, list)
                                       : setup_rotate_try_api(plan, goal);
        gtm_json_free(list);
        if (why == NULL)
            return CTL_OK;
        if (gtm_mono_ms(gtm_clock_system()) >= end_ms) {
            ctl_error("%s", why);
            ctl_hint("This may say why: gtmctl problems");
            return CTL_FAILED;
        }
    }
}

/* The caller names a node file only if the host has a node. */
static int print_report(struct ctl *ctl, struct gtm_json *report)
{
    struct gtm_json *list = NULL;
    int rc = ctl->config != NULL ? ctl_get(ctl, ctl_path("/api/v1/certificates"), &list) : CTL_OK;

    if (list != NULL)
        gtm_json_add(report, "certificates", list);
    char *text = rc == CTL_OK ? gtm_json_print(report, false) : NULL;
    if (rc == CTL_OK && (text == NULL || puts(text) < 0))
        rc = CTL_FAILED;
    gtm_free(text);
    return rc;
}

static int rotate_this_host(struct ctl *ctl)
{
    enum setup_phase phase = SETUP_CHECK;
    struct setup_rotate_goal goal = {0};
    struct setup_plan plan = {0};
    size_t len = 0;

    while (phase < SETUP_PHASES && strcmp(ctl->setup.phase, setup_phase_words[phase]) != 0)
        phase++;
    if (phase == SETUP_PHASES || isatty(STDIN_FILENO))
        return ctl_fail(CTL_USAGE,
                        "--phase is for the command itself, which uses it over ssh: leave it out");
    char *input = ctl_read_stdin(&len);
    if (input == NULL)
        return CTL_FAILED;
    struct gtm_json *report = gtm_json_object();
    signal(SIGPIPE, SIG_IGN); /* servers hang up on the handshakes that ask what they trust */
    setup_rotate_host(&plan, phase, input, ctl->force, report, &goal);
    int rc = setup_refused(&plan)   ? ctl_setup_refusals(&plan, CTL_BLOCKED)
             : phase == SETUP_CHECK ? print_report(ctl, report)
                                    : ctl_setup_carry_out(ctl, &plan, phase == SETUP_REENCRYPT);
    if (rc == CTL_OK && phase != SETUP_CHECK && !ctl->dry_run)
        rc = await_goal(ctl, &plan, phase, &goal);
    if (rc == CTL_OK && phase == SETUP_RETIRE && !ctl->dry_run && ctl->config != NULL)
        rc = ctl_audit_trust(ctl, "cert rotate", goal.old_cas, goal.new_ca);
    if (rc == CTL_OK && phase == SETUP_RETIRE && !ctl->dry_run && ctl->config != NULL)
        rc = ctl_reset_people(ctl);
    if (rc == CTL_OK && phase == SETUP_RETIRE && !ctl->dry_run)
        setup_rotate_forget();
    gtm_json_free(report);
    setup_plan_fini(&plan);
    gtm_free(input);
    return rc;
}

/* ---- cert rotate on the administrator's machine ---- */

static bool visit_hosts(struct setup_plan *plan, struct setup_rotation *rotation,
                        enum setup_phase phase)
{
    static const char *const doing[SETUP_PHASES] = {
        "Checking", "Step 1 of 4: adding the new CA and key on",
        "Step 2 of 4: replacing the certificates of",
        "Step 3 of 4: waiting until the stored secrets have the new key, on",
        "Step 4 of 4: removing the old CA and key from"};
    const struct setup_cluster *cluster = &rotation->folder.cluster;

    for (const struct setup_host *host = cluster->hosts; host < cluster->hosts + cluster->count;
         host++) {
        if (phase == SETUP_REENCRYPT && host->role == SETUP_AGENT_ONLY)
            continue;
        ctl_setup_show(
            setup_text(plan, "%s the host %s (%s).", doing[phase], host->name, host->address));
        if (!setup_rotate_visit(plan, rotation, host, phase))
            return false;
        if (phase == SETUP_REENCRYPT)
            break;
    }
    return true;
}

static int change_all(const struct ctl *ctl, struct setup_rotation *rotation)
{
    struct setup_plan visits = {0}, aside = {0}, last = {0};
    int rc = CTL_OK;

    for (enum setup_phase phase = SETUP_ACCEPT; rc == CTL_OK && phase < SETUP_PHASES; phase++)
        rc = visit_hosts(&visits, rotation, phase) ? CTL_OK : CTL_FAILED;
    if (visits.refusals_count > 0) {
        ctl_error("%s", visits.refusals[0].text);
        ctl_hint("%s", visits.refusals[0].hint);
    }
    if (rc == CTL_OK) {
        setup_rotate_put_aside(&aside, rotation);
        rc = ctl_setup_carry_out(ctl, &aside, true);
    }
    if (rc == CTL_OK) {
        setup_rotate_finish(&last, rotation);
        rc = ctl_setup_carry_out(ctl, &last, true);
    }
    if (rc != CTL_OK)
        ctl_error(
            "the rotation is not finished, and the old keys may still work. The cluster keeps "
            "running; keep %s/" SETUP_STAGED " until the command has succeeded",
            rotation->folder.path);
    setup_plan_fini(&visits);
    setup_plan_fini(&aside);
    setup_plan_fini(&last);
    return rc == CTL_OK ? rc : CTL_FAILED;
}

int ctl_cert_rotate(struct ctl *ctl)
{
    if (ctl->setup.phase != NULL)
        return rotate_this_host(ctl);
    char *contexts = ctl_contexts_path();
    struct setup_plan plan = {.failed = contexts == NULL};
    struct setup_rotation rotation = {
        .args = {.folder = ctl->dir,
                 .from = ctl->from,
                 .hosts = ctl->setup.hosts.items,
                 .hosts_count = ctl->setup.hosts.count,
                 .ssh = ctl->setup.ssh != NULL ? ctl->setup.ssh : "ssh",
                 .contexts = contexts,
                 .timeout_ms = step_ms(ctl),
                 .force = ctl->force}};

    if (contexts != NULL && setup_rotate_begin(&plan, &rotation) &&
        visit_hosts(&plan, &rotation, SETUP_CHECK))
        setup_rotate_stage(&plan, &rotation);
    int rc = ctl_setup_carry_out(ctl, &plan, false);
    if (rc == CTL_OK && !ctl->dry_run)
        rc = change_all(ctl, &rotation);
    setup_rotation_fini(&rotation);
    setup_plan_fini(&plan);
    gtm_free(contexts);
    return rc;
}
