/* SPDX-License-Identifier: Apache-2.0
 *
 * Reading global/pg_control. The layouts of the versions that gtm knows are parsed in place. For a
 * later version, that version's pg_controldata reads the file, and only when the file has changed,
 * because a shutdown polls it.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <poll.h>

#define CONTROL_BYTES_MAX (1u << 20)
#define TRIES             5 /* the server writes the file in place, so a read may be torn */

static void on_output_line(void *text, const char *line)
{
    gtm_buf_addf(text, "%s\n", line);
}

/* Every failure is GTM_EUNSUPPORTED, since it says nothing against the data. */
static bool run_controldata(struct pg *pg, const char *folder, struct pg_control *ret)
{
    struct gtm_buf text = {0};
    struct pg_tool tool = {.on_line = on_output_line, .ctx = &text};
    uint64_t end_ms = pg_now_ms() + PG_ACT_MS;
    bool ok = pg_tool_start(pg, &tool, (const char *[]){"pg_controldata", "-D", folder, NULL});
    while (ok && !pg_tool_poll(&tool, 5) && pg_now_ms() < end_ms && text.len < CONTROL_BYTES_MAX)
        continue;
    pg_tool_end(&tool);
    if (ok && !(tool.succeeded && text.len && !text.failed))
        ok = pg_fail(pg, GTM_EIO, "pg_controldata failed on %s: %s", folder, tool.message);
    const char *lacking = ok ? pg_parse_controldata(text.data, ret) : NULL;
    if (lacking)
        ok = pg_fail(pg, GTM_EPARSE,
                     "pg_controldata of PostgreSQL %u gives no usable \"%s\" for %s: run it to see "
                     "why, and upgrade gtm if the file is intact",
                     pg->version, lacking, folder);
    if (!ok)
        pg->err.code = GTM_EUNSUPPORTED;
    gtm_buf_fini(&text);
    return ok;
}

static bool parse_control(struct pg *pg, const char *folder, const char *data, size_t len,
                          struct pg_control *ret)
{
    char hash[GTM_SHA256_HEX_BYTES];
    if (pg->version <= PG_VERSION_KNOWN)
        return pg_parse_control(data, len, ret) ||
               pg_fail(
                   pg, GTM_ECORRUPT,
                   "%s/global/pg_control is damaged: move the data away to have the member rebuilt",
                   folder);
    if (!gtm_sha256_hex(data, len, hash))
        return pg_fail(pg, GTM_EUNSUPPORTED, "out of memory");
    if (!pg_same(hash, pg->controldata_hash)) {
        /* The program may see a newer file than was hashed; the next call then asks again. */
        pg->controldata_hash[0] = '\0';
        if (!run_controldata(pg, folder, &pg->controldata))
            return false;
        memcpy(pg->controldata_hash, hash, sizeof(hash));
    }
    *ret = pg->controldata;
    return true;
}

bool pg_read_control_in(struct pg *pg, const char *folder, struct pg_control *ret)
{
    struct pg_path path = pg_path("%s/global/pg_control", folder);
    bool ok = false;
    for (int tries = 0; !ok && tries < TRIES; tries++) {
        char *data;
        size_t len;
        poll(NULL, 0, tries > 0);
        if (gtm_fs_read(path.s, CONTROL_BYTES_MAX, &data, &len, &pg->err) != 0)
            return false;
        ok = parse_control(pg, folder, data, len, ret);
        gtm_free(data);
        if (!ok && pg->err.code != GTM_ECORRUPT && tries)
            break; /* a program that hangs must not cost its time-out five times */
    }
    return ok;
}

bool pg_read_control(struct pg *pg)
{
    return pg_read_control_in(pg, pg->data, &pg->control);
}
