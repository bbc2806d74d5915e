/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmd as process 1 of a container, which ends when that process does. So process 1 does not serve:
 * it starts the gtmd that does, reaps whatever is left to it, and passes signals on. Children of
 * gtmd are gtmd's, so nobody takes an exit status that another waits for.
 *
 * Each gtmd that serves holds one end of a socket pair, the line, and gives it to its successor
 * with the last word of a hand-over. Over it the new one says that signals are for it now, and how
 * it ends, since one that was started from outside the container is nobody's child there. Process 1
 * ends when nobody holds the line any more, as the last one did; 128 + N after signal N.
 *
 * The main thread. Without such a process 1 all here does nothing.
 */
#ifndef GTM_DAEMON_INIT_H
#define GTM_DAEMON_INIT_H

/* Before any thread. Process 1 does not return, its child does. 0, or an errno. */
int gtmd_init_begin(void);
/* The line, borrowed; -1: there is none. */
int gtmd_init_line(void);
/* This process serves in the place of the one from which it has the line. Takes fd. */
void gtmd_init_took_over(int fd);
/* It is about to end so. */
void gtmd_init_ends(int exit_code);

#endif
