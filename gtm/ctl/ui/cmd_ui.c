/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl ui: the page through a loopback port (ui_int.h), or a link to a node's own.
 */
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/ctl/ui/ui_int.h"

#include <errno.h>
#include <event2/event.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* It stands in the caller's own terminal and is good only on this host, and people take their time.
 * A session ends with the program. */
#define LINK_MS       (UINT64_C(3600) * 1000)
#define SESSION_MS    (LINK_MS * 24 * 3650)
#define BACKGROUND_MS 1000

/* On standard output the link alone, at once: a script waits for that line. */
static int print_link(const struct ctl *ctl, const char *url, const char *ends)
{
    struct gtm_buf out = {0};
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_str(root, "url", url);
    gtm_json_add_str(root, "ends", ends);
    char *line = gtm_json_print(root, false);
    if (ctl->output == CTL_YAML)
        ctl_yaml(&out, root, 0);
    else
        ctl_addf(&out, "%s\n", ctl->output == CTL_JSON && line != NULL ? line : url);
    gtm_free(line);
    gtm_json_free(root);
    int rc = ctl_put(&out);
    return fflush(stdout) == 0 ? rc : CTL_FAILED;
}

/* --- a node's own port --- */

static int make_link(struct ctl *ctl)
{
    /* The link names the node, so that must be chosen first. */
    int rc = ctl->reach != NULL ? ctl_get(ctl, ctl_path(CTL_UI_SESSION_PATH), NULL) : CTL_OK;
    if (rc != CTL_OK)
        return rc;
    struct gtm_json *body = gtm_json_object(), *root = NULL;
    gtm_json_add_str(body, "address", ctl->server); /* that one is known to lead there from here */
    rc = ctl_post(ctl, ctl_path(CTL_UI_SESSION_PATH "/links"), body, &root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    if (rc == CTL_OK)
        rc = print_link(ctl, gtm_json_str(item, "url", ""), gtm_json_str(item, "ends", NULL));
    if (rc == CTL_OK && !ctl_machine(ctl))
        ctl_hint("The link works once, within a minute. The session then lasts up to 10 hours, as "
                 "%s, role %s.",
                 gtm_json_str(item, "name", "?"), gtm_json_str(item, "role", "?"));
    if (rc == CTL_OK && !gtm_json_bool(item, "address_certified", true))
        ctl_hint(
            "The node's certificate does not name the host of %s, so a browser will warn. Issue "
            "the certificate with that address (gtm-make-certs(8)), or leave out --link.",
            gtm_json_str(item, "address", "?"));
    gtm_json_free(root);
    return rc;
}

static int end_sessions(struct ctl *ctl, struct gtm_json **ret_root)
{
    const char *name = strcmp(ctl->whose, "all") != 0 ? ctl->whose : NULL;
    char *path = ctl_query(ctl_path("/api/v1/sessions"), "name", name);
    return ctl_request(ctl, "DELETE", path, NULL, ret_root);
}

static void print_ended(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    (void)ctl;
    ctl_addf(out, "links and sessions ended on this node: %lld\n",
             (long long)gtm_json_i64(item, "ended", 0));
}

/* --- a loopback port --- */

struct run {
    struct ctl_ui ui;
    struct event *keys; /* NULL: standard input is no terminal */
    struct gtm_timer *keys_again;
};

static int give_link(struct ctl_ui *ui)
{
    struct gtm_error err = {0};
    char token[GTM_PASS_SECRET_BYTES], url[GTM_PASS_SECRET_BYTES + 32], ends[GTM_TIME_TEXT_BYTES];
    const struct gtm_pass *link =
        gtm_passes_link(&ui->passes, &(struct gtm_pass_holder){.name = "caller"}, token, &err);
    if (link == NULL)
        return ctl_fail(CTL_FAILED, "cannot make a link: %s", err.text);
    snprintf(url, sizeof(url), "http://127.0.0.1:%u/#link=%s", ui->server.port, token);
    return print_link(ui->ctl, url, gtm_time_format(link->ends_ms, ends));
}

static void on_signal(void *arg, int signum)
{
    struct ctl_ui *ui = arg;
    if (signum == SIGUSR1)
        give_link(ui);
    else
        gtm_loop_stop(ui->loop);
}

static void on_keys(evutil_socket_t fd, short what, void *arg)
{
    (void)what;
    struct run *run = arg;
    char line[256];
    ssize_t got = read(fd, line, sizeof(line));
    if (got > 0 && line[got - 1] == '\n')
        give_link(&run->ui);
    if (got > 0)
        event_add(run->keys, NULL);
    else /* in the background, where the terminal is not ours for now; or at its end */
        gtm_timer_start(run->keys_again, BACKGROUND_MS);
}

static void on_keys_again(void *arg)
{
    const struct run *run = arg;
    event_add(run->keys, NULL);
}

static bool set_up(struct run *run)
{
    struct ctl_ui *ui = &run->ui;
    signal(SIGPIPE, SIG_IGN);
    signal(SIGTTIN, SIG_IGN); /* a job in the background would be stopped for reading */
    if (ui->loop == NULL || !ctl_calls_init(ui) || !ctl_nodes_init(ui) ||
        gtm_loop_signal(ui->loop, SIGINT, on_signal, ui) != GTM_OK ||
        gtm_loop_signal(ui->loop, SIGTERM, on_signal, ui) != GTM_OK ||
        gtm_loop_signal(ui->loop, SIGUSR1, on_signal, ui) != GTM_OK)
        return false;
    if (!isatty(STDIN_FILENO))
        return true;
    run->keys = event_new(gtm_loop_base(ui->loop), STDIN_FILENO, EV_READ, on_keys, run);
    run->keys_again = gtm_timer_new(ui->loop, on_keys_again, run);
    return run->keys != NULL && run->keys_again != NULL && event_add(run->keys, NULL) == 0;
}

static void tear_down(struct run *run)
{
    if (run->keys != NULL)
        event_free(run->keys);
    gtm_timer_free(run->keys_again);
    ctl_door_close(&run->ui);
    ctl_nodes_fini(&run->ui);
    ctl_calls_fini(&run->ui);
    gtm_loop_free(run->ui.loop);
    gtm_json_free(run->ui.session);
}

static void say_how(const struct run *run)
{
    const struct gtm_json *item = gtm_json_get(run->ui.session, "item");
    ctl_hint("Open the link in a browser on this host. It works once, within an hour. You are %s, "
             "role %s%s.",
             gtm_json_str(item, "name", "?"), gtm_json_str(item, "role", "?"),
             gtm_json_bool(item, "actions", false) ? "" : "; the web UI is read-only");
    if (run->keys != NULL)
        ctl_hint("Press Enter for another link, or Ctrl-C to stop.");
    else
        ctl_hint("kill -USR1 %d gives another link.", (int)getpid());
}

/* gtmd is asked first, so that what is wrong is said here and not in a browser. */
static int serve(struct ctl *ctl)
{
    struct run run = {
        .ui = {
            .ctl = ctl,
            .passes = {.clock = gtm_clock_system(), .link_ms = LINK_MS, .session_ms = SESSION_MS}}};
    int rc = ctl_get(ctl, ctl_path(CTL_UI_SESSION_PATH), &run.ui.session);
    if (rc != CTL_OK)
        return rc;
    run.ui.loop = gtm_loop_new();
    if (!set_up(&run))
        rc = ctl_out_of_memory();
    if (rc == CTL_OK)
        rc = ctl_door_open(&run.ui);
    if (rc == CTL_OK)
        rc = give_link(&run.ui);
    if (rc == CTL_OK && !ctl_machine(ctl))
        say_how(&run);
    if (rc == CTL_OK && gtm_loop_run(run.ui.loop) != GTM_OK)
        rc = ctl_fail(CTL_FAILED, "the loop has failed: %s", strerror(errno));
    tear_down(&run);
    return rc;
}

int ctl_ui(struct ctl *ctl)
{
    static const struct ctl_action end = {.fetch = end_sessions, .print = print_ended};
    if (ctl->link + (ctl->whose != NULL) + (ctl->port != 0) > 1)
        return ctl_fail(CTL_USAGE, "--port, --link and --end: give one of them");
    return ctl->link ? make_link(ctl) : ctl->whose != NULL ? ctl_perform(ctl, &end) : serve(ctl);
}
