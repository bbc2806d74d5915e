/* SPDX-License-Identifier: Apache-2.0
 *
 * The texts that MySQL and MariaDB and their agents exchange. Pure; any thread. Every parser takes
 * any bytes up to a NUL.
 */
#ifndef GTM_REPLICATION_DRIVER_MYSQL_FORMATS_H
#define GTM_REPLICATION_DRIVER_MYSQL_FORMATS_H

#include "gtm/base/buf.h"

/* --- GTIDs --- */

#define MS_ORIGINS_MAX 1024u

/* A set of GTIDs, as one entry for each origin. MySQL's origin is a server's UUID with its tag,
 * here as a hash. MariaDB's is a domain, in which a position implies all earlier transactions. */
struct ms_gtids {
    size_t count;
    struct ms_origin {
        uint32_t key;
        uint32_t server_id; /* MariaDB: who wrote the last one */
        uint64_t transactions, last;
    } origins[MS_ORIGINS_MAX];
};

/* Returns the FNV-1a hash of the text, without regard to case. */
uint32_t ms_hash(const char *text, size_t len);
/* Continues a 64-bit FNV-1a hash with the text and its NUL. Case counts. */
uint64_t ms_hash_more(uint64_t hash, const char *text);
/* Merges "0-1-57,2-3-9", or "UUID:1-5:7,UUID:tag:1", into the set: the larger entry of an origin
 * stays. Returns false if the text is malformed, or has too many origins. */
bool ms_gtids_add(struct ms_gtids *set, const char *text, bool mariadb);
/* Returns the origin with that key. For a missing one it returns an entry without transactions. */
const struct ms_origin *ms_gtids_find(const struct ms_gtids *set, uint32_t key);
/* Returns the number of transactions in the set. */
uint64_t ms_gtids_count(const struct ms_gtids *set);
/* Returns the "reach" of the union of two sets: the sum of its origins' last numbers. A server's
 * reach falls only if it drops transactions. */
uint64_t ms_gtids_reach(const struct ms_gtids *a, const struct ms_gtids *b);
/* Appends the set in MariaDB's notation. */
void ms_gtids_print(const struct ms_gtids *set, struct gtm_buf *out);

/* Writes the digest that a MySQL primary publishes for its standbys. It has the counts of all
 * origins but `own`, the only one that grows. */
void ms_digest_print(const struct ms_gtids *set, uint32_t timeline, uint32_t own, char *out,
                     size_t bytes);
/* Sets *ret to the number of transactions in `executed` that the primary lacks. Origins in
 * `received` came from a primary, up to the last that was received. Returns false if the digest is
 * not of that timeline, or is cut off. */
bool ms_digest_excess(const char *digest, uint32_t timeline, const struct ms_gtids *executed,
                      const struct ms_gtids *received, uint64_t *ret);
/* Whether a digest of that timeline counts more transactions of some origin than `executed`. */
bool ms_digest_has_more(const char *digest, uint32_t timeline, const struct ms_gtids *executed);

/* Whether a row of SHOW BINLOG EVENTS changes data, by its Event_type and Info. True also if that
 * is not sure. */
bool ms_event_changes_data(const char *type, const char *info);
/* Whether an event of the type Query is a COMMIT or a ROLLBACK, by its Info. */
bool ms_query_ends_transaction(const char *info);

/* --- names and options --- */

/* Whether two names mean one setting. It ignores case, takes - for _, and takes MySQL's source and
 * replica for master and slave in `old`. `name` ends at NUL, '=' or a newline. */
bool ms_same_name(const char *name, const char *old);
/* Appends "--loose-a-b=c" as the line "a-b=c". An option without a value gets ON. */
void ms_options_add(struct gtm_buf *options, const char *word, size_t len);
/* Does the same for all options in the output of --print-defaults. */
void ms_options_add_printed(struct gtm_buf *options, const char *printed);
/* Copies the option's last value among those lines, cut to `bytes`. Returns false, with "", if no
 * line has that name. */
bool ms_options_find(const char *options, const char *name, char *out, size_t bytes);
/* Whether two values are the same. ON, 1 and TRUE are one value, and so are their opposites. */
bool ms_same_value(const char *a, const char *b);

/* The keys of `replication_options`: CHANGE MASTER's, in lower case and without MASTER_. */
enum ms_tls_key {
    MS_SSL = 0,
    MS_SSL_VERIFY,
    MS_SSL_CA,
    MS_SSL_CAPATH,
    MS_SSL_CERT,
    MS_SSL_KEY,
    MS_SSL_CRL,
    MS_SSL_CIPHER,
    MS_TLS_KEYS
};
extern const char *const ms_tls_names[MS_TLS_KEYS];
struct ms_tls {
    char values[MS_TLS_KEYS][256]; /* "" = not given; the first two are "1" otherwise */
};
/* Parses a text such as "ssl=1 ssl_ca=/etc/my ca.pem". Returns false for an unknown key, or a value
 * that is invalid or too long. */
bool ms_tls_parse(const char *text, struct ms_tls *ret);

#define MS_VOTER_PREFIX  "gtm_voter_"
#define MS_ACCOUNT_BYTES 33 /* MySQL's limit for user names, and for passwords of replication */
/* Returns the name of the account with which that member acknowledges, in `out`. */
const char *ms_voter_account(const char *member, char out[MS_ACCOUNT_BYTES]);

#endif
