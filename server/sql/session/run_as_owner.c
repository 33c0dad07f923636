/* run_as_owner.c: switches a session to an object's owner for a security-restricted operation, and
 * back. */
#include "server/sql/session/run_as_owner.h"

#include "server/sql/session/session_role.h"

void run_as_owner_begin(struct session *s, uint32_t owner, struct run_as_owner *loan)
{
    *loan = (struct run_as_owner){.runs_as_owner = owner != s->role_oid};
    if (!loan->runs_as_owner)
        return;
    loan->ran_as_owner = s->who.runs_as_owner;
    s->who.runs_as_owner = true;
    loan->acting = session_act_as(s, owner);
    loan->n_portals = s->portals.count;
    loan->deferred = s->txn.deferred_trigger_count;
    loan->settings = session_settings_ref(s->settings);
    loan->settings_session = session_settings_ref(s->settings_session);
}

int run_as_owner_end(struct session *s, struct run_as_owner *loan, int rc, struct err *err)
{
    if (!loan->runs_as_owner)
        return rc;
    session_settings_unref(s->settings);
    session_settings_unref(s->settings_session);
    s->settings = loan->settings;
    s->settings_session = loan->settings_session;
    s->type_env = s->settings->env;
    s->who.runs_as_owner = loan->ran_as_owner;
    session_act_as(s, loan->acting);
    if (rc ||
        (s->txn.deferred_trigger_count == loan->deferred && s->portals.count == loan->n_portals))
        return rc;
    return err_set(
        err, ERR_INSUFFICIENT_PRIVILEGE, "cannot %s within security-restricted operation",
        s->portals.count == loan->n_portals ? "fire deferred trigger" : "open or close a cursor");
}

static const char *name_restricted(const struct ast_node *stmt)
{
    switch (ast_tag_of(stmt)) {
    case AST_prepare_stmt:
        return "PREPARE";
    case AST_deallocate_stmt:
        return "DEALLOCATE";
    case AST_discard_stmt:
        return "DISCARD";
    case AST_close_stmt:
        return "CLOSE";
    case AST_listen_stmt:
        return "LISTEN";
    case AST_unlisten_stmt:
        return "UNLISTEN";
    default:
        return NULL;
    }
}

int run_as_owner_check_statement(const struct session *s, const struct ast_node *stmt,
                                 struct err *err)
{
    const char *name = s->who.runs_as_owner ? name_restricted(stmt) : NULL;
    if (!name)
        return 0;
    return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                   "cannot execute %s within security-restricted operation", name);
}
