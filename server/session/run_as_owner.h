/* run_as_owner.h: runs code that another role has written with that role's privileges, as a
 * security-restricted operation.
 *
 * Index expressions and the query of a materialized view are their owner's code. When a command
 * evaluates them, that code must not leave anything in the session that would later run with the
 * calling role's privileges. Examples are a deferred trigger, a cursor, a prepared statement or a
 * changed search path. Temporary objects are refused too. A deferred check of a constraint may
 * stay, because it runs as the role that queued it (deferred_events.h).
 */
#ifndef CAIRN_SERVER_SESSION_RUN_AS_OWNER_H
#define CAIRN_SERVER_SESSION_RUN_AS_OWNER_H

#include "server/session/session.h"

struct run_as_owner {
    /* False if the owner is already the current user, in which case nothing was changed. */
    bool runs_as_owner;
    bool ran_as_owner;
    uint32_t acting;
    size_t n_portals;
    uint64_t deferred, first_own_portal;
    struct session_settings *settings, *settings_session;
};

/* Keeps a current user that lacks the rights of `owner` from choosing what names mean in code that
 * is about to run as `owner`. The search path gets pg_catalog first and pg_temp last. If
 * `home_schema` is 0, the path keeps only schemas that no role without those rights can add to, or
 * has added to. For the trigger of a foreign key action, `home_schema` is its table's schema. The
 * path then has that schema, public, and those in which the user cannot create objects. The change
 * lasts like SET LOCAL. run_as_owner_begin includes this call. */
void run_as_owner_guard_path(struct session *s, uint32_t owner, uint32_t home_schema);
/* Acts as SET LOCAL search_path. */
MUST_CHECK int run_as_owner_set_path(struct session *s, const char *path, struct err *err);

/* Makes `owner` the current user until run_as_owner_end, and saves the session's previous state in
 * *loan. */
void run_as_owner_begin(struct session *s, uint32_t owner, struct run_as_owner *loan);
/* Restores the current user and the settings that run_as_owner_begin saved. Returns `rc`, or fails
 * with insufficient_privilege (42501) if the code queued a deferred trigger or changed the number
 * of open cursors. */
int run_as_owner_end(struct session *s, struct run_as_owner *loan, int rc,
                     struct err *err) MUST_CHECK;
/* Fails if the session is running as an owner and `stmt` would change the session in a way that
 * cannot be undone, as PREPARE or LISTEN would. */
int run_as_owner_check_statement(const struct session *s, const struct ast_node *stmt,
                                 struct err *err) MUST_CHECK;

#endif
