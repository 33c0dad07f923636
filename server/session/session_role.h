/* session_role.h: the role that a session acts as, and the privilege checks that can deny it
 * access.
 *
 *     login role -> SET SESSION AUTHORIZATION -> SET ROLE -> owner of the running code
 *                   session_user                             current_user
 *
 * Each step overrides those before it. The two SET values are stored in the settings snapshot, so
 * SET LOCAL, savepoints and rollbacks treat them like any other setting. session.role_oid and the
 * related fields are derived from them whenever the catalog view is rebuilt.
 */
#ifndef CAIRN_SERVER_SESSION_SESSION_ROLE_H
#define CAIRN_SERVER_SESSION_SESSION_ROLE_H

#include "planner/catalog/privilege/acl.h"
#include "server/session/session.h"

/* Recomputes the session user and the current user from the settings and from the catalog in
 * s->view. Returns false if the role that logged in has been dropped. */
bool session_role_follow(struct session *s);
/* Runs SET ROLE, or SET SESSION AUTHORIZATION if `of_session` is true. A NULL `name` means RESET.
 */
int session_role_set(struct session *s, const char *name, bool of_session, bool local,
                     struct err *err) MUST_CHECK;
/* Makes `role` the current user until the next call, and forbids SET ROLE meanwhile. A role of 0
 * returns to the user that the settings determine. Returns the previous value, which the caller
 * passes in to undo the change. The catalog view must be refreshed before any name is looked up. */
uint32_t session_act_as(struct session *s, uint32_t role);

/* Returns 0 if `allowed` is true. Otherwise fails with insufficient_privilege (42501) and the
 * formatted message. */
int session_require(struct session *s, bool allowed, struct err *err, const char *fmt, ...)
    PRINTF_LIKE(4, 5) MUST_CHECK;
/* Checks that the current user has at least one of `privileges` on the object. Returns 0 for an
 * object that does not exist, which the caller must report itself. */
int session_need(struct session *s, enum acl_kind kind, uint32_t oid, uint32_t privileges,
                 struct err *err) MUST_CHECK;
/* Returns true if the current user has the privileges of `role`. */
bool session_acts_as(const struct session *s, uint32_t role);
/* Checks the USAGE privilege on every schema that the parse tree names explicitly. `skipped` is the
 * node for a name that is being created and is exempt, or NULL. */
int session_need_schemas(struct session *s, const struct ast_node *tree, const void *skipped,
                         struct err *err) MUST_CHECK;
/* Checks that the current user may change a setting. Some settings are reserved for superusers and
 * for roles that have been granted SET on them. */
int session_need_setting(struct session *s, const char *name, struct err *err) MUST_CHECK;

/* Runs a statement like session_run_nested, but ignores table privileges and row-level security
 * policies. */
int session_run_trusted(struct task *task, struct session *s, const struct ast_node *stmt,
                        const char *text,
                        int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                        uint64_t *affected, struct err *err) MUST_CHECK;

#endif
