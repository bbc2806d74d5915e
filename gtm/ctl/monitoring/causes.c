/* SPDX-License-Identifier: Apache-2.0
 *
 * See causes.h.
 */
#include "gtm/ctl/monitoring/causes.h"

#include "gtm/base/mem.h"
#include "gtm/ctl/reply.h"

#include <string.h>

/* NULL: it names none. */
static const struct gtm_json *because_of(const struct gtm_json *problem)
{
    const struct gtm_json *because = gtm_json_get(problem, "because_of");

    return gtm_json_type(because) == GTM_JSON_OBJECT ? because : NULL;
}

/* NULL: it stands alone, also when its cause is not listed or has a cause itself. */
static const struct gtm_json *cause_of(const struct gtm_json *problems,
                                       const struct gtm_json *problem)
{
    const struct gtm_json *because = because_of(problem);

    for (const struct gtm_json *p = gtm_json_first(problems); because != NULL && p != NULL;
         p = gtm_json_next(p))
        if (ctl_same(p, because, "name") && ctl_same(p, because, "subject") &&
            because_of(p) == NULL)
            return p;
    return NULL;
}

static struct gtm_json *follower(const struct gtm_json *problem, const struct gtm_json *cause)
{
    struct gtm_json *row = gtm_json_object();
    char *detail = gtm_asprintf("because %s: %s", gtm_json_str(cause, "title", "of the one above"),
                                ctl_text(problem, "detail"));

    EACH_ITEM(m, problem)
        if (detail != NULL && strcmp(gtm_json_key(m), "detail") == 0)
            gtm_json_add_str(row, "detail", detail);
        else
            gtm_json_add(row, gtm_json_key(m), gtm_json_copy(m));
    gtm_free(detail);
    return row;
}

struct gtm_json *ctl_under_causes(const struct gtm_json *problems)
{
    const struct gtm_json **causes = gtm_calloc(gtm_json_count(problems) + 1, sizeof(*causes));
    struct gtm_json *rows = causes != NULL ? gtm_json_array() : NULL;
    const struct gtm_json *first = rows != NULL ? gtm_json_first(problems) : NULL;
    size_t i = 0;

    for (const struct gtm_json *p = first; p != NULL; p = gtm_json_next(p))
        causes[i++] = cause_of(problems, p);
    i = 0;
    for (const struct gtm_json *p = first; p != NULL; p = gtm_json_next(p)) {
        size_t k = 0;
        if (causes[i++] != NULL)
            continue;
        gtm_json_append(rows, gtm_json_copy(p));
        for (const struct gtm_json *f = first; f != NULL; f = gtm_json_next(f))
            if (causes[k++] == p)
                gtm_json_append(rows, follower(f, p));
    }
    gtm_free(causes);
    return rows;
}
