/* origin.h: replication origins, with which an applier stores its position in the target.
 *
 * The state of an origin names the session that has set it up. Another session can take it over
 * once no live node lists that session. Each commit checks the owner under a row lock, so a former
 * owner commits nothing after its successor has read the position (journal.md, J9).
 */
#ifndef CAIRN_SERVER_REPLICATION_ORIGIN_H
#define CAIRN_SERVER_REPLICATION_ORIGIN_H

#include "server/builtin/host_answer.h"
#include "server/replication/origin_store.h"

/* Answers the functions from HOST_ORIGIN_CREATE to HOST_ORIGIN_STATUS. */
int origin_call(struct host_answer *a, enum host_func func, struct err *err) MUST_CHECK;
/* Adds the rows of a system table, if it is one about origins. */
int origin_add_rows(struct session *s, uint32_t table_oid, struct system_rows *rows,
                    struct err *err) MUST_CHECK;
/* Advances the session's origin in its transaction, which is about to commit, and returns its
 * state. Fails with object_in_use (55006) if another session has taken it over. */
int origin_join_commit(struct task *task, struct session *s, struct origin *state,
                       struct err *err) MUST_CHECK;

#endif
