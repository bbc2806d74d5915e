/* SPDX-License-Identifier: Apache-2.0
 *
 * The packets of MySQL's client protocol, and the login to MySQL or MariaDB. There is no I/O here.
 * Internal to health; a connection belongs to one thread.
 *
 * These servers block a host after max_connect_errors handshakes that it has left unfinished, but
 * do not count a wrong password. So every login is taken to its end, if need be as the user
 * gtm_probe, who is meant to be rejected.
 *
 * Connector/C is not used, because it blocks in the TLS handshake, puts no limit on a result, and
 * cannot leave the certificate to verify.h.
 */
#ifndef GTM_HEALTH_PROBE_MYSQL_LOGIN_H
#define GTM_HEALTH_PROBE_MYSQL_LOGIN_H

#include "gtm/base/buf.h"
#include "health/probe/target.h"

#define HEALTH_MYSQL_NONCE_BYTES 20

/* The first bytes of packets. */
enum { HEALTH_MYSQL_OK = 0, HEALTH_MYSQL_EOF = 0xfe, HEALTH_MYSQL_ERR = 0xff };
enum { HEALTH_MYSQL_COM_QUIT = 1, HEALTH_MYSQL_COM_QUERY = 3 };

/* One connection. Zero-initialise it, set the first two lines, and end it with _fini. */
struct health_mysql {
    const char *user, *password, *database; /* borrowed; without a user, gtm_probe logs in */
    bool wants_tls;                         /* if the server offers it */
    struct gtm_buf in;                      /* the owner appends what it receives, with a limit */
    struct gtm_buf out; /* the owner sends it, and then calls _sent; see `failed` for no memory */
    size_t taken;       /* of `in` */
    uint8_t sequence, nonce[HEALTH_MYSQL_NONCE_BYTES];
    bool greeted, uses_tls;
    unsigned rounds;
    char plugin[32]; /* the method of authentication */
};

/* A packet's payload, or the rest of it. It is valid until `in` changes. */
struct health_mysql_packet {
    const uint8_t *data;
    size_t len;
};

struct health_mysql_error {
    unsigned code;
    char text[HEALTH_EVIDENCE_BYTES]; /* as evidence */
    /* What it makes of a check. That this host is blocked says nothing about other clients. */
    enum health_result result;
};

enum health_mysql_step {
    HEALTH_MYSQL_MORE,    /* send `out`, and receive more */
    HEALTH_MYSQL_GREETED, /* call _respond; with uses_tls, first send `out` and begin TLS */
    HEALTH_MYSQL_LOGGED_IN,
    HEALTH_MYSQL_REJECTED,    /* this login; others may succeed */
    HEALTH_MYSQL_UNAVAILABLE, /* the server is full or stops, or it has blocked this host */
    HEALTH_MYSQL_GARBAGE
};

/* Do a connection's first bytes look like a greeting of MySQL, or like an error in its place? */
bool health_mysql_recognise(const void *data, size_t len);
/* Goes on with the login as far as `in` allows. *ret_error is set for REJECTED and UNAVAILABLE. */
enum health_mysql_step health_mysql_login(struct health_mysql *mysql,
                                          struct health_mysql_error *ret_error);
/* Answers the greeting, with the user that is set at this time. */
void health_mysql_respond(struct health_mysql *mysql);
/* Are the passwords of this connection's plugin understood? */
bool health_mysql_knows_plugin(const struct health_mysql *mysql);

/* Takes the next packet from `in`. Returns false if it has not arrived whole. */
bool health_mysql_next(struct health_mysql *mysql, struct health_mysql_packet *ret);
/* Reads a packet that begins with HEALTH_MYSQL_ERR. */
void health_mysql_read_error(struct health_mysql_packet packet, struct health_mysql_error *ret);
void health_mysql_command(struct health_mysql *mysql, char command, const char *text);
/* Wipes and empties `out`, which may hold the password. */
void health_mysql_sent(struct health_mysql *mysql);
void health_mysql_fini(struct health_mysql *mysql);

#endif
