/* SPDX-License-Identifier: Apache-2.0
 *
 * Which node `gtmctl ui` asks. The page is needed most when a region is lost, and that may be the
 * region of its node. So the node is asked every few seconds who else there is; when it does not
 * answer, the first of those that does takes its place. A node of the list must show a certificate
 * of the same CA with the name that the cluster gave. No request of the page is ever repeated. See
 * ui_int.h.
 */
#include "gtm/base/loop.h"
#include "gtm/ctl/reach.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/ui/ui_int.h"

#include <stdio.h>
#include <string.h>

#define EVERY_MS  3000
#define DOUBT_MS  100
#define ANSWER_MS 3000L

static bool is_same(const struct ctl_node *a, const struct ctl_node *b)
{
    return strcmp(a->server, b->server) == 0;
}

static void ask(struct ctl_ui *ui, const struct ctl_node *node)
{
    struct ctl_call *call = &ui->others.call;
    if (ctl_call_prepare(call, ui, node, CTL_ELSEWHERE_PATH)) {
        curl_easy_setopt(call->curl, CURLOPT_TIMEOUT_MS, ANSWER_MS);
        if (ctl_call_start(call))
            return;
    }
    ctl_call_end(call);
    gtm_timer_start(ui->others.timer, EVERY_MS);
}

static void on_answer(struct ctl_call *call, CURLcode rc)
{
    struct ctl_ui *ui = call->ui;
    struct ctl_node asked = call->node;
    struct gtm_json *root = ctl_call_json(call, rc);
    bool own = is_same(&asked, &ui->node);
    /* A node that answers may still be unable to check a login's token. */
    bool found = own && ui->ctl->login == NULL ? rc == CURLE_OK : root != NULL;
    ctl_call_end(call);
    if (found && !own) {
        ctl_error("gtmd at %s does not answer; continuing through %s", ui->node.server,
                  asked.server);
        ui->node = asked;
        ctl_relay_end_streams(ui);
    }
    ctl_elsewhere_learn(&ui->others.nodes, root, &asked);
    gtm_json_free(root);
    while (!found && ui->others.next < ui->others.nodes.count) {
        const struct ctl_node *next = &ui->others.nodes.list[ui->others.next++];
        if (!is_same(next, &ui->node)) {
            ask(ui, next);
            return;
        }
    }
    gtm_timer_start(ui->others.timer, EVERY_MS);
}

static void on_time(void *arg)
{
    struct ctl_ui *ui = arg;
    ui->others.next = 0;
    ask(ui, &ui->node);
}

bool ctl_nodes_init(struct ctl_ui *ui)
{
    const struct ctl *ctl = ui->ctl;
    snprintf(ui->node.server, sizeof(ui->node.server), "%s", ctl->server ? ctl->server : "");
    snprintf(ui->node.name, sizeof(ui->node.name), "%s", ctl->node ? ctl->node : "");
    if (ctl->reach == NULL)
        return true;
    ui->others.nodes = ctl->reach->nodes;
    ui->others.call.done = on_answer;
    ui->others.timer = gtm_timer_new(ui->loop, on_time, ui);
    if (ui->others.timer != NULL)
        gtm_timer_start(ui->others.timer, 0);
    return ui->others.timer != NULL;
}

void ctl_nodes_fini(struct ctl_ui *ui)
{
    ctl_call_end(&ui->others.call);
    gtm_timer_free(ui->others.timer);
}

void ctl_nodes_doubt(struct ctl_ui *ui)
{
    if (ui->others.timer != NULL && ui->others.call.curl == NULL)
        gtm_timer_soon(ui->others.timer, DOUBT_MS);
}
