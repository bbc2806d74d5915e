/* SPDX-License-Identifier: Apache-2.0
 *
 * The ledger of a drill in Redis: the list gtm:ledger, which is there only meanwhile. A row is
 * added only to a list that exists, so one that comes late leaves nothing behind.
 */
#include "replication/driver/redis/redis_int.h"

#include "replication/core/drills/ledger.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PAGE_ROWS 2000u

bool rd_ledger_password(const struct rd *rd, char out[GTM_SHA256_HEX_BYTES])
{
    const char *password = rd->call->password;
    struct repl_trust trust;
    for (int m = 0; m < rd->call->spec->members_count; m++)
        if (repl_trust_read(rd->state, rd->call->spec->members[m].name, &trust) == REPL_TLS_UNKNOWN)
            return false;
    return password &&
           gtm_sha256_hex2(RD_LEDGER, strlen(RD_LEDGER), password, strlen(password), out);
}

/* It is kept, as a pool would keep it. Between two commands a server says only that it has ended
 * the session. */
static bool connect_client(struct rd *rd, const struct repl_ledger_task *task)
{
    const struct repl_member *to = &rd->call->spec->members[task->member];
    const char *at = to->address[0] ? to->address : to->host;
    if (rd->link && rd->peer.port == to->port && strcmp(rd->peer.host, to->host) == 0 &&
        poll(&(struct pollfd){.fd = rd->link->fd, .events = POLLIN}, 1, 0) == 0)
        return true;
    rd_end_tls(rd);
    rd_disconnect(&rd->link);
    if (!rd_read_conf(rd)) /* it says whether the password may be sent without TLS */
        return false;
    if (!rd->call->password)
        return rd_fail(rd, GTM_ESTATE, "the password of replication is not known yet");
    rd->peer = *to;
    rd->link = rd_dial(rd, at, to->port, task->timeout_ms);
    if (!rd->link)
        return rd_fail(rd, GTM_EUNREACHABLE, "%s cannot be reached at %s port %u", to->name, at,
                       to->port);
    if (rd->conf.tls_replication && !rd_start_tls(rd, to->name))
        return false;
    char password[GTM_SHA256_HEX_BYTES];
    if (rd_ledger_password(rd, password))
        rd_queue(rd, "AUTH " RD_LEDGER_USER " %s", password);
    else
        rd_queue(rd, "AUTH " RD_USER " %s", rd->call->password);
    return rd_expect_ok(rd, 1, "the login of a drill");
}

static bool write_row(struct rd *rd, struct repl_ledger_task *task)
{
    char number[24];
    snprintf(number, sizeof(number), "%zu", task->number);
    rd_queue(rd, "RPUSHX " RD_LEDGER " %s/%s", task->ledger_id, number);
    redisReply *length = rd_read_reply(rd);
    task->unanswered = !length;
    bool good = length && !rd_is_error(rd, length, "a row") &&
                (length->integer > 0 || rd_fail(rd, GTM_ESTATE, "it has no " RD_LEDGER));
    freeReplyObject(length);
    return good;
}

static bool is_master(struct rd *rd)
{
    rd_queue(rd, "ROLE");
    redisReply *role = rd_read_reply(rd);
    bool good = !rd_is_error(rd, role, "ROLE") && ((role->elements && role->element[0]->str &&
                                                    strcmp(role->element[0]->str, "master") == 0) ||
                                                   rd_fail(rd, GTM_ESTATE, "it is a replica"));
    freeReplyObject(role);
    return good;
}

static void take_row(const char *row, struct repl_ledger_task *task)
{
    size_t len = strlen(task->ledger_id);
    if (!row || strncmp(row, task->ledger_id, len) != 0 || row[len] != '/')
        return;
    unsigned long long number = strtoull(row + len + 1, NULL, 10);
    if (number < task->number)
        task->present[number] = true;
}

/* In pages: the server does nothing else while it answers. Each has its own time, as far as the
 * list is no longer than the agents of a drill can have made it. */
static bool read_rows(struct rd *rd, struct repl_ledger_task *task)
{
    uint64_t until_ms = gtm_boot_ms() + task->timeout_ms;
    bool good = is_master(rd), more = true;
    for (unsigned first = 0; good && more; first += PAGE_ROWS) {
        if (repl_is_cancelled(rd->call) || gtm_boot_ms() > until_ms)
            return rd_fail(rd, GTM_ETIMEOUT, RD_LEDGER " was not read in time");
        rd_queue(rd, "LRANGE " RD_LEDGER " %u %u", first, first + PAGE_ROWS - 1);
        redisReply *page = rd_read_reply(rd);
        good = !rd_is_error(rd, page, "LRANGE");
        for (size_t i = 0; good && i < page->elements; i++)
            take_row(page->element[i]->str, task);
        if (first / REPL_LEDGER_VANTAGES_MAX < task->number)
            until_ms = gtm_boot_ms() + task->timeout_ms;
        more = good && page->elements == PAGE_ROWS;
        freeReplyObject(page);
    }
    return good;
}

static bool open_or_drop(struct rd *rd, bool opens)
{
    rd_end_tls(rd);
    rd_disconnect(&rd->link);
    rd->peer = (struct repl_member){0};
    if (!rd_read_server(rd))
        return false;
    rd_queue(rd, "UNLINK " RD_LEDGER);
    if (opens)
        rd_queue(rd, "RPUSH " RD_LEDGER " %s", "rows of a drill");
    return rd_expect_ok(rd, 1u + opens, RD_LEDGER);
}

bool rd_ledger(struct rd *rd, struct repl_ledger_task *task)
{
    bool here = task->kind == REPL_LEDGER_OPEN || task->kind == REPL_LEDGER_DROP;
    bool good =
        here ? open_or_drop(rd, task->kind == REPL_LEDGER_OPEN)
             : connect_client(rd, task) &&
                   (task->kind == REPL_LEDGER_WRITE ? write_row(rd, task) : read_rows(rd, task));
    if (here || !good)
        rd_disconnect(&rd->link);
    return good;
}
