/* SPDX-License-Identifier: Apache-2.0
 *
 * The checks of delegation, standbys, tuning, alerts, snapshots and drills. What has not been set
 * up yet is a warning; what was set up and does not work is a failure. See doctor_int.h.
 */
#include "gtm/base/clock.h"
#include "gtm/ctl/monitoring/doctor_int.h"

#include <stdio.h>
#include <string.h>

#define SNAPSHOT_OLD_MS (8 * DOCTOR_DAY_MS)

static const struct gtm_json *node_file(const struct doctor__check *c)
{
    return gtm_json_get(c->facts->answers[CTL_FROM_NODE].root, "item");
}

/* Returns "BEFORE WORD" from out, with the word quoted for a shell. */
static const char *with_word(struct gtm_buf *out, const char *before, const char *word)
{
    gtm_buf_clear(out);
    gtm_buf_adds(out, before);
    ctl_doctor_quote(out, word);
    return out->data;
}

/* --- delegation --- */

static void check_servers(struct doctor__check *c, const struct gtm_json *zone, const char *subject)
{
    const struct doctor__finding open = {
        .status = DOCTOR_FAIL,
        .subject = subject,
        .remedy = "Check that the name server runs and has the zone, and that firewalls allow both "
                  "UDP and TCP port 53 to it."};
    const char *name = gtm_json_str(zone, "zone", "?");

    EACH_ITEM(one, gtm_json_get(zone, "servers")) {
        const char *udp = gtm_json_str(one, "error", NULL),
                   *tcp = gtm_json_str(one, "tcp_error", NULL);
        if (udp != NULL || tcp != NULL)
            doctor__find(c, &open, "Name server %s does not answer for %s%s: %s.",
                         gtm_json_str(one, "server", "?"), name, udp != NULL ? "" : " over TCP",
                         udp != NULL ? udp : tcp);
    }
}

static void check_zone(struct doctor__check *c, const struct gtm_json *zone)
{
    const char *name = gtm_json_str(zone, "zone", "?"), *why = gtm_json_str(zone, "why", "?");
    bool was = gtm_json_bool(zone, "was_delegated", false),
         absent = doctor__is(zone, "state", "not_delegated");
    char subject[DOCTOR_TEXT_BYTES], remedy[DOCTOR_TEXT_BYTES];
    struct doctor__finding give = {.status = DOCTOR_WARNING,
                                   .subject = subject,
                                   .remedy = remedy,
                                   .records = gtm_json_get(zone, "records")};

    snprintf(subject, sizeof(subject), "zone/%s", name);
    snprintf(remedy, sizeof(remedy), "Give the parent zone %s (or your registrar) these records:",
             gtm_json_str(zone, "parent", "?"));
    if (doctor__is(zone, "state", "unknown")) {
        doctor__find(c,
                     &(struct doctor__finding){
                         .status = DOCTOR_UNKNOWN,
                         .remedy =
                             "The node must reach the resolver in dns.parent_check, and port 53 of "
                             "the parent's name servers. The parent needs these records:",
                         .records = give.records},
                     "The delegation of %s could not be checked: %s.", name, why);
        return;
    }
    if (absent && !was) {
        doctor__find(c, &give, "Zone %s is not delegated yet, so public resolvers do not find it.",
                     name);
    } else if (doctor__is(zone, "state", "elsewhere") && !was) {
        snprintf(remedy, sizeof(remedy),
                 "For a signed zone, first follow gtmctl zone move %s. Then give the parent zone "
                 "%s (or your registrar) these records:",
                 name, gtm_json_str(zone, "parent", "?"));
        doctor__find(c, &give, "Zone %s is not delegated to gtm yet: %s.", name, why);
    } else if (!doctor__is(zone, "state", "matches")) {
        give.status = doctor__is(zone, "state", "partial") ? DOCTOR_WARNING : DOCTOR_FAIL;
        doctor__find(c, &give, "The delegation of %s is %s: %s.", name,
                     absent                       ? "gone"
                     : give.status == DOCTOR_FAIL ? "wrong"
                                                  : "incomplete",
                     why);
    } else if (gtm_json_bool(zone, "checking", false) ||
               gtm_json_count(gtm_json_get(zone, "servers")) == 0) {
        doctor__unknown(c, "gtmctl doctor",
                        "The check of the name servers of %s has not ended yet.", name);
    }
    check_servers(c, zone, subject);
}

static void add_unchecked(struct doctor__check *c, const struct gtm_json *first_zone)
{
    char remedy[DOCTOR_TEXT_BYTES];

    snprintf(remedy, sizeof(remedy),
             "On each node, set dns.parent_check in %.400s to the address of a resolver, and run "
             "gtmctl reload. The parent of %.300s needs these records:",
             gtm_json_str(node_file(c), "path", "the node file"),
             gtm_json_str(first_zone, "zone", "?"));
    doctor__find(c,
                 &(struct doctor__finding){.status = DOCTOR_UNKNOWN,
                                           .remedy = remedy,
                                           .records = gtm_json_get(first_zone, "records")},
                 "Node %s does not check delegations, because it has no dns.parent_check.",
                 c->node);
}

void doctor__delegation(struct doctor__check *c)
{
    const struct gtm_json *root = doctor__need(c, CTL_FROM_DELEGATIONS);
    const struct gtm_json *zones = gtm_json_get(root, "items"), *first = gtm_json_first(zones);
    int64_t count = (int64_t)gtm_json_count(zones), total = gtm_json_i64(root, "total", 0);
    char span[CTL_AGE_BYTES], which[DOCTOR_TEXT_BYTES];
    int64_t oldest_s = 0;

    if (first == NULL) {
        doctor__skip(c, "No zone is configured.");
        return;
    }
    if (doctor__is(first, "state", "not_checked")) {
        add_unchecked(c, first);
        return;
    }
    EACH_ITEM(zone, zones) {
        double age_s = gtm_json_num(zone, "age_seconds", 0);
        oldest_s = age_s > (double)oldest_s && age_s < INT32_MAX ? (int64_t)age_s : oldest_s;
        check_zone(c, zone);
    }
    if (total > count)
        doctor__unknown(
            c, "gtmctl problems",
            "Only the first %lld of %lld zones were checked. A wrong delegation of another one "
            "shows as a problem.",
            (long long)count, (long long)total);
    if (count == 1)
        snprintf(which, sizeof(which), "Zone %s is", gtm_json_str(first, "zone", "?"));
    else
        snprintf(which, sizeof(which), "All %lld zones are", (long long)count);
    doctor__pass(c, "%s delegated to name servers that answer over UDP and TCP (checked %s ago).",
                 which, doctor__span(oldest_s * 1000, span));
}

/* --- standbys --- */

/* Returns whether the member is a standby that could be compared. */
static bool check_standby(struct doctor__check *c, const char *group, const struct gtm_json *member)
{
    const char *name = gtm_json_str(member, "name", "?");
    bool accepted = doctor__is(member, "client_rules", "accepted");
    char subject[DOCTOR_TEXT_BYTES];
    struct gtm_buf command = {0};

    if (gtm_json_str(member, "client_rules", NULL) == NULL)
        return false;
    snprintf(subject, sizeof(subject), "group/%s/%s", group, name);
    with_word(&command, "gtmctl replication preflight ", group);
    if (accepted || doctor__is(member, "client_rules", "differ"))
        doctor__find(
            c,
            &(struct doctor__finding){
                .status = accepted ? DOCTOR_WARNING : DOCTOR_FAIL,
                .subject = subject,
                .remedy =
                    "Copy the primary's rules into the standby's pg_hba.conf and pg_ident.conf, "
                    "and reload PostgreSQL. This command names what is missing:",
                .command = command.data},
            "Standby %s of database %s would refuse some of the primary's clients after a "
            "failover%s.",
            name, group, accepted ? ", which its gtm.accept allows" : "");
    else if (!doctor__is(member, "client_rules", "same"))
        doctor__unknown(
            c, command.data,
            "The client rules of %s in database %s have not been compared with the primary's.",
            name, group);
    gtm_buf_fini(&command);
    return true;
}

void doctor__standbys(struct doctor__check *c)
{
    const struct gtm_json *groups = gtm_json_get(doctor__need(c, CTL_FROM_GROUPS), "items");
    size_t standbys = 0;

    EACH_ITEM(group, groups) {
        const struct gtm_json *members = gtm_json_get(group, "members");
        const char *name = gtm_json_str(group, "name", "?");
        if (gtm_json_count(members) == 0 && gtm_json_get(group, "kv") == NULL)
            doctor__unknown(c, "gtmctl replication list", "Database %s is not managed yet: %s.",
                            name, gtm_json_str(group, "why", "it has no members"));
        if (!doctor__is(group, "driver", "postgresql"))
            continue;
        EACH_ITEM(member, members)
            standbys += check_standby(c, name, member);
    }
    if (standbys > 0)
        doctor__pass(c, "Every PostgreSQL standby has the client rules of its primary.");
    else
        doctor__skip(c, gtm_json_count(groups) == 0
                            ? "No database is configured."
                            : "No database has a standby with driver: postgresql. gtm compares no "
                              "other client rules.");
}

/* --- tuning for paths that lose packets --- */

static const struct tuning {
    const char *key, *word, *text, *remedy; /* without a word, it finds what is unknown */
} tunings[] = {
    {"congestion_control", "cubic",
     "Packet loss would slow the traffic between regions, because TCP does not use BBR",
     "Set net.ipv4.tcp_congestion_control = bbr in /etc/sysctl.d, run sysctl --system, and restart "
     "the standbys one at a time."},
    {"untuned", "wal_compression",
     "Commits can wait behind full-page images, because wal_compression is not set",
     "Set wal_compression = on, and reload PostgreSQL."},
    {"untuned", "autovacuum",
     "Commits can wait behind bursts of WAL, because autovacuum has its default speed",
     "Set autovacuum_vacuum_cost_delay to suit your tables, for example to 20ms, and reload "
     "PostgreSQL."},
    {"congestion_control", NULL, "The host's settings are unknown", "Start the agent."},
    {"untuned", NULL, "PostgreSQL's settings are unknown", "Start the server and its agent."}};

static void check_tuning(struct doctor__check *c, const struct gtm_json *group,
                         const struct tuning *tuning)
{
    struct gtm_buf names = {0};

    EACH_ITEM(host, gtm_json_get(group, "hosts")) {
        const char *value = gtm_json_str(host, tuning->key, NULL);
        if (tuning->word != NULL ? value != NULL && strstr(value, tuning->word) != NULL
                                 : value == NULL && gtm_json_get(host, tuning->key) != NULL)
            gtm_buf_addf(&names, "%s%s", names.len > 0 ? ", " : "",
                         gtm_json_str(host, "name", "?"));
    }
    if (names.len > 0)
        doctor__find(c,
                     &(struct doctor__finding){.status = tuning->word != NULL ? DOCTOR_WARNING
                                                                              : DOCTOR_UNKNOWN,
                                               .remedy = tuning->remedy},
                     "%s on %s of database %s.", tuning->text, names.data,
                     gtm_json_str(group, "name", "?"));
    gtm_buf_fini(&names);
}

void doctor__tuning(struct doctor__check *c)
{
    bool any = false;

    EACH_ITEM(group, gtm_json_get(doctor__need(c, CTL_FROM_GROUPS), "items")) {
        const struct gtm_json *members = gtm_json_get(group, "members");
        bool distant = false;
        EACH_ITEM(member, members)
            distant |=
                !doctor__is(member, "region", gtm_json_str(gtm_json_first(members), "region", ""));
        for (size_t i = 0; distant && i < sizeof(tunings) / sizeof(tunings[0]); i++)
            check_tuning(c, group, &tunings[i]);
        any |= distant;
    }
    if (any)
        doctor__pass(c, "No database host or proxy has a default that suffers from packet loss.");
    else
        doctor__skip(c, "No database has members in several regions.");
}

/* --- alerts --- */

void doctor__alerts(struct doctor__check *c)
{
    const struct gtm_json *item = gtm_json_get(doctor__need(c, CTL_FROM_ALERTS), "item");
    const struct gtm_json *receivers = gtm_json_get(item, "receivers");
    int64_t oldest_ms = c->facts->now_ms;
    struct gtm_buf command = {0};
    char span[CTL_AGE_BYTES];

    if (item == NULL)
        return;
    if (gtm_json_bool(item, "waiting", false))
        doctor__warn(c, "Apply or reload the cluster configuration.",
                     "No alert is sent yet. After an upgrade, alerts wait for the next apply.");
    else if (gtm_json_count(receivers) == 0)
        doctor__warn(c, "Add a receiver under alerts: in the cluster configuration, and apply it.",
                     "gtm notifies nobody of problems, because no alert receiver is configured.");
    EACH_ITEM(one, receivers) {
        const char *name = gtm_json_str(one, "name", "?");
        int64_t ms = doctor__time(one, "last_arrived");
        if (ms == 0)
            doctor__find(c,
                         &(struct doctor__finding){
                             .status = DOCTOR_WARNING,
                             .command = with_word(&command, "gtmctl alert test ", name)},
                         "No alert is known to have arrived at receiver %s.", name);
        oldest_ms = ms < oldest_ms ? ms : oldest_ms;
    }
    doctor__pass(c, "Every receiver has accepted an alert within the last %s.",
                 doctor__span(c->facts->now_ms - oldest_ms + 1000, span));
    gtm_buf_fini(&command);
}

/* --- snapshots and drills --- */

/* A snapshot never replaces a file, so its name has the time. */
static const char *snapshot_command(const struct doctor__check *c, struct gtm_buf *out)
{
    const char *dir = gtm_json_str(node_file(c), "data_dir", NULL);
    char now[GTM_TIME_TEXT_BYTES], path[4 * DOCTOR_TEXT_BYTES];

    gtm_time_format(c->facts->now_ms, now);
    snprintf(path, sizeof(path), "%.4000s/snapshots/%.10s-%.2s%.2s%.2s",
             dir != NULL ? dir : "/var/lib/gtm", now, now + 11, now + 14, now + 17);
    return with_word(out, "gtmctl snapshot save ", path);
}

void doctor__snapshot(struct doctor__check *c)
{
    const struct gtm_json *last = gtm_json_get(c->cluster, "last_snapshot");
    int64_t saved_ms = doctor__time(last, "saved");
    struct gtm_buf command = {0};
    char span[CTL_AGE_BYTES];
    const struct doctor__finding save = {
        .status = DOCTOR_WARNING,
        .subject = "snapshot",
        .remedy = "Save one now and then every night, and copy the files off the node.",
        .command = snapshot_command(c, &command)};

    doctor__span(c->facts->now_ms - saved_ms, span);
    doctor__pass(c, "The last snapshot was saved %s ago, on node %s.", span,
                 gtm_json_str(last, "node", "?"));
    if (saved_ms == 0)
        doctor__find(c, &save, "No snapshot of the cluster's state has been recorded yet.");
    else if (c->facts->now_ms - saved_ms > SNAPSHOT_OLD_MS)
        doctor__find(c, &save,
                     "The last snapshot is %s old, so a restore would lose the changes since then.",
                     span);
    gtm_buf_fini(&command);
}

void doctor__drill(struct doctor__check *c)
{
    const struct gtm_json *root = doctor__need(c, CTL_FROM_DRILLS), *newest = NULL;
    char span[CTL_AGE_BYTES];
    struct gtm_buf command = {0};

    if (root != NULL && gtm_json_count(gtm_json_get(root, "items")) == 0)
        doctor__warn(c, "Add a drill under drills: in the cluster configuration, and apply it.",
                     "The loss of a region is never rehearsed, because no drill is configured.");
    EACH_ITEM(drill, gtm_json_get(root, "items")) {
        const char *name = gtm_json_str(drill, "name", "?");
        int64_t passed_ms = doctor__time(drill, "last_pass");
        if (passed_ms == 0)
            doctor__find(
                c,
                &(struct doctor__finding){
                    .status = DOCTOR_WARNING,
                    .remedy =
                        "Wait for its schedule, or run it now. A drill can move real traffic.",
                    .command = with_word(&command, "gtmctl drill run ", name)},
                "Drill %s has not passed yet.", name);
        newest = passed_ms > doctor__time(newest, "last_pass") ? drill : newest;
    }
    doctor__pass(c, "Drill %s passed %s ago, and no drill is overdue.",
                 gtm_json_str(newest, "name", "?"),
                 doctor__span(c->facts->now_ms - doctor__time(newest, "last_pass"), span));
    gtm_buf_fini(&command);
}
