/* advisory_home.h: chooses the Raft groups that hold the advisory locks of a database.
 *
 *     tablespace A   ──>   B, formerly A   ──>   B
 *     lock in A            lock in A and B       lock in B
 *
 * The home of a tablespace is its first group, and that of pg_default is the system group. A
 * database that moves passes through the state in the middle. Nodes in neighboring states share a
 * group, so no lock has two holders even if a node learns of a step late.
 * tests/model/advisory_home_explorer.c checks the protocol. A standby follows the steps without
 * waiting for its own sessions, so these also lock every key in its system group.
 *
 * Invariants (transactions.md, L11):
 * 1. After it has locked a key, a session reads the homes again under the catalog lease, and also
 *    locks the key in those that are new.
 * 2. The last step begins after every node knows the middle state, and after the transactions that
 *    then held a lock only in A have ended.
 */
#ifndef CAIRN_SERVER_LOCK_ADVISORY_HOME_H
#define CAIRN_SERVER_LOCK_ADVISORY_HOME_H

#include "server/session/advisory.h"

/* This is the advisory_find_homes of the session's database. */
int advisory_home_find(struct task *task, struct session *s, bool needs_lease,
                       struct advisory_homes *homes, struct err *err) MUST_CHECK;
/* Waits for the transactions of invariant 2. `database` is in the middle state, which every node
 * knows. Sets *are_gone to false if some are left after a few seconds. */
int advisory_home_await(struct task *task, struct sql_node *node, const struct cat_object *database,
                        bool *are_gone, struct err *err) MUST_CHECK;

#endif
