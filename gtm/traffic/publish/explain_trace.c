/* SPDX-License-Identifier: Apache-2.0
 *
 * See explain_trace.h.
 */
#include "gtm/traffic/publish/explain_trace.h"

#include <math.h>
#include <string.h>

void gtm__trace_begin(struct gtm__trace *trace, struct gtm_json *root)
{
    *trace = (struct gtm__trace){.steps = gtm_json_add_array(root, "steps")};
    trace->stages = gtm_json_add_array(root, "stages");
}

void gtm__trace_say(void *arg, enum policy_stage kind, const char *sentence)
{
    static const char *const words[] = {"info", "passed", "reached"};
    struct gtm__trace *trace = arg;
    struct gtm_json *stage = gtm_json_append_object(trace->stages);
    gtm_json_append_str(trace->steps, sentence);
    gtm_json_add_str(stage, "text", sentence);
    gtm_json_add_str(stage, "kind", words[kind]);
}

/* A region that is met again, by another pool, keeps its place. When that pool serves there,
 * nothing is in the way of those who go there. */
void gtm__trace_meet(void *arg, unsigned region, const char *why, bool passed)
{
    struct gtm__trace *trace = arg;
    struct gtm__trace_stop *stop = &trace->stops[region];
    if (trace->routed)
        return;
    if (!stop->met) {
        trace->order[trace->count++] = (uint16_t)region;
        *stop = (struct gtm__trace_stop){.met = true, .passed = passed, .why = why};
    } else if (passed && !stop->passed) {
        stop->passed = true;
        stop->why = why;
    }
    stop->serves = stop->serves || !why;
}

void gtm__trace_send(struct gtm__trace *trace, unsigned region, double share)
{
    if (trace->routed)
        return;
    if (!trace->stops[region].met)
        gtm__trace_meet(trace, region, NULL, false);
    trace->stops[region].share += share;
}

static void add_stop(const struct gtm__trace *trace, const struct gtm_region *region,
                     const struct gtm__trace_stop *stop, bool shifted, struct gtm_json *one)
{
    const char *why = stop->share > 0 && stop->serves ? NULL : stop->why;
    /* To steering a shift is a shed and a share, as a full region and a recovery are. */
    bool moved = shifted && why && (!strcmp(why, "full") || !strcmp(why, "held"));
    gtm_json_add_str(one, "region", region->name);
    gtm_json_add_str(one, "state", stop->share > 0 ? "chosen" : stop->passed ? "skipped" : "later");
    gtm_json_add_str(one, "why", moved ? "shifted" : why);
    if (trace->from.has_point && region->has_location)
        gtm_json_add_num(
            one, "km",
            round(gtm_distance_km(trace->from.lat, trace->from.lon, region->lat, region->lon)));
    else
        gtm_json_add_null(one, "km");
    gtm_json_add_num_if(one, "share", stop->share > 0, round(stop->share * 1e9) / 1e9);
}

void gtm__trace_end(const struct gtm__trace *trace, const struct gtm_intent *intent,
                    const unsigned *shifted, struct gtm_json *root)
{
    struct gtm_json *route = gtm_json_add_array(root, "route");
    /* Of several ways, those regions that none of them came to stand last. */
    for (int later = 0; later <= 1; later++) {
        for (size_t i = 0; i < trace->count; i++) {
            unsigned r = trace->order[i];
            const struct gtm__trace_stop *stop = &trace->stops[r];
            if ((stop->share <= 0 && !stop->passed) == later)
                add_stop(trace, &intent->regions[r], stop, shifted && shifted[r] > 0,
                         gtm_json_append_object(route));
        }
    }
}
