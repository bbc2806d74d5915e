/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of monitors. Which of its keys fit which kind is in intent_check_monitor.c. See
 * gtm/model/schema/schema.h for what a table drives.
 */
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/login_fields.h"

#define SECOND 1000.0
#define MINUTE (60 * SECOND)
#define HOUR   (60 * MINUTE)

const char *const gtm_monitor_kind_words[GTM_MONITOR_KIND_COUNT] = {
    "http",       "https", "tcp",  "tls",  "dns",        "icmp",  "grpc",
    "postgresql", "redis", "exec", "push", "prometheus", "mysql",
};
const char *const gtm_load_words[GTM_LOAD_COUNT] = {
    "load", "connections", "latency_ms", "requests_per_s", "errors",
};
const char *const gtm_http_version_words[GTM_HTTP_VERSION_COUNT] = {"auto", "1.1", "2"};
/* RFC 6895 section 2.3, by their numbers. */
const char *const gtm_rcode_words[GTM_RCODE_WORDS] = {"NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN",
                                                      "NOTIMP",  "REFUSED", "YXDOMAIN", "YXRRSET",
                                                      "NXRRSET", "NOTAUTH", "NOTZONE"};
static const char *const role_words[] = {"any", "primary", "standby", "writable"};
static const char *const transport_words[] = {"udp", "tcp"};

#define FORM_OF(name, member, text_form, about)                                                \
    {                                                                                          \
        .key = (name), .doc = (about), .type = GTM_T_FORM, GTM_AT(struct gtm_monitor, member), \
        .form = &(text_form)                                                                   \
    }

/* --- parts --- */

static const struct gtm_field status_item = {
    .type = GTM_T_UINT, .size = sizeof(uint16_t), .min = 100, .max = 599};
static const struct gtm_field argument_item = {.type = GTM_T_STRING};

static const struct gtm_field expect_fields[] = {
    {.key = "status",
     .doc = "http, https: status codes that count as healthy; default: 200 to 299",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE,
     GTM_LIST_AT(struct gtm_monitor, expect_status, expect_status_count),
     .item = &status_item,
     .min = 1,
     .max = 100},
    {.key = "body",
     .doc = "http, https, tcp, tls: text that must occur in the first 64 KiB of the response",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_monitor, expect_body)},
    {.key = "rcode",
     .doc = "dns: the response code; default NOERROR",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_monitor, expect_rcode),
     GTM_WORDS(gtm_rcode_words)},
    {.key = "answer",
     .doc = "dns: the text of one record's data that must be among the answers, such as 192.0.2.1; "
            "postgresql, mysql, redis: the text of the value that `query` must give",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_monitor, expect_answer)},
};
static const struct gtm_table expect_table = {.title = "expect", GTM_FIELDS(expect_fields)};

static const struct gtm_field tls_fields[] = {
    FORM_OF(
        "ca", tls_ca, gtm_form_path,
        "the trusted CA certificates, relative to the folder of this file; default: the system's"),
    FORM_OF("name", tls_name, gtm_form_zone,
            "the name that the check requests (SNI) and that the certificate must contain; "
            "default: `host`, or else the endpoint's address"),
    FORM_OF("cert", tls_cert, gtm_form_path,
            "a client certificate to present, together with `key`"),
    FORM_OF("key", tls_key, gtm_form_path, "the certificate's private key"),
    {.key = "insecure",
     .doc = "true: any certificate is accepted",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_monitor, tls_insecure),
     .def = "false"},
    {.key = "expires",
     .doc = "the check fails if the certificate expires within this time",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_monitor, tls_expiry_ms),
     .max = 3650 * DAY,
     .def = "0s"},
};
static const struct gtm_table tls_table = {
    .title = "tls", GTM_FIELDS(tls_fields), .check = gtm_check_monitor_tls};

static const struct gtm_field ask_fields[] = {
    FORM_OF("name", query_name, gtm_form_query_name, "the name to query; default: the root"),
    FORM_OF("type", query_type, gtm_form_query_type,
            "the record type to query; default A, or NS for the root"),
    {.key = "transport",
     .doc = "the transport of the query",
     .type = GTM_T_ENUM,
     GTM_WORDS(transport_words),
     .def = "udp"},
};
static const struct gtm_table ask_table = {.title = "ask", GTM_FIELDS(ask_fields)};

#define POINTER(word, number, about) FORM_OF(word, load_pointer[number], gtm_form_pointer, about)
static const struct gtm_field load_fields[] = {
    POINTER("load", GTM_LOAD_LOAD, "the JSON pointer to the utilisation, where 1 is full"),
    POINTER("connections", GTM_LOAD_CONNECTIONS,
            "the JSON pointer to the number of open connections"),
    POINTER("latency_ms", GTM_LOAD_LATENCY_MS, "the JSON pointer to the response time in ms"),
    POINTER("requests_per_s", GTM_LOAD_REQUESTS_PER_S,
            "the JSON pointer to the requests per second"),
    POINTER("errors", GTM_LOAD_ERRORS,
            "the JSON pointer to the share of requests that failed or were too slow, from 0 to 1"),
};
static const struct gtm_table load_table = {
    .title = "load", GTM_FIELDS(load_fields), .check = gtm_check_monitor_load};

/* --- monitors --- */

static const struct gtm_field monitor_fields[] = {
    {.key = "name",
     .doc = "the monitor's name",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_monitor, name),
     .form = &gtm_form_name},
    {.key = "kind",
     .doc = "the kind of health check; mysql is also for MariaDB",
     .type = GTM_T_ENUM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_monitor, kind),
     GTM_WORDS(gtm_monitor_kind_words)},
    {.key = "port",
     .doc = "the port to check; http, https, dns, postgresql, mysql and redis default to their "
            "usual port",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_monitor, port),
     .min = 1,
     .max = 65535},
    FORM_OF("path", path, gtm_form_http_path, "http, https: the path to request; default /"),
    FORM_OF("host", host, gtm_form_host,
            "http, https: the Host header (and the name in the certificate); tls, grpc: the server "
            "name to request; default: the endpoint's address"),
    {.key = "method",
     .doc = "http, https: GET, HEAD, OPTIONS or POST; default GET",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_monitor, method),
     .max = 16},
    {.key = "http_version",
     .doc = "http, https: auto uses HTTP/2 if a TLS server offers it, and otherwise HTTP/1.1; "
            "default auto",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_monitor, http_version),
     GTM_WORDS(gtm_http_version_words)},
    {.key = "keep_alive",
     .doc =
         "http, https, grpc, postgresql, mysql, redis: true stops the checks that test every few "
         "seconds whether a new connection is served; default false",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_monitor, keep_alive)},
    {.key = "tls",
     .doc = "https, tls, grpc, postgresql, mysql, redis: how the certificate is verified; with "
            "this key, "
            "the last four must use TLS",
     .type = GTM_T_OBJECT,
     GTM_INLINE,
     .has_offset = offsetof(struct gtm_monitor, tls),
     .table = &tls_table},
    {.key = "ask", .doc = "dns: the query", .type = GTM_T_OBJECT, GTM_INLINE, .table = &ask_table},
    {.key = "expect",
     .doc = "what a healthy response looks like",
     .type = GTM_T_OBJECT,
     GTM_INLINE,
     .table = &expect_table},
    {.key = "send",
     .doc = "tcp, tls: bytes to send first",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_monitor, send)},
    {.key = "service",
     .doc = "grpc: the service to ask about; default: the server as a whole",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_monitor, grpc_service),
     .max = 255},
    FORM_OF("program", program, gtm_form_program,
            "exec: the program in exec_dir; exit status 0 means healthy"),
    {.key = "args",
     .doc = "exec: the program's arguments, in which {address}, {port}, {endpoint} and {pool} are "
            "replaced",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_monitor, args, args_count),
     .item = &argument_item,
     .max = 64},
    {.key = "token",
     .doc = "push: the file with the token that heartbeats must carry; prometheus: the file with a "
            "bearer token",
     .type = GTM_T_SECRET,
     GTM_AT(struct gtm_monitor, push_token)},
    {.key = "load",
     .doc = "http, https, exec, push: where the response, a JSON text, reports the endpoint's "
            "load; push uses /load, /connections, /latency_ms and /requests_per_s by default",
     .type = GTM_T_OBJECT,
     GTM_INLINE,
     .table = &load_table},
    {.key = "prometheus",
     .doc = "prometheus: the server, by its IP address, such as http://10.0.1.7:9090",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_monitor, prometheus),
     .form = &gtm_form_url},
    {.key = "url",
     .doc = "prometheus: refused in a new configuration, because the monitor would check nothing",
     .type = GTM_T_FORM,
     .form = &gtm_form_url},
    {.key = "query",
     .doc =
         "prometheus: the query, which gives one number; {address}, {endpoint} and {pool} are "
         "replaced; postgresql, mysql: one statement, which runs read-only; redis: a command that "
         "reads one value, such as GET or EXISTS",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_monitor, query),
     .max = 4096},
    LOGIN_FIELDS(struct gtm_monitor, "; postgresql, mysql, redis: the user to log in as",
                 "prometheus, postgresql, mysql, redis"),
    {.key = "database",
     .doc = "postgresql: the database to connect to, default postgres; mysql: default none; redis: "
            "its number, default 0",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_monitor, database),
     .max = 255},
    {.key = "role",
     .doc =
         "postgresql, mysql, redis: the role that the server must have; primary answers with one "
         "endpoint, and writable with all that lead to a primary; default any",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_monitor, role),
     GTM_WORDS(role_words)},
    {.key = "max_lag",
     .doc = "postgresql, mysql, redis: the check fails for a standby that is further behind than "
            "this, or "
            "whose lag is unknown",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_monitor, max_lag_ms),
     .min = 100,
     .max = 7 * DAY},
    {.key = "above",
     .doc = "prometheus: down when the number is above this",
     .type = GTM_T_NUMBER,
     GTM_AT(struct gtm_monitor, above),
     .has_offset = offsetof(struct gtm_monitor, has_above)},
    {.key = "below",
     .doc = "prometheus: down when the number is below this",
     .type = GTM_T_NUMBER,
     GTM_AT(struct gtm_monitor, below),
     .has_offset = offsetof(struct gtm_monitor, has_below)},
    {.key = "interval",
     .doc = "the time from the start of one check to the next, 100ms to 1h; push: how often "
            "heartbeats arrive, and the endpoint is down after interval × fall without one; "
            "default 1s, push 5s, prometheus 10s",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_monitor, interval_ms),
     .min = 100,
     .max = HOUR},
    {.key = "timeout",
     .doc = "a check fails if it has no result within this time, including the time to connect; "
            "without this key, the server gets the interval, at most 800ms, plus time for its "
            "distance, and a short stall is tolerated; prometheus: default 5s",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_monitor, timeout_ms),
     .min = 10,
     .max = MINUTE},
    {.key = "fall",
     .doc = "how many failed checks in a row mark an endpoint down",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_monitor, fall),
     .min = 1,
     .max = 100,
     .def = "2"},
    {.key = "rise",
     .doc = "how many successful checks in a row mark an endpoint up again",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_monitor, rise),
     .min = 1,
     .max = 100,
     .def = "3"},
};
const struct gtm_table gtm_monitor_table = {.title = "monitor",
                                            GTM_FIELDS(monitor_fields),
                                            .pos_offset = offsetof(struct gtm_monitor, pos),
                                            .check = gtm_check_monitor};
