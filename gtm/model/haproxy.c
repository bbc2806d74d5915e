/* SPDX-License-Identifier: Apache-2.0
 *
 * See haproxy.h. gtm/base/csv.h is not used, since it limits the number of columns, and HAProxy
 * adds columns with every version. Those that are read here never move.
 */
#include "gtm/model/haproxy.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define HEADING    "# pxname,svname,qcur,qmax,scur,smax,slim,stot,"
#define DIGITS_MAX 20

/* HAProxy's names, in its order. Those from STOT to SRV_ABRT only ever rise. */
enum {
    SCUR,
    STOT,
    ECON,
    ERESP,
    WRETR,
    WREDIS,
    HRSP_1XX,
    HRSP_2XX,
    HRSP_3XX,
    HRSP_4XX,
    HRSP_5XX,
    HRSP_OTHER,
    CLI_ABRT,
    SRV_ABRT,
    QTIME,
    CTIME,
    RTIME
};
static const int positions[GTM_HAPROXY_COLUMNS] = {4,  7,  13, 14, 15, 16, 39, 40, 41,
                                                   42, 43, 44, 49, 50, 58, 59, 60};

/* Returns NULL if there is no such row. */
static const char *find_row(const char *text, const char *name)
{
    size_t backend_len = strcspn(name, "/");
    const char *server = name[backend_len] ? name + backend_len + 1 : "BACKEND";
    size_t server_len = strlen(server);
    for (const char *row = strchr(text, '\n'); row; row = strchr(row, '\n')) {
        row++;
        if (strncmp(row, name, backend_len) == 0 && row[backend_len] == ',' &&
            strncmp(row + backend_len + 1, server, server_len) == 0 &&
            row[backend_len + 1 + server_len] == ',')
            return row;
    }
    return NULL;
}

/* The result of a health check is quoted if it has a comma. Stops at the end of the row. */
static const char *next_field(const char *at)
{
    for (bool quoted = false; *at && *at != '\n'; at++) {
        quoted ^= *at == '"';
        if (*at == ',' && !quoted)
            return at + 1;
    }
    return at;
}

/* A comma must follow a number, so that a row that was cut off gives no smaller one. */
static void read_row(const char *at, struct gtm_haproxy_row *ret)
{
    for (int c = 0, position = 0; c < GTM_HAPROXY_COLUMNS; c++) {
        for (; position < positions[c]; position++)
            at = next_field(at);
        size_t digits = strspn(at, "0123456789");
        ret->column[c] =
            digits > 0 && digits <= DIGITS_MAX && at[digits] == ',' ? strtod(at, NULL) : -1;
    }
}

int gtm_haproxy_read(const char *text, const struct gtm_json *names,
                     struct gtm_haproxy_counters *ret, struct gtm_error *err)
{
    *ret = (struct gtm_haproxy_counters){0};
    if (strncmp(text, HEADING, strlen(HEADING)) != 0)
        return gtm_error_set(err, GTM_EPARSE,
                             "this is not HAProxy's statistics page: use the path of 'stats uri'");
    EACH_ITEM(item, names) {
        const char *name = gtm_json_as_str(item), *row = name ? find_row(text, name) : NULL;
        if (!row)
            return gtm_error_set(err, GTM_ENOTFOUND, "HAProxy has no '%s': correct 'backends'",
                                 name ? name : "");
        if (ret->count == GTM_HAPROXY_ROWS_MAX)
            return gtm_error_set(err, GTM_ELIMIT, "'backends' has too many names: remove some");
        struct gtm_haproxy_row *to = &ret->rows[ret->count++];
        read_row(row, to);
        if (to->column[SCUR] < 0 || to->column[STOT] < 0)
            return gtm_error_set(err, GTM_EPARSE, "HAProxy's row for '%s' has no counters", name);
        to->server = strncmp(next_field(row), "BACKEND,", 8) != 0;
        ret->current += to->column[SCUR];
        ret->total += to->column[STOT];
    }
    return GTM_OK;
}

/* HAProxy's counters overlap, so their sum would count one request up to three times. */
static double failed_requests(const double grown[GTM_HAPROXY_COLUMNS], double ended)
{
    /* A backend counts the 502, 503 or 504 that HAProxy itself sends as a response, and a server
     * does not. eresp alone will not do, because it counts a reset twice. */
    double unanswered = ended;
    for (int c = HRSP_1XX; c <= HRSP_OTHER; c++)
        unanswered -= grown[c];
    unanswered = fmin(fmax(unanswered, 0), grown[ECON] + grown[ERESP]);
    /* srv_abrt without eresp is a timeout after the headers, which is how idle streams end. */
    double cut_off = fmin(grown[ERESP], grown[SRV_ABRT]);
    /* An abort after a good response is a cancelled download or a closed stream. */
    double good = grown[HRSP_1XX] + grown[HRSP_2XX] + grown[HRSP_3XX];
    double gave_up = fmin(grown[CLI_ABRT], ended - good);
    /* A request whose client gave up may have ended in a 504 too. */
    return fmax(grown[HRSP_5XX] + grown[HRSP_OTHER] + unanswered + cut_off, gave_up);
}

static void add_results(const struct gtm_haproxy_row *row, const double grown[GTM_HAPROXY_COLUMNS],
                        struct gtm_haproxy_results *to)
{
    double ended = grown[STOT] - grown[SCUR], broken = grown[ECON] + grown[ERESP];
    if (row->server) /* it counts each attempt to connect as a session */
        ended -= grown[WRETR] + grown[WREDIS];
    if (ended <= 0)
        return;
    /* In mode tcp, aborts include idle timeouts and satisfied clients that close with a reset. */
    bool http = row->column[HRSP_5XX] >= 0;
    double timed = fmax(ended - broken, 0);
    to->ended += ended;
    to->failed += fmin(http ? failed_requests(grown, ended) : broken, ended);
    to->timed += timed;
    for (int c = QTIME; c <= RTIME; c++)
        to->time_ms += timed * fmax(row->column[c], 0);
}

bool gtm_haproxy_compare(const struct gtm_haproxy_counters *before,
                         const struct gtm_haproxy_counters *now, struct gtm_haproxy_results *ret)
{
    *ret = (struct gtm_haproxy_results){0};
    for (size_t i = 0; i < now->count; i++) {
        const double *was = before->rows[i].column, *is = now->rows[i].column;
        double grown[GTM_HAPROXY_COLUMNS];
        for (int c = 0; c < GTM_HAPROXY_COLUMNS; c++) {
            grown[c] = was[c] < 0 || is[c] < 0 ? 0 : is[c] - was[c];
            if (grown[c] < 0 && c >= STOT && c <= SRV_ABRT)
                return false;
        }
        if (was[RTIME] >= 0 && is[RTIME] >= 0) /* a row that was cut off would show no errors */
            add_results(&now->rows[i], grown, ret);
    }
    return true;
}
