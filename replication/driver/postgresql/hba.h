/* SPDX-License-Identifier: Apache-2.0
 *
 * What the rules of a pg_hba.conf mean: what they demand of replication, and whether one server
 * lets in everybody whom another does. Any input is safe. Pure, any thread.
 *
 * The rules come as text, with a line for each rule for TCP, in the file's order, and for facts:
 *
 *     12 hostssl shop,sales app,+staff 10.0.0.0/8 scram-sha-256+ca    line 12; also +full, +map
 *     0 ident SYSTEM_NAME ROLE    of a map that a rule uses
 *     ssl TLSv1.2                 ssl is on, with this lowest version
 *     ca                          ssl_ca_file is set
 *     md5                         some role has an MD5 password
 *     member +staff ann
 *
 * A digest is such a text without what does not concern clients. Where it would be too long, rules
 * become "#LINE HASH" ("!LINE HASH" if they reject), and all that is left then "... HASH".
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_HBA_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_HBA_H

#include "replication/driver/postgresql/formats.h"

/* A borrowed part of a text, without a NUL. */
struct pg_token {
    const char *at;
    size_t len;
};
enum { PG_PLAIN = 1, PG_TLS = 2, PG_GSSENC = 4 };
/* One rule. The enum above has the bits of `transports`. */
struct pg_rule {
    unsigned line;
    struct pg_token text; /* without the line's number */
    unsigned transports;  /* 0: it is a line of pg_ident.conf */
    struct pg_token databases, users, origin, method;
    unsigned protection; /* enum repl_protection: what it asks for by itself */
    bool rejects, mapped;
    int family; /* 0: the origin is a name or a keyword */
    unsigned bits;
    uint8_t address[16];
};
/* Reads the next rule at *at, and advances it. The rule points into the text. False: the end. */
bool pg_rule_next(const char **at, struct pg_rule *ret);
bool pg_token_is(struct pg_token word, const char *text);
/* Whether a list with commas has that item. */
bool pg_list_has(struct pg_token list, const char *item);
/* Finds a line that is `fact`, or begins with it and a space. Returns the line's rest, or NULL. */
const char *pg_rules_fact(const char *rules, const char *fact);

/* Returns the protection (enum repl_protection) that the rules demand of the other members, which
 * have streamed as `user` ("" = unknown). Rules that name gtm's role come first. *ret_own: such a
 * rule has a method that gtm cannot set up, so that letting the role in is left to the owner.
 * `otherwise` is added if no rule lets a member in. */
unsigned pg_rules_demand(const char *rules, const struct repl_spec *spec, int me, const char *user,
                         unsigned otherwise, bool *ret_own);

/* Writes the digest of the rules of member `me`. Its own addresses count as rejected, so that no
 * standby need let them in. */
void pg_rules_digest(const char *rules, const struct repl_member *me, char out[REPL_CLIENTS_BYTES]);
/* Compares the `rules` of standby `me` with its primary's digest. Appends the first few things that
 * they do not let in to `lacks`, joined by commas. Returns false if not all could be compared. */
bool pg_rules_compare(const char *digest, const char *rules, const struct repl_member *me,
                      struct gtm_buf *lacks);

#endif
