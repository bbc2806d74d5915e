/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks the keys and types of what Route 53 lists, so that a value of another type is never taken
 * for an absent one. See route53_int.h.
 */
#include "gtm/ctl/import/route53_int.h"

#define MEMBERS_MAX 64

static const struct shape {
    enum gtm_json_type type;
    const char *what, *keys;
} shapes[] = {
    {GTM_JSON_STRING, "a text",
     " Name Type Value SetIdentifier Region Failover HealthCheckId TrafficPolicyInstanceId "
     "HostedZoneId DNSName ContinentCode CountryCode SubdivisionCode AWSRegion LocalZoneGroup "
     "Latitude Longitude CollectionId LocationName IPAddress ResourcePath SearchString "
     "FullyQualifiedDomainName InsufficientDataHealthStatus RoutingControlArn "},
    {GTM_JSON_NUMBER, "a whole number from 0 to 2147483647",
     " TTL Weight Bias Port RequestInterval FailureThreshold HealthThreshold "},
    {GTM_JSON_ARRAY, "a list", " ResourceRecords ChildHealthChecks Regions "},
    {GTM_JSON_BOOL, "true or false",
     " MultiValueAnswer EvaluateTargetHealth MeasureLatency Inverted Disabled EnableSNI "},
    {GTM_JSON_OBJECT, "an object",
     " AliasTarget GeoLocation GeoProximityLocation Coordinates CidrRoutingConfig "
     "AlarmIdentifier "},
};

static const struct shape *shape_of(const char *key)
{
    for (size_t i = 0; i < COUNT(shapes) && *key != 0 && strchr(key, ' ') == NULL; i++)
        for (const char *p = shapes[i].keys; (p = strstr(p + 1, key)) != NULL;)
            if (p[-1] == ' ' && p[strlen(key)] == ' ')
                return &shapes[i];
    return NULL;
}

/* Templates write "300" and "true". Returns the member as it is afterwards. */
static struct gtm_json *unquoted(struct draft *d, struct gtm_json *object, struct gtm_json *member,
                                 enum gtm_json_type type)
{
    const char *text = gtm_json_as_str(member);
    unsigned number;

    if (text == NULL || type == GTM_JSON_STRING)
        return member;
    const char *key = import__textf(d, "%s", gtm_json_key(member));
    bool on = import__among(text, "true");
    if (type == GTM_JSON_NUMBER && import__number(text, INT32_MAX, &number))
        gtm_json_add_i64(gtm_json_without(object, key), key, number);
    else if (type == GTM_JSON_BOOL && (on || import__among(text, "false")))
        gtm_json_add_bool(gtm_json_without(object, key), key, on);
    member = gtm_json_get(object, key);
    if (member == NULL)
        longjmp(d->no_memory, 1);
    return member;
}

static bool fits(const struct gtm_json *member, enum gtm_json_type type)
{
    int64_t number = gtm_json_as_i64(member, INT64_MAX);

    return gtm_json_type(member) == type &&
           (type != GTM_JSON_NUMBER ||
            (number <= INT32_MAX && (number >= 0 || same(gtm_json_key(member), "Bias"))));
}

const char *route53__shape(struct draft *d, struct place at, struct gtm_json *json)
{
    bool object = gtm_json_type(json) == GTM_JSON_OBJECT;
    const char *wrong = NULL;

    if (object && gtm_json_count(json) > MEMBERS_MAX)
        return "it has more than 64 keys";
    for (struct gtm_json *m = gtm_json_first(json), *next; m != NULL && wrong == NULL; m = next) {
        const struct shape *shape = object ? shape_of(gtm_json_key(m)) : NULL;
        next = gtm_json_next(m);
        if (!object) {
            wrong = route53__shape(d, at, m);
        } else if (gtm_json_type(m) == GTM_JSON_NULL) {
            gtm_json_without(json, gtm_json_key(m));
        } else if (shape == NULL) {
            import__say(d, IMPORT_HAND, at, "the key '%.80s' is not known, and is left out",
                        gtm_json_key(m));
        } else {
            m = unquoted(d, json, m, shape->type);
            wrong = fits(m, shape->type)
                        ? route53__shape(d, at, m)
                        : import__textf(d, "%s must be %s", gtm_json_key(m), shape->what);
        }
    }
    return wrong;
}
