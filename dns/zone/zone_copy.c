/* SPDX-License-Identifier: Apache-2.0
 *
 * A zone that is kept elsewhere is taken as it comes (struct dns_zone_spec, dynamics_win): what
 * cannot be served is left out with a warning, and the rest is the zone; whoever has the copy can
 * seldom change what the primary sends. Records that a dynamic name stands for give way to it.
 */
#include "dns/zone/zone_build.h"

static bool has(const struct dns__build *b, const struct dns__bnode *node, uint16_t type)
{
    const struct dns__rec *r = dns__first_rec(b, node);

    while (r != NULL && (r->type != type || r->dropped))
        r = dns__next_rec(b, r);
    return r != NULL;
}

static void leave_out(struct dns__build *b, const struct dns__bnode *node, struct dns__rec *rec,
                      const char *why)
{
    char text[DNS_NAME_TEXT_MAX];

    rec->dropped = true;
    b->hidden++;
    dns__build_say(b, GTM_SEV_WARNING, rec, "%s, type %u, is left out: %s",
                   dns_name_text(node->name, text), rec->type, why);
}

/* Dynamic names answer instead of what stands there. What could not stand beside them goes, too: a
 * CNAME, or everything beside a dynamic one. */
void dns__give_way(struct dns__build *b, const struct dns__bnode *node)
{
    bool dynamic = false, cname = false;

    for (const struct dns__rec *r = dns__first_rec(b, node); r != NULL; r = dns__next_rec(b, r)) {
        dynamic |= r->rdata == NULL;
        cname |= r->rdata == NULL && r->type == DNS_TYPE_CNAME;
    }
    for (struct dns__rec *s = dynamic ? dns__first_rec(b, node) : NULL; s != NULL;
         s = dns__next_rec(b, s)) {
        bool hidden = s->type == DNS_TYPE_CNAME || (cname && !dns__beside_cname(s->type));
        for (const struct dns__rec *r = dns__first_rec(b, node); r != NULL && !hidden;
             r = dns__next_rec(b, r))
            hidden = r->rdata == NULL && r->type == s->type;
        if (!hidden || s->rdata == NULL || s->dropped)
            continue;
        s->dropped = true;
        b->hidden++;
    }
}

/* Below a DNAME only it answers (RFC 6672 2.4), and dynamic names. */
static void below_dname(struct dns__build *b, struct dns__bnode *node)
{
    const struct dns__bnode *parent = &b->nodes[node->parent];

    node->below_dname = parent->below_dname || has(b, parent, DNS_TYPE_DNAME);
    if (!node->below_dname)
        return;
    node->gone = !node->steered;
    for (struct dns__rec *r = dns__first_rec(b, node); r != NULL; r = dns__next_rec(b, r))
        if (r->rdata != NULL && !r->dropped)
            leave_out(b, node, r, "it lies below a DNAME");
}

/* One CNAME and nothing beside it; but the top and delegations live by their other records. */
static void only_one(struct dns__build *b, const struct dns__bnode *node, bool top)
{
    const struct dns__rec *cname = NULL, *dname = NULL;
    bool needed = top || has(b, node, DNS_TYPE_NS);

    for (struct dns__rec *r = dns__first_rec(b, node); r != NULL; r = dns__next_rec(b, r)) {
        if (r->dropped || r->rdata == NULL)
            continue;
        if (r->type == DNS_TYPE_CNAME && (needed || cname != NULL))
            leave_out(b, node, r, needed ? "a CNAME cannot stand there" : "it is a second CNAME");
        else if (r->type == DNS_TYPE_CNAME)
            cname = r;
        else if (r->type == DNS_TYPE_DNAME && dname != NULL)
            leave_out(b, node, r, "it is a second DNAME");
        else if (r->type == DNS_TYPE_DNAME)
            dname = r;
    }
    for (struct dns__rec *r = cname != NULL ? dns__first_rec(b, node) : NULL; r != NULL;
         r = dns__next_rec(b, r))
        if (!r->dropped && r->rdata != NULL && !dns__beside_cname(r->type))
            leave_out(b, node, r, "a CNAME stands there");
}

void dns__zone_copy(struct dns__build *b)
{
    for (size_t i = b->nodes_count; i-- > 0;) { /* children come after their parents */
        struct dns__bnode *node = &b->nodes[i];
        for (const struct dns__rec *r = dns__first_rec(b, node); r != NULL; r = dns__next_rec(b, r))
            node->steered |= r->rdata == NULL;
        if (node->steered && i > 0)
            b->nodes[node->parent].steered = true;
    }
    for (size_t i = 0; i < b->nodes_count; i++) {
        dns__give_way(b, &b->nodes[i]);
        only_one(b, &b->nodes[i], i == 0);
        if (i > 0)
            below_dname(b, &b->nodes[i]);
    }
}
