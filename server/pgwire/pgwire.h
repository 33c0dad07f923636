/* pgwire.h: PostgreSQL's frontend/backend protocol 3.0 on a socket.
 *
 * A connection is a state object with an input and an output buffer. While it is idle it has no
 * fiber: the socket's readability starts one, which handles every complete message that has arrived
 * and leaves again. Answers gather in the output buffer and leave in one write when the input is
 * used up; a long result is written as it comes, and waits while the client does not read.
 *
 *   conn.c      bytes, buffers, the life of a connection
 *   startup.c   TLS, the startup packet, the password
 *   message.c   messages to and from the session
 *   rows.c      RowDescription, DataRow
 *
 * Invariants
 * 1. A stranger, who has not logged in, has neither fiber nor buffer before his first byte, then
 * at most 32 KiB beside OpenSSL's; a startup packet is at most 10,000 bytes. He has
 * authentication_timeout, and where strangers are many the oldest makes room.
 * 2. After an error in the extended protocol everything up to Sync is skipped.
 * 3. A message with a bad type, length or layout is 08P01 and ends the connection; the server goes
 * on.
 * 4. Output that was not written yet can be taken back (rewind), which is what lets a statement run
 * again.
 *
 * Fails: nothing reaches the caller: errors end the connection.
 */
#ifndef CAIRN_SERVER_PGWIRE_PGWIRE_H
#define CAIRN_SERVER_PGWIRE_PGWIRE_H

#include "server/statement/statement.h"

struct proxy_list;
struct sock;

/* Serves the connection; owns the socket. On its core. `proxies` may be NULL. */
void pgwire_accept(struct core *core, struct sql_node *node, const struct proxy_list *proxies,
                   struct sock *take_sock);
/* Asks every connection of the running core to end; true when none is left. One that is at work
 * has a moment to end its transaction: call again. */
bool pgwire_stop_core(struct core *core);
/* The following functions do nothing for a session with another kind of client. */
/* Returns the memory of the connection's buffers that is not in the session's account. */
uint64_t pgwire_buffered_bytes(const struct session *s);
/* Gives a session that is being terminated the error out_of_memory (53200) with a static message,
 * and stops waiting for its client. */
void pgwire_end_for_memory(struct session *s, const char *message);

#endif
