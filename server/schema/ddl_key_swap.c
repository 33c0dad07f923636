/* ddl_key_swap.c: recognizes the replacement of a primary key, and makes its single copy. */
#include "server/schema/ddl_key_swap.h"

#include "base/config/optimization.h"
#include "planner/catalog/physical.h"
#include "server/schema/common/ddl_deferral.h"

/* The other subcommands must not need the rows. If the table has a primary key, a statement that
 * adds one either drops the old one or fails. */
static bool only_drops_and_adds_key(const struct ast_alter_table_stmt *stmt)
{
    bool adds_key = false;
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        switch (cmd->kind) {
        case AST_AT_ADD_CONSTRAINT: {
            const struct ast_constraint *c = ast_to(constraint, cmd->def);
            if (c->kind != AST_CONSTR_PRIMARY || c->deferrable || c->has_period)
                return false;
            adds_key = true;
            break;
        }
        case AST_AT_DROP_CONSTRAINT:
        case AST_AT_DROP_COLUMN:
        case AST_AT_DROP_NOT_NULL:
        case AST_AT_DROP_DEFAULT:
        case AST_AT_SET_DEFAULT:
            break;
        default:
            return false;
        }
    }
    return adds_key;
}

static int run_passes(struct ddl *d, uint32_t oid, const struct ast_alter_table_stmt *stmt,
                      ddl_subcommands *run, struct err *err)
{
    int rc = 0;
    for (enum pass pass = PASS_DROP; pass <= PASS_MISC && !rc; pass++)
        rc = run(d, oid, stmt, pass, err);
    return rc;
}

int ddl_key_swap_run(struct ddl *d, uint32_t oid, const struct ast_alter_table_stmt *stmt,
                     ddl_subcommands *run, struct err *err)
{
    const struct cat_object *old = catalog_view_object(d->view, oid);
    struct ddl_deferral *outer = d->deferral;
    if (!outer || outer->mode != DEFERRAL_DIRECT || !phys_primary(old->relation) ||
        !only_drops_and_adds_key(stmt) || !OPTIMIZATION(key_swap_in_one_copy))
        return run_passes(d, oid, stmt, run, err);
    struct ddl_deferral catalog_only = {.mode = DEFERRAL_SWITCH};
    ddl_oids_add(&catalog_only.tables, oid, d->arena);
    cat_object_ref(old);
    d->deferral = &catalog_only;
    int rc = run_passes(d, oid, stmt, run, err);
    d->deferral = outer;
    if (!rc) {
        const struct cat_object *changed = catalog_view_object(d->view, oid);
        struct cat_object *copy = cat_object_copy(changed);
        rc = ddl_put_unless(ddl_rekey(d, old, copy, err), d, changed, copy, err);
    }
    cat_object_unref(old);
    return rc;
}
