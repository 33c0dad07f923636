/* run_as_owner.h: running what another role has written, as that role, for a command of ours.
 *
 * An index's expressions and a materialized view's query are their owner's code. Who has them
 * computed must not get back a session in which that code goes on as himself: by a trigger that
 * waits for COMMIT, a cursor, a prepared statement, or a search path.
 */
#ifndef CAIRN_SERVER_SQL_SESSION_RUN_AS_OWNER_H
#define CAIRN_SERVER_SQL_SESSION_RUN_AS_OWNER_H

#include "server/sql/session/session.h"

struct session_loan {
    bool is_lent; /* else the owner is the current user, and nothing was changed */
    bool was_lent;
    uint32_t acting;
    size_t n_portals;
    uint64_t deferred;
    struct session_settings *settings, *settings_session;
};

void session_lend(struct session *s, uint32_t owner, struct session_loan *loan);
/* Gives the settings back. Returns rc, or 42501 where something was left behind. */
int session_reclaim(struct session *s, struct session_loan *loan, int rc,
                    struct err *err) MUST_CHECK;
/* Refuses, during a loan, a statement whose effect on the session could not be taken back. */
int session_loan_admit(const struct session *s, const struct ast_node *stmt,
                       struct err *err) MUST_CHECK;

#endif
