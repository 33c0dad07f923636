/* run_as_owner.c: switches a session to an object's owner for a security-restricted operation, and
 * back. */
#include "server/sql/session/run_as_owner.h"

#include "server/sql/session/session_role.h"

void session_lend(struct session *s, uint32_t owner, struct session_loan *loan)
{
    *loan = (struct session_loan){.is_lent = owner != s->role_oid};
    if (!loan->is_lent)
        return;
    loan->was_lent = s->who.is_lent;
    s->who.is_lent = true;
    loan->acting = session_act_as(s, owner);
    loan->n_portals = s->portals.count;
    loan->deferred = s->txn.deferred_trigger_count;
    loan->settings = session_settings_ref(s->settings);
    loan->settings_session = session_settings_ref(s->settings_session);
}

int session_reclaim(struct session *s, struct session_loan *loan, int rc, struct err *err)
{
    if (!loan->is_lent)
        return rc;
    session_settings_unref(s->settings);
    session_settings_unref(s->settings_session);
    s->settings = loan->settings;
    s->settings_session = loan->settings_session;
    s->type_env = s->settings->env;
    s->who.is_lent = loan->was_lent;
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

int session_loan_admit(const struct session *s, const struct ast_node *stmt, struct err *err)
{
    const char *name = s->who.is_lent ? name_restricted(stmt) : NULL;
    if (!name)
        return 0;
    return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                   "cannot execute %s within security-restricted operation", name);
}
