/* ddl_virtual.c: checks the definitions and the uses of virtual generated columns. */
#include "server/schema/common/ddl_virtual.h"

#include "planner/bind/binder.h"
#include "planner/catalog/index_kind.h"
#include "storage/kv_cluster_version.h"
#include "types/stored/stored_text.h"
#include "types/type/user_type.h"

static int explain_user_defined(const char *noun, struct err *err)
{
    return err_detail(err,
                      "Virtual generated columns that make use of user-defined %ss are not yet "
                      "supported.",
                      noun);
}

static int check_definition(struct ddl *d, const struct cat_object *table,
                            const struct cat_column *c, struct err *err)
{
    if (c->domain_oid || type_is_user(c->type_oid)) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "virtual generated column \"%s\" cannot have a %s type", c->name,
                c->domain_oid ? "domain" : "user-defined");
        return c->domain_oid ? err->code : explain_user_defined("type", err);
    }
    for (struct stored_ref ref = stored_text_refs(c->generated_expr); stored_text_next(&ref);) {
        const struct cat_column *input =
            ref.kind == STORED_COLUMN ? cat_column_at(table->relation, ref.attnum) : NULL;
        const struct cat_object *used =
            ref.kind == STORED_OBJECT ? catalog_view_object(d->view, ref.oid) : NULL;
        bool is_type = input ? input->domain_oid || type_is_user(input->type_oid)
                             : used && (used->type || used->relation);
        if (!is_type && !(used && (used->function || used->class_oid == CLASS_OPERATOR)))
            continue;
        const char *noun = is_type ? "type" : "function";
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "generation expression uses user-defined %s", noun);
        return explain_user_defined(noun, err);
    }
    if (d->restores_all)
        return 0;
    struct binder b;
    struct expr *value;
    bind_init(&b, &d->po, d->arena);
    return bind_stored_value(&b, table, bind_object_rel(&b, table)->number, c->generated_expr, c,
                             &value, err);
}

/* Returns the kind of the objects that would need a stored value of the column, or NULL. */
static const char *find_use(const struct cat_relation *r, int32_t attnum)
{
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (index_uses(&r->indexes[i], attnum))
            return r->indexes[i].primary          ? "primary keys"
                   : r->indexes[i].constraint_oid ? "unique constraints"
                                                  : "indexes";
    for (uint32_t i = 0; i < r->n_constraints; i++)
        for (uint32_t k = 0; r->constraints[i].kind == 'f' && k < r->constraints[i].n_columns; k++)
            if (r->constraints[i].columns[k] == attnum)
                return "foreign key constraints";
    return NULL;
}

int ddl_virtual_check(struct ddl *d, const struct cat_object *table, struct err *err)
{
    const struct cat_relation *r = table->relation;
    for (uint32_t i = 0; r && i < r->n_columns; i++) {
        if (!r->columns[i].is_virtual)
            continue;
        const char *use = find_use(r, r->columns[i].attnum);
        if (use)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "%s on virtual generated columns are not supported", use);
        if (check_definition(d, table, &r->columns[i], err))
            return err->code;
    }
    return 0;
}

int ddl_virtual_check_kinds(const char *column, bool is_parent_virtual, bool is_child_virtual,
                            enum err_code code, struct err *err)
{
    if (is_parent_virtual == is_child_virtual)
        return 0;
    err_set(err, code, "column \"%s\" inherits from generated column of different kind", column);
    return err_detail(err, "Parent column is %s, child column is %s.",
                      is_parent_virtual ? "VIRTUAL" : "STORED",
                      is_child_virtual ? "VIRTUAL" : "STORED");
}

struct ast_constraint *ddl_find_clause(const struct ast_column_def *def,
                                       enum ast_constraint_kind kind)
{
    for (uint32_t i = 0; i < ast_count(def->constraints); i++)
        if (ast_to(constraint, def->constraints->items[i])->kind == kind)
            return ast_to(constraint, def->constraints->items[i]);
    return NULL;
}

int ddl_virtual_check_override(const struct ast_column_def *inherited,
                               const struct ast_column_def *own, struct err *err)
{
    const struct ast_constraint *above = ddl_find_clause(inherited, AST_CONSTR_GENERATED);
    const struct ast_constraint *below = ddl_find_clause(own, AST_CONSTR_GENERATED);
    bool has_default = ddl_find_clause(own, AST_CONSTR_DEFAULT);
    if (above && (has_default || ddl_find_clause(own, AST_CONSTR_IDENTITY)))
        return err_set(err, ERR_INVALID_COLUMN_DEFINITION,
                       "column \"%s\" inherits from generated column but specifies %s", own->name,
                       has_default ? "default" : "identity");
    if (!below)
        return 0;
    if (above)
        return ddl_virtual_check_kinds(own->name, above->is_virtual, below->is_virtual,
                                       ERR_INVALID_COLUMN_DEFINITION, err);
    err_set(err, ERR_INVALID_COLUMN_DEFINITION,
            "child column \"%s\" specifies generation expression", own->name);
    return err_hint(err, "A child table column cannot be generated unless its parent column is.");
}
