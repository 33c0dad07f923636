/* portal_access.c: enforces privileges and writes audit records when a portal runs. */
#include "server/query/portal/portal_access.h"

#include <string.h>

#include "planner/catalog/privilege/policy.h"
#include "server/session/audit.h"
#include "server/session/session_forward.h"
#include "server/session/session_role.h"

int portal_admit(struct session *s, const struct portal *p, struct err *err)
{
    static const char *const commands[] = {"SELECT", "INSERT", "UPDATE", "DELETE", "MERGE"};
    const struct cached_plan *plan = p->plan;
    /* A constant such as 'now' keeps the value that it had when this session planned it. */
    if (plan->momentary && session_require_origin(s, err))
        return err->code;
    if (s->forward && !s->running && !s->routine_depth)
        s->forward->is_plain_insert = plan->flags & PLAN_PLAIN_INSERT;
    if (plan->refusal) {
        *err = *plan->refusal;
        return err->code;
    }
    if (!(s->who.audited & (AUDIT_READ | AUDIT_WRITE)) || !plan->n_depends ||
        (p->prepared && p->prepared->is_trusted))
        return 0;
    bool has_text = p->prepared && p->prepared->text;
    bool writes = plan->command != PLAN_SELECT || !(plan->flags & PLAN_READ_ONLY);
    audit_statement(
        s, &(struct audit_statement){.class = writes ? AUDIT_WRITE : AUDIT_READ,
                                     .command = commands[plan->command],
                                     .text = has_text ? p->prepared->text : s->statement_text,
                                     .len = has_text ? p->prepared->len : strlen(s->statement_text),
                                     .objects = plan->depends,
                                     .n_objects = plan->n_depends});
    return 0;
}

static bool is_violation(const struct err *err)
{
    return strncmp(err_sqlstate(err->code), "23", 2) == 0 ||
           err->code == ERR_WITH_CHECK_OPTION_VIOLATION;
}

static bool hides_rows(const struct session *s, const struct cat_object *table)
{
    return policies_apply_to_role(&s->view, table, s->role_oid) ||
           !acl_allows(&s->view, s->role_oid, ACL_OF_TABLE, table->oid, ACL_SELECT);
}

void portal_cut_detail_of(const struct session *s, const struct cat_object *table, struct err *err)
{
    if (!s->who.is_superuser && is_violation(err) && hides_rows(s, table))
        err->detail[0] = 0;
}

void portal_cut_detail(const struct session *s, const struct cached_plan *plan, struct err *err)
{
    if (s->who.is_superuser || !is_violation(err))
        return;
    /* Check the table named in the error as well. A foreign key action may have written it although
     * the plan does not use it. */
    const struct cat_object *named =
        *err->table_name ? catalog_view_relation(&s->view, err->schema_name, err->table_name)
                         : NULL;
    bool hides = named && named->relation->schema && hides_rows(s, named);
    for (uint32_t i = 0; i < plan->n_depends; i++) {
        const struct cat_object *table = catalog_view_object(&s->view, plan->depends[i]);
        bool is_written = plan->locks[i] >= KV_ROW_EXCLUSIVE;
        if (table && table->relation && (is_written || !named || table->relation->partition_key.n))
            hides |= table->relation->schema ? hides_rows(s, table)
                                             : policies_apply_to_role(&s->view, table, s->role_oid);
    }
    if (hides)
        err->detail[0] = 0;
}
