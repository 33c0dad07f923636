/* ddl_alter_constraint.c: ALTER CONSTRAINT for foreign keys. */
#include "server/schema/table/ddl_alter_constraint.h"

#include <string.h>

/* Both tables get a new version, because the plans that write either one contain the checks. */
static int toggle_enforcement(struct ddl *d, uint32_t oid, uint32_t index, struct err *err)
{
    const struct cat_object *old = catalog_view_object(d->view, oid);
    uint32_t parent_oid = old->relation->constraints[index].ref_table;
    /* This also blocks the writers of the parent's partitions before the rows are read. */
    if (ddl_lock_object(d, parent_oid, KV_SHARE_ROW_EXCLUSIVE, err) ||
        ddl_reference(d, parent_oid, oid, true, err))
        return err->code;
    old = catalog_view_object(d->view, oid);
    struct cat_object *copy = cat_object_copy(old);
    struct cat_constraint *key = &copy->relation->constraints[index];
    key->not_enforced = !key->not_enforced;
    key->validated = !key->not_enforced;
    int rc = key->validated ? ddl_validate_foreign_key(d, old, key, err) : 0;
    if (!rc)
        rc = ddl_oblige_writers(d, old, copy, err);
    return ddl_put_unless(rc, d, old, copy, err);
}

int ddl_alter_constraint(struct ddl *d, const struct cat_object *old,
                         const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct ast_constraint *clause = ast_to(constraint, cmd->def);
    const struct cat_relation *r = old->relation;
    uint32_t at = 0;
    if (d->alters_only && r->partition_key.n &&
        (clause->sets_enforcement || d->view->pg_version >= PG_18))
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "constraint must be altered in child tables too");
    while (at < r->n_constraints && strcmp(r->constraints[at].name, cmd->name) != 0)
        at++;
    if (at == r->n_constraints)
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "constraint \"%s\" of relation \"%s\" does not exist", cmd->name, old->name);
    if (r->constraints[at].kind != 'f' && clause->sets_enforcement)
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       "cannot alter enforceability of constraint \"%s\" of relation \"%s\"",
                       cmd->name, old->name);
    if (r->constraints[at].kind != 'f' || clause->sets_inheritance)
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       "constraint \"%s\" of relation \"%s\" is not a %s constraint", cmd->name,
                       old->name, clause->sets_inheritance ? "not-null" : "foreign key");
    if (clause->sets_deferrability) {
        struct cat_object *copy = cat_object_copy(old);
        copy->relation->constraints[at].deferrable = clause->deferrable;
        copy->relation->constraints[at].initially_deferred = clause->initially_deferred;
        if (ddl_put(d, old, copy, err))
            return err->code;
    }
    if (!clause->sets_enforcement || clause->not_enforced == r->constraints[at].not_enforced)
        return 0;
    return toggle_enforcement(d, old->oid, at, err);
}
