/* run_as_owner.c: switches a session to an object's owner for a security-restricted operation, and
 * back. */
#include "server/sql/session/run_as_owner.h"

#include "parser/statement_kind.h"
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
    loan->first_own_portal = s->who.first_own_portal;
    s->who.first_own_portal = s->portal_count;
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
    s->who.first_own_portal = loan->first_own_portal;
    session_act_as(s, loan->acting);
    if (rc ||
        (s->txn.deferred_trigger_count == loan->deferred && s->portals.count == loan->n_portals))
        return rc;
    return err_set(
        err, ERR_INSUFFICIENT_PRIVILEGE, "cannot %s within security-restricted operation",
        s->portals.count == loan->n_portals ? "fire deferred trigger" : "open or close a cursor");
}

int run_as_owner_check_statement(const struct session *s, const struct ast_node *stmt,
                                 struct err *err)
{
    char tag[COMMAND_TAG_BYTES];
    if (!s->who.runs_as_owner || !(statement_traits(stmt) & STMT_CHANGES_SESSION))
        return 0;
    int verb_length = (int)strcspn(statement_tag(stmt, tag), " ");
    return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                   "cannot execute %.*s within security-restricted operation", verb_length, tag);
}
