/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver of a log voter, a synchronous standby that keeps only WAL and has no database;
 * replication/core/member/log_voter.h says why it is safe. It is the WAL keeper of keeper_int.h,
 * whose peer threads write to a chain of files instead of a single one.
 *
 *     voter.c         inspections and actions                        the driver's thread
 *     voter_chain.c   the files                                      any thread
 *     voter_serve.c   gives a standby's agent the WAL that it lacks  threads of its own
 *     voter_fetch.c   that agent's side                              the standby's driver
 *
 * Each file of the chain is a keeper's file. Its name is its start_lsn, and it ends where the next
 * one starts. A new file begins with each timeline, and at the first record in each WAL segment.
 * Functions fail as those of postgresql_int.h do.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_VOTER_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_VOTER_INT_H

#include "replication/driver/channel.h"
#include "replication/driver/postgresql/keeper_int.h"

/* --- voter_chain.c. The folder is pg->data. --- */

/* Where `lsn` lies in the chain: the start of the file that holds it, and of the next; 0 = none. */
struct pg_chain_place {
    uint64_t lsn, at, next;
};
bool pg_chain_find(struct pg *pg, uint64_t lsn, struct pg_chain_place *ret);
/* Whether a file of the chain could have that name. */
bool pg_chain_is_file(const char *name);
/* An open file of the chain, and where its WAL ends. */
struct pg_chain_file {
    int fd;
    struct pg_file_header header;
    uint64_t end_lsn;
};
/* Opens the file that holds `lsn`. The caller closes ret->fd, which is -1 if there is no such
 * file. */
bool pg_chain_open(struct pg *pg, uint64_t lsn, struct pg_chain_file *ret);
/* Reads from `lsn`, at most to the end of that file. Returns the length, or 0 if that fails. */
size_t pg_chain_read(struct pg *pg, const struct pg_chain_file *file, uint64_t lsn, void *out,
                     size_t bytes);
/* Deletes files that end well before `lsn`, for a moment at most. *ret_first_lsn is where the first
 * file starts. From *ret_from_lsn on, no file is missing or too short. Both are 0 without files. */
bool pg_chain_prune(struct pg *pg, uint64_t lsn, uint64_t *ret_first_lsn, uint64_t *ret_from_lsn);
/* Saves the WAL from there on as a tail, in segment files that pg_waldump can read. */
bool pg_chain_keep_tail(struct pg *pg, struct repl_position from);

/* The rest needs a keeper that does not run. */
/* Gives the keeper the last file, if there is one, cut to its last whole record. If that file
 * begins a new log, the earlier ones are deleted. */
bool pg_chain_load(struct pg *pg);
/* Cuts the keeper's file to what counts, after its stream has ended. */
bool pg_chain_trim(struct pg *pg);
/* Gives the keeper a new last file. */
bool pg_chain_add(struct pg *pg, const struct pg_file_header *header);
/* Deletes all WAL after `lsn`, and loads what is left. */
bool pg_chain_cut(struct pg *pg, uint64_t lsn);
/* Deletes all files of the chain. */
bool pg_chain_clear(struct pg *pg);

/* --- voter_fetch.c. The standby sends a struct pg_file_header with its position. The voter answers
 * with the header for the standby's keeper file, and then sends the WAL up to the end of that
 * timeline. If it cannot continue that position, the answer has timeline 0 and the start of its
 * chain. --- */
/* Derives the key that both sides use from the system identifier and the replication password. */
bool pg_voter_key(struct pg *pg, struct repl_channel_key *ret);
/* Receives one such header, on either side. */
bool pg_voter_receive_header(struct pg *pg, struct repl_channel *channel,
                             struct pg_file_header *ret);

/* --- voter_serve.c --- */
struct pg_voter_server;
/* Returns a socket that listens on this member's port, for close; -1 is a failure. *ret_everywhere:
 * it listens on all interfaces, because the member's host is no address of this machine. */
int pg_voter_listen(struct pg *pg, bool *ret_everywhere);
/* Starts *server if it is NULL, and starts it again if the address or the password has changed. */
bool pg_voter_serve(struct pg *pg, struct pg_voter_server **server);
bool pg_voter_listens_on_all(const struct pg_voter_server *server);
/* Stops the server, waits for its threads, and frees it. NULL is fine. */
void pg_voter_end_server(struct pg_voter_server *server);

#endif
