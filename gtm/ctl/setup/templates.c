/* SPDX-License-Identifier: Apache-2.0
 *
 * The first cluster.yaml and zone file of a cluster. See folder_int.h.
 */
#include "gtm/ctl/import/import.h"
#include "gtm/ctl/setup/folder_int.h"

#include <string.h>

struct location {
    double latitude, longitude;
};

/* The regions of AWS, where us-east stands for us-east-1, and large ones of Google and Azure. */
static bool locate(struct setup_plan *plan, const char *region, struct location *ret)
{
    static const struct {
        const char *name;
        struct location at;
    } others[] = {{"asia-east1", {24.1, 120.5}},   {"asia-northeast1", {35.7, 139.7}},
                  {"asia-south1", {19.1, 72.9}},   {"asia-southeast1", {1.4, 103.8}},
                  {"europe-north1", {60.6, 27.2}}, {"europe-west1", {50.4, 3.8}},
                  {"europe-west2", {51.5, -0.1}},  {"europe-west3", {50.1, 8.7}},
                  {"europe-west4", {53.4, 6.8}},   {"us-central1", {41.3, -95.9}},
                  {"us-east1", {33.2, -80.0}},     {"us-east4", {39.0, -77.5}},
                  {"us-west1", {45.6, -121.2}},    {"australiaeast", {-33.9, 151.2}},
                  {"brazilsouth", {-23.5, -46.6}}, {"centralindia", {18.6, 73.9}},
                  {"centralus", {41.6, -93.6}},    {"eastus", {37.4, -79.8}},
                  {"eastus2", {36.7, -78.4}},      {"japaneast", {35.7, 139.8}},
                  {"northeurope", {53.3, -6.3}},   {"southeastasia", {1.3, 103.8}},
                  {"uksouth", {51.5, -0.1}},       {"westeurope", {52.4, 4.9}},
                  {"westus2", {47.2, -119.9}}};

    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        if (strcmp(region, others[i].name) == 0) {
            *ret = others[i].at;
            return true;
        }
    return import_aws_location(region, &ret->latitude, &ret->longitude) ||
           import_aws_location(setup_text(plan, "%s-1", region), &ret->latitude, &ret->longitude);
}

static const char *address_type(const struct setup_cluster *cluster)
{
    return strchr(cluster->hosts[0].address, ':') != NULL ? "AAAA" : "A";
}

void setup__add_name_servers(struct gtm_buf *out, const struct setup_cluster *cluster,
                             const char *indent)
{
    for (size_t i = 0, n = 0; i < cluster->count; i++)
        if (setup__is_name_server(cluster, &cluster->hosts[i]))
            gtm_buf_addf(out, "%s%s.      NS  ns%zu.%s.\n", indent, cluster->zone, ++n,
                         cluster->zone);
    for (size_t i = 0, n = 0; i < cluster->count; i++)
        if (setup__is_name_server(cluster, &cluster->hosts[i]))
            gtm_buf_addf(out, "%sns%zu.%s.  %-3s %s\n", indent, ++n, cluster->zone,
                         address_type(cluster), setup_public_address(&cluster->hosts[i]));
}

const char *setup__zone_file(struct setup_plan *plan, const struct setup_cluster *cluster)
{
    struct gtm_buf out = {0};

    gtm_buf_addf(&out,
                 "; The static records of %s. The steered names are in cluster.yaml.\n"
                 "; If users reach a host at another address, as behind NAT, write that one here.\n"
                 "$TTL 1h\n"
                 "@  SOA  ns1 hostmaster 1 1h 10m 2w 60\n",
                 cluster->zone);
    setup__add_name_servers(&out, cluster, "");
    return setup_take(plan, &out);
}

/* Returns whether every region that serves users has a location. */
static bool add_regions(struct setup_plan *plan, const struct setup_cluster *cluster,
                        struct gtm_buf *out)
{
    bool located = true;

    gtm_buf_adds(out, "regions:\n");
    for (size_t i = 0; i < cluster->count; i++) {
        const struct setup_host *host = &cluster->hosts[i];
        struct location at;
        if (host->role != SETUP_WITNESS && !setup__is_name_server(cluster, host))
            continue;
        gtm_buf_addf(out, "  - {name: \"%s\"", host->region);
        if (locate(plan, host->region, &at))
            gtm_buf_addf(out, ", location: [%.1f, %.1f]", at.latitude, at.longitude);
        else if (host->role != SETUP_WITNESS)
            located = false;
        if (cluster->external_count == 0)
            gtm_buf_addf(out, ", etcd_members: %d", host->etcd != SETUP_NO_MEMBER);
        gtm_buf_adds(out, host->role == SETUP_WITNESS ? "}  # the witness\n" : "}\n");
    }
    return located;
}

/* A line for each region that serves users. */
static void add_servers(const struct setup_cluster *cluster, const char *before, const char *kind,
                        struct gtm_buf *out)
{
    for (size_t i = 0; i < cluster->count; i++) {
        const struct setup_host *host = &cluster->hosts[i];
        if (setup__is_name_server(cluster, host))
            gtm_buf_addf(out, "%s      - {name: %s-%s, region: \"%s\", addresses: [\"%s\"]}\n",
                         before, kind, host->name, host->region, host->address);
    }
}

static void add_steering(const struct setup_cluster *cluster, bool located, struct gtm_buf *out)
{
    gtm_buf_adds(out, "\n## The health check. Set the port and the path that your servers answer.\n"
                      "monitors:\n"
                      "  - {name: web, kind: http, port: 80, path: /}\n"
                      "\n## Your web servers or load balancers. Replace these addresses, which are "
                      "those of gtm's hosts.\n"
                      "pools:\n"
                      "  - name: www\n"
                      "    monitors: [web]\n"
                      "    failback: {hold: 30s, ramp: 2m}\n"
                      "    flap: {half_life: 5m}\n"
                      "    endpoints:\n");
    add_servers(cluster, "", "www", out);
    gtm_buf_adds(out, located ? "\n## Each user gets the nearest region that is healthy.\n"
                              : "\n## Users are spread over all healthy servers. To send each to "
                                "the nearest region, give every\n## region a location: [LATITUDE, "
                                "LONGITUDE], and change this to steer: nearest.\n");
    gtm_buf_addf(
        out,
        "## With this TTL, users leave a lost region within 10 s. A longer one saves queries.\n"
        "policies:\n"
        "  - {name: www, pool: www, steer: %s, ttl: 1s}\n"
        "\nzones:\n"
        "  - name: \"%s\"\n"
        "    file: %s.zone\n"
        "    names:\n"
        "      - {name: www, types: [%s], policy: www}\n",
        located ? "nearest" : "weighted", cluster->zone, cluster->zone, address_type(cluster));
}

static void add_database(const struct setup_cluster *cluster, struct gtm_buf *out)
{
    size_t regions = 0;

    for (size_t i = 0; i < cluster->count; i++)
        regions += setup__is_name_server(cluster, &cluster->hosts[i]);
    if (regions < 2)
        return;
    gtm_buf_addf(out,
                 "\n## A PostgreSQL database with failover, and two more names of the zone that "
                 "follow it.\n"
                 "## On each of its hosts, run: sudo gtmctl db enroll orders\n"
                 "## Then apply this file with: gtmctl db adopt orders -f cluster.yaml\n"
                 "#       - {name: writer.orders, types: [%s], group: orders, role: writer}\n"
                 "#       - {name: reader.orders, types: [%s], group: orders, role: reader, "
                 "max_lag: 5s}\n"
                 "# groups:\n"
                 "#   - name: orders\n"
                 "#     driver: postgresql\n"
                 "#     mode: synchronous  # each commit waits for a standby in another region\n"
                 "#     failover: {mode: auto}  # with approve, each failover waits for you\n",
                 address_type(cluster), address_type(cluster));
    if (regions == 2)
        gtm_buf_adds(out, "#     sync: {when_no_voter: continue}  # with block, writes stop while "
                          "the only standby is down\n");
    gtm_buf_adds(out, "#     members:\n");
    add_servers(cluster, "# ", "pg", out);
}

const char *setup__cluster_yaml(struct setup_plan *plan, const struct setup_cluster *cluster)
{
    struct gtm_buf out = {0};

    gtm_buf_addf(&out,
                 "# yaml-language-server: $schema=" SETUP_SCHEMA_FILE "\n"
                 "## The configuration of the cluster %s. Every key is listed by: gtmctl config "
                 "docs\n"
                 "## To use a section that is commented out, remove \"# \" from the start of its "
                 "lines.\n\n",
                 cluster->name);
    add_steering(cluster, add_regions(plan, cluster, &out), &out);
    add_database(cluster, &out);
    gtm_buf_adds(&out,
                 "\n## Where alerts go. The other formats are slack, pagerduty and alertmanager.\n"
                 "# alerts:\n"
                 "#   - to: [{format: json, webhook: \"https://alerts.example.com/gtm\"}]\n"
                 "\n## A drill each Tuesday at 10:00 UTC, which takes the regions in turn.\n"
                 "## In each, one run drains the users, and the next simulates a failure.\n"
                 "## A third moves the database's primary away and back, if it is there.\n"
                 "## With level: drain, only users move.\n"
                 "# drills:\n"
                 "#   - {name: weekly, level: next, with: {region: next}, "
                 "schedule: \"0 10 * * TUE\", duration: 10m}\n"
                 "\n## A warning when the other regions could not take a lost region's traffic. It "
                 "needs load\n## figures from your servers, such as a monitor with load: "
                 "{requests_per_s: /rps, load: /cpu}.\n"
                 "## A scaling target (fleets) turns this on by itself.\n"
                 "# capacity: {survive: any_region}\n");
    return setup_take(plan, &out);
}
