/* SPDX-License-Identifier: Apache-2.0
 *
 * A mix as a group's MixedInstancesPolicy, which knows a list of types, a number of instances on
 * demand and a share of those above it, but no number for each type. See aws_int.h. Allocation
 * strategies and the launch template stay the user's.
 *
 * A mix with spot instances becomes OnDemandBaseCapacity: its on-demand instances, plus the part of
 * the floor above the mix. The overrides list the on-demand types first, and the more numerous
 * before the less numerous.
 */
#include "gtm/providers/aws/aws_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TYPES_MAX     40  /* of a group */
#define TAG_TYPES_MAX 240 /* bytes: a tag holds 256 */
#define POLICY        "MixedInstancesPolicy"
#define TEMPLATE      POLICY ".LaunchTemplate.LaunchTemplateSpecification"

static const struct gtm_json *overrides(const struct aws *aws)
{
    return gtm_json_first(gtm_json_pointer(aws->described, "/" POLICY "/LaunchTemplate/Overrides"));
}

/* Only a plain list of types, short enough for its tag, can be put back as it was. */
static bool types_are_ours(const struct aws *aws)
{
    const char *kept = aws__tag(aws, AWS_TAG_MIX);
    size_t bytes = 0;
    for (const struct gtm_json *o = overrides(aws); o; o = gtm_json_next(o)) {
        if (!gtm_json_get(o, "InstanceType") || gtm_json_get(o, "LaunchTemplateSpecification"))
            return false;
        bytes += 1 + strlen(gtm_json_str(o, "InstanceType", ""));
    }
    if (kept)
        return kept[strspn(kept, "0123456789 ")] != '\0';
    return bytes > 0 && bytes <= TAG_TYPES_MAX;
}

void aws__mix_now(const struct aws *aws, struct gtm_buf *out)
{
    const struct gtm_json *shares =
        gtm_json_pointer(aws->described, "/" POLICY "/InstancesDistribution");
    int64_t base = aws__count(shares, "OnDemandBaseCapacity");
    int64_t percent = aws__count(shares, "OnDemandPercentageAboveBaseCapacity");
    gtm_buf_addf(out, "%" PRId64 " %" PRId64, base < 0 ? 0 : base, percent < 0 ? 100 : percent);
    for (const struct gtm_json *o = types_are_ours(aws) ? overrides(aws) : NULL; o;
         o = gtm_json_next(o))
        gtm_buf_addf(out, " %s", gtm_json_str(o, "InstanceType", ""));
}

/* A mix has three parts that a user may change one by one: the base, the percent and the types. */
enum { PARTS = 3 };

struct part {
    const char *text; /* with the blank before it */
    size_t len;
    int64_t mark;
};

static struct part part_of(const char *mix, int index)
{
    struct part part = {mix ? mix : "", 0, index + 1};
    for (int i = 0; i <= index; i++) {
        part.text += part.len;
        part.len = strspn(part.text, " ");
        part.len += strcspn(part.text + part.len, i == PARTS - 1 ? "" : " ");
    }
    for (size_t i = 0; i < part.len; i++) /* stored in tags, so it must never change */
        part.mark = (part.mark * 257 + (unsigned char)part.text[i]) % 999983;
    return part;
}

void aws__mix_own(const struct aws *aws, struct gtm_buf *out)
{
    const char *kept = aws__tag(aws, AWS_TAG_MIX);
    struct gtm_buf now = {0};
    aws__mix_now(aws, &now);
    for (int i = 0; i < PARTS; i++) {
        struct part part = part_of(now.data, i);
        if (kept && aws__is_ours(aws, AWS_TAG_OUR_MIX, part.mark))
            part = part_of(kept, i);
        gtm_buf_add(out, part.text, part.len);
    }
    out->failed |= now.failed;
    gtm_buf_fini(&now);
}

/* The mix of now stays ours, since the write may fail. */
void aws__mix_marks(const struct aws *aws, struct gtm_buf *out)
{
    struct gtm_buf now = {0};
    aws__mix_now(aws, &now);
    for (int i = 0; i < PARTS; i++)
        gtm_buf_addf(out, "%s%" PRId64 " %" PRId64, i ? " " : "", part_of(aws->new_mix, i).mark,
                     part_of(now.data, i).mark);
    out->failed |= now.failed;
    gtm_buf_fini(&now);
}

/* The list is also the order of preference on demand. */
static bool before(const struct gtm_act_pool *a, const struct gtm_act_pool *b)
{
    if (a->spot != b->spot)
        return b->spot;
    return a->count != b->count ? a->count > b->count : strcmp(a->type, b->type) < 0;
}

static void add_types(const struct aws *aws, struct gtm_buf *out)
{
    bool taken[GTM_ACT_POOLS_MAX] = {0};
    for (unsigned n = 0; n < TYPES_MAX; n++) {
        const struct gtm_act_pool *first = NULL;
        for (size_t i = 0; i < aws->mix_count; i++)
            if (!taken[i] && (!first || before(&aws->mix[i], first)))
                first = &aws->mix[i];
        if (!first)
            return;
        gtm_buf_addf(out, " %s", first->type);
        for (size_t i = 0; i < aws->mix_count; i++)
            taken[i] = taken[i] || strcmp(aws->mix[i].type, first->type) == 0;
    }
}

/* What the floor has beyond the mix was ordered in a hurry, and is on demand. */
void aws__mix_ordered(const struct aws *aws, struct gtm_buf *out)
{
    int64_t counts[2] = {0, 0};
    for (size_t i = 0; i < aws->mix_count; i++)
        counts[aws->mix[i].spot] += aws->mix[i].count;
    int64_t base = aws->floor - counts[1] > counts[0] ? aws->floor - counts[1] : counts[0];
    if (counts[1] == 0)
        gtm_buf_adds(out, "0 100");
    else
        gtm_buf_addf(out, "%" PRId64 " 0", base < aws->most ? base : aws->most);
    if (types_are_ours(aws))
        add_types(aws, out);
}

static void add_template(const struct aws *aws, struct gtm_buf *form)
{
    const struct gtm_json *template =
        gtm_json_pointer(aws->described, "/" POLICY "/LaunchTemplate/LaunchTemplateSpecification");
    const char *key = gtm_json_get(template, "LaunchTemplateId")
                          ? "LaunchTemplateId"
                          : "LaunchTemplateName"; /* not both */
    aws__form_add(form, gtm_json_str(template, key, ""), TEMPLATE ".%s", key);
    aws__form_add(form, gtm_json_str(template, "Version", "$Default"), TEMPLATE ".Version");
}

bool aws__mix_form(const struct aws *aws, const char *mix, struct gtm_buf *form)
{
    int64_t base = aws__digits(mix, &mix);
    int64_t percent = aws__digits(mix + strspn(mix, " "), &mix);
    unsigned count = 0;
    if (base < 0 || percent < 0 || percent > 100)
        return false;
    aws__form_count(form, base, POLICY ".InstancesDistribution.OnDemandBaseCapacity");
    aws__form_count(form, percent,
                    POLICY ".InstancesDistribution.OnDemandPercentageAboveBaseCapacity");
    for (mix += strspn(mix, " "); *mix && types_are_ours(aws); mix += strspn(mix, " ")) {
        char type[GTM_NAME_MAX + 1];
        size_t len = strcspn(mix, " ");
        snprintf(type, sizeof(type), "%.*s", (int)len, mix);
        aws__form_add(form, type, POLICY ".LaunchTemplate.Overrides.member.%u.InstanceType",
                      ++count);
        mix += len;
    }
    if (count > 0)
        add_template(aws, form);
    return true;
}
