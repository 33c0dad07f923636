/* session_role.h: as whom a session acts, and the one door through which it is refused.
 *
 *     login role -> SET SESSION AUTHORIZATION -> SET ROLE -> the owner of what runs
 *                   session_user                             current_user
 *
 * Each goes over those before it. The two SETs lie in the settings' snapshot, so that SET LOCAL,
 * savepoints and rollbacks do to them what they do to every setting. session.role_oid and its kin
 * follow from that whenever the view is made anew.
 *
 * With `privileges = report` a refusal is counted and written to the audit log, and the statement
 * goes on: so every check ends in session_refuse, and goes on if that returns 0.
 */
#ifndef CAIRN_SERVER_SQL_SESSION_ROLE_H
#define CAIRN_SERVER_SQL_SESSION_ROLE_H

#include "planner/catalog/privilege/acl.h"
#include "server/sql/session/session.h"

/* By the settings and the catalog of s->view. False: the role that logged in is gone. */
bool session_role_follow(struct session *s);
/* SET ROLE and SET SESSION AUTHORIZATION; name NULL: RESET. */
int session_role_set(struct session *s, const char *name, bool of_session, bool local,
                     struct err *err) MUST_CHECK;
/* Until the next call the current user is `role` (0: as the settings say) and cannot be SET.
 * Returns what to pass then. The view is to be refreshed before a name is looked up. */
uint32_t session_act_as(struct session *s, uint32_t role);

/* err holds a 42501. Returns its code, or 0 where refusals are only reported. */
int session_refuse(struct session *s, struct err *err) MUST_CHECK;
/* Refuses with this message unless `allowed`. */
int session_require(struct session *s, bool allowed, struct err *err, const char *fmt, ...)
    PRINTF_LIKE(4, 5) MUST_CHECK;
/* One of the privileges; an object that is not there is for the caller to report. */
int session_need(struct session *s, enum acl_kind kind, uint32_t oid, uint32_t privileges,
                 struct err *err) MUST_CHECK;
/* Has the current user the privileges of this role, or need it not have them? */
bool session_acts_as(const struct session *s, uint32_t role);
/* USAGE of the schemas that the tree names. skipped: a name that is being made; may be NULL. */
int session_need_schemas(struct session *s, const struct ast_node *tree, const void *skipped,
                         struct err *err) MUST_CHECK;
/* Some settings are for superusers and those who were granted SET on them. */
int session_need_setting(struct session *s, const char *name, struct err *err) MUST_CHECK;

/* session_run_nested without regard to privileges on tables or to policies. */
int session_run_trusted(struct task *task, struct session *s, const struct ast_node *stmt,
                        const char *text,
                        int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                        uint64_t *affected, struct err *err) MUST_CHECK;

#endif
