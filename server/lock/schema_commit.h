/* schema_commit.h: lets a session that has seen the rows of a commit see its schema changes too.
 *
 * Rows become visible, and row locks end, before the nodes are told of the new catalog. The commit
 * therefore marks its tables first, and their users wait for the news (schema-changes.md, S37).
 */
#ifndef CAIRN_SERVER_LOCK_SCHEMA_COMMIT_H
#define CAIRN_SERVER_LOCK_SCHEMA_COMMIT_H

#include "server/session/session.h"

/* Marks the tables whose rows the transaction may have written or locked, and their database. The
 * transaction must have shared schema changes, and be about to commit. */
int schema_commit_announce(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* Records the commits that have marked a table on which the transaction holds a lock. */
void schema_commit_note_tables(struct session *s);
/* Records all commits in the session's database, after a statement with unknown tables. */
void schema_commit_note_database(struct session *s);
/* Acts as schema_commit_note_tables. It then waits until the node's catalog has the changes of all
 * recorded commits, as far as they have taken effect. */
int schema_commit_await(struct task *task, struct session *s, struct err *err) MUST_CHECK;

#endif
