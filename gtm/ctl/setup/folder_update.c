/* SPDX-License-Identifier: Apache-2.0
 *
 * Brings the cluster's folder up to date after hosts have come, left or moved. Of the zone file it
 * changes only lines that still look as init wrote them, and it never changes cluster.yaml. See
 * setup.h.
 */
#include "gtm/ctl/setup/folder_int.h"
#include "gtm/ctl/setup/system_int.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct zone {
    const char *name, *text;
    struct gtm_buf parent; /* what the parent zone needs */
};

/* The number N of a line "nsN.ZONE. A ADDRESS" or "ZONE. NS nsN.ZONE.", or 0. *ret_address is NULL
 * for the second kind. */
static unsigned long read_line(struct setup_plan *plan, const struct zone *zone, const char *line,
                               const char **ret_address)
{
    char owner[256], type[8], data[256], more[2], *end;

    if (sscanf(setup_text(plan, "%.*s", (int)strcspn(line, ";\n"), line), "%255s %7s %255s %1s",
               owner, type, data, more) != 3)
        return 0;
    bool is_address = strcmp(type, "A") == 0 || strcmp(type, "AAAA") == 0;
    const char *server = is_address ? owner : data;
    if (strncmp(server, "ns", 2) != 0 ||
        (!is_address &&
         (strcmp(type, "NS") != 0 || strcmp(owner, setup_text(plan, "%s.", zone->name)) != 0)))
        return 0;
    unsigned long number = strtoul(server + 2, &end, 10);
    *ret_address = is_address ? setup_text(plan, "%s", data) : NULL;
    return strcmp(end, setup_text(plan, ".%s.", zone->name)) == 0 ? number : 0;
}

static const char *next_line(const char *line)
{
    size_t len = strcspn(line, "\n");

    return line + len + (line[len] != 0);
}

/* The number of the name server at that address, or 0. For NULL, the highest number. */
static unsigned long find_server(struct setup_plan *plan, const struct zone *zone,
                                 const char *address)
{
    unsigned long highest = 0;

    for (const char *line = zone->text; *line != 0; line = next_line(line)) {
        const char *at = NULL;
        unsigned long number =
            strstr(setup_text(plan, "%.*s", (int)strcspn(line, "\n"), line), "ns") != NULL
                ? read_line(plan, zone, line, &at)
                : 0;
        if (number > 0 && address != NULL && at != NULL && strcmp(at, address) == 0)
            return number;
        highest = number > highest ? number : highest;
    }
    return address == NULL ? highest : 0;
}

/* Gives the name server at `from` the address `to`, or takes it out if that is NULL. */
static void change_server(struct setup_plan *plan, struct zone *zone, const char *from,
                          const char *to)
{
    unsigned long number = find_server(plan, zone, from);
    struct gtm_buf out = {0};

    if (number == 0 || (to != NULL && strcmp(from, to) == 0))
        return;
    for (const char *line = zone->text, *at; *line != 0; line = next_line(line)) {
        const char *text = setup_text(plan, "%.*s", (int)(next_line(line) - line), line);
        if (read_line(plan, zone, line, &at) != number)
            gtm_buf_adds(&out, text);
        else if (to != NULL)
            gtm_buf_adds(&out, setup_swap_address(plan, text, from, to));
    }
    zone->text = setup_take(plan, &out);
    const char *soa = setup_text(plan, " SOA  ns%lu ", number), *found = strstr(zone->text, soa);
    unsigned long other = find_server(plan, zone, NULL);
    if (to == NULL && found != NULL && other > 0) /* clients send updates to that server */
        zone->text = setup_text(plan, "%.*s SOA  ns%lu %s", (int)(found - zone->text), zone->text,
                                other, found + strlen(soa));
    if (to != NULL)
        gtm_buf_addf(&zone->parent, "  change the address of ns%lu.%s. from %s to %s\n", number,
                     zone->name, from, to);
    else
        gtm_buf_addf(&zone->parent, "  remove ns%lu.%s. (%s)\n", number, zone->name, from);
}

static void add_server(struct setup_plan *plan, struct zone *zone, const char *address)
{
    unsigned long number = find_server(plan, zone, NULL) + 1;
    size_t len = strlen(zone->text);

    if (len == 0 || number == 1) /* the user has named the servers in another way */
        return;
    zone->text =
        setup_text(plan, "%s%s%s.      NS  ns%lu.%s.\nns%lu.%s.  %-3s %s\n", zone->text,
                   zone->text[len - 1] != '\n' ? "\n" : "", zone->name, number, zone->name, number,
                   zone->name, strchr(address, ':') != NULL ? "AAAA" : "A", address);
    gtm_buf_addf(&zone->parent, "  add ns%lu.%s. with the address %s\n", number, zone->name,
                 address);
}

/* Secondaries fetch the zone only when its serial is higher. */
static void raise_serial(struct setup_plan *plan, struct zone *zone, const char *path)
{
    static const char before[] = " hostmaster ";
    const char *soa = strstr(zone->text, " SOA  ns"),
               *serial = soa != NULL ? strchr(soa + strlen(" SOA  "), ' ') : NULL;
    unsigned long long number = 0;
    char *end = NULL;

    if (serial != NULL && strncmp(serial, before, strlen(before)) == 0)
        number = strtoull(serial += strlen(before), &end, 10);
    if (number > 0 && number < UINT32_MAX && *end == ' ')
        zone->text =
            setup_text(plan, "%.*s%llu%s", (int)(serial - zone->text), zone->text, number + 1, end);
    else
        gtm_buf_addf(&plan->closing, "Raise the serial in %s.\n", path);
}

static bool is_up(const struct setup_cluster *cluster, const struct setup_host *host)
{
    const struct gtm_json *row = gtm_json_first(cluster->listed);

    while (row != NULL && !gtm_json_is(row, "name", host->name))
        row = gtm_json_next(row);
    return gtm_json_is(row, "state", "up");
}

/* The public address of a node of the region that the zone names, or else of a running one that it
 * does not name. */
static const char *find_in_region(struct setup_plan *plan, const struct zone *zone,
                                  const struct setup_cluster *cluster, const char *region,
                                  bool named)
{
    for (const struct setup_host *host = cluster->hosts + cluster->count; host-- > cluster->hosts;)
        if (host->role == SETUP_NODE && strcmp(host->region, region) == 0 &&
            (named || is_up(cluster, host)) &&
            (find_server(plan, zone, setup_public_address(host)) > 0) == named)
            return setup_public_address(host);
    return NULL;
}

static bool is_in_use(const struct setup_cluster *cluster, const char *address)
{
    for (const struct setup_host *host = cluster->hosts; host < cluster->hosts + cluster->count;
         host++)
        if (strcmp(host->address, address) == 0 || strcmp(setup_public_address(host), address) == 0)
            return true;
    return false;
}

static void show_lines(struct setup_plan *plan, const char *path, const char *text,
                       const char *address)
{
    unsigned number = 1;
    bool first = true;

    for (const char *line = text; line != NULL && *line != 0; line = next_line(line), number++) {
        const char *one = setup_text(plan, "%.*s", (int)strcspn(line, "\n"), line),
                   *start = one + strspn(one, " ");
        if (*start == '#' || *start == ';' ||
            strcmp(setup_swap_address(plan, one, address, ""), one) == 0)
            continue;
        if (first)
            gtm_buf_addf(&plan->closing, "%s still names %s. Change or delete these lines:\n", path,
                         address);
        first = false;
        gtm_buf_addf(&plan->closing, "  %u: %.300s\n", number, start);
    }
}

static void plan_files(struct setup_plan *plan, const struct setup_folder *folder,
                       const struct gtm_json *before, const struct setup_host *arrived)
{
    static const char *const keys[] = {"address", "public_address", "former_address",
                                       "former_public_address"};
    const struct setup_cluster *cluster = &folder->cluster;
    const char *path = setup_text(plan, "%s/%s.zone", folder->path, cluster->zone),
               *text = setup__read(plan, path);
    const char *config = setup_text(plan, "%s/cluster.yaml", folder->path),
               *yaml = setup__read(plan, config);
    const char *new_server =
        arrived != NULL && arrived->role == SETUP_NODE ? setup_public_address(arrived) : NULL;
    struct zone zone = {.name = cluster->zone, .text = text != NULL ? text : ""};
    struct stat st;

    EACH_ITEM(row, before)
        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
            const char *gone = gtm_json_str(row, keys[i], NULL);
            if (gone == NULL || is_in_use(cluster, gone))
                continue;
            change_server(
                plan, &zone, gone,
                new_server != NULL && find_server(plan, &zone, new_server) == 0
                    ? new_server
                    : find_in_region(plan, &zone, cluster, gtm_json_str(row, "region", ""), false));
            show_lines(plan, config, yaml, gone);
            show_lines(plan, path, zone.text, gone);
        }
    if (new_server != NULL &&
        find_server(plan, &zone, new_server) == 0) /* it may be a first public one */
        change_server(plan, &zone, arrived->address, new_server);
    if (new_server != NULL && find_in_region(plan, &zone, cluster, arrived->region, true) == NULL)
        add_server(plan, &zone, new_server);
    if (arrived != NULL && yaml != NULL && strstr(yaml, arrived->region) == NULL)
        gtm_buf_addf(&plan->closing,
                     "Add the new region to %s:\n  - {name: %s, etcd_members: %d}\n", config,
                     arrived->region, arrived->etcd != SETUP_NO_MEMBER);
    if (zone.parent.len > 0 && stat(path, &st) == 0) {
        raise_serial(plan, &zone, path);
        setup_add_file(plan, SETUP_REPLACE, path, NULL, st.st_mode & 0777, zone.text);
    }
    if (zone.parent.len > 0 || plan->closing.len > 0)
        gtm_buf_addf(&plan->closing, "Then apply the configuration:\n  gtmctl apply -f %s\n",
                     setup_shell_word(plan, config));
    if (zone.parent.len > 0)
        gtm_buf_addf(&plan->closing, "In the parent zone:\n%s", setup_take(plan, &zone.parent));
    gtm_buf_fini(&zone.parent);
}

void setup_update_folder(struct setup_plan *plan, const char *path, const struct gtm_json *listed,
                         const struct gtm_json *before, const char *arrived)
{
    const char *list = setup_text(plan, "%s/" SETUP_HOSTS_FILE, path),
               *text = setup__read(plan, list);
    struct setup_folder folder = {.path = path, .absolute = path, .known = true};

    if (text == NULL)
        gtm_buf_addf(
            &plan->closing,
            "There is no %s, so the zone file and the parent zone may still name a removed "
            "host. Repeat the command with -d and the cluster's folder.\n",
            list);
    if (text == NULL || !setup_parse_hosts(plan, list, text, &folder.cluster) ||
        !setup__follow_list(plan, &folder, listed))
        return;
    plan_files(plan, &folder, before,
               arrived != NULL ? setup_host_named(&folder.cluster, arrived) : NULL);
    setup_add_file(plan, SETUP_REPLACE, list, NULL, 0644,
                   setup_print(plan, &folder.cluster, NULL, NULL));
    /* Such a file would let the host's old address or name in again. */
    EACH_ITEM(row, before) {
        const char *file = setup_text(plan, "%s/%s.join", path, gtm_json_str(row, "name", ""));
        char real[PATH_MAX]; /* programs run in the root folder */
        if (access(file, F_OK) == 0 && realpath(path, real) != NULL)
            SETUP_ADD_RUN(plan, NULL, "rm", setup_text(plan, "%s%s", real, file + strlen(path)));
    }
}
