/* ddl_inherit.c: links child tables to their parents and keeps them compatible. */
#include "server/schema/partition/ddl_inherit.h"

#include <assert.h>
#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/relation_part.h"
#include "server/schema/common/ddl_virtual.h"
#include "storage/kv_cluster_version.h"
#include "types/stored/stored_text.h"

static const struct cat_object *now(const struct ddl *d, uint32_t oid)
{
    return catalog_view_object(d->view, oid);
}

/* ---- checks for becoming a child ---- */

int ddl_inherit_check_type(const struct cat_column *above, const struct cat_object *table,
                           struct err *err)
{
    const struct cat_column *own = cat_column_named(table->relation, above->name);
    if (!own)
        return err_set(err, ERR_DATATYPE_MISMATCH, "child table is missing column \"%s\"",
                       above->name);
    if (own->type_oid != above->type_oid || own->typmod != above->typmod ||
        own->domain_oid != above->domain_oid)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "child table \"%s\" has different type for column \"%s\"", table->name,
                       above->name);
    if (own->collation != above->collation)
        return err_set(err, ERR_COLLATION_MISMATCH,
                       "child table \"%s\" has different collation for column \"%s\"", table->name,
                       above->name);
    if (own->is_virtual && !above->generated_expr)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "column \"%s\" in child table must not be a generated column", above->name);
    if (above->is_virtual && !own->generated_expr)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "column \"%s\" in child table must be a generated column", above->name);
    return ddl_virtual_check_kinds(above->name, above->is_virtual, own->is_virtual,
                                   ERR_DATATYPE_MISMATCH, err);
}

int ddl_inherit_check_column(const struct cat_column *above, const struct cat_object *table,
                             struct err *err)
{
    const struct cat_column *own = cat_column_named(table->relation, above->name);
    if (ddl_inherit_check_type(above, table, err))
        return err->code;
    if (not_null_is_inheritable(above) &&
        (own->null_constraint.no_inherit || (above->not_null && own->null_constraint.not_valid)))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "constraint \"%s\" conflicts with %s constraint on child table \"%s\"",
                       own->null_constraint.name,
                       own->null_constraint.no_inherit ? "non-inherited" : "NOT VALID",
                       table->name);
    if (not_null_is_inheritable(above) && !not_null_is_enforced(own))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "column \"%s\" in child table must be marked NOT NULL", above->name);
    if (above->generated_expr && !own->generated_expr)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "column \"%s\" in child table must be a generated column", above->name);
    return 0;
}

static int check_check(const struct cat_object *parent, const struct cat_constraint *c,
                       const struct cat_object *table, bool is_new, struct err *err)
{
    const struct cat_constraint *own = cat_constraint_named(table, c->name);
    if (!own || own->kind != CONTYPE_CHECK)
        return err_set(err, ERR_DATATYPE_MISMATCH, "child table is missing constraint \"%s\"",
                       c->name);
    if (!partition_match_constraint(parent, c, table))
        return err_set(err, is_new ? ERR_DUPLICATE_OBJECT : ERR_DATATYPE_MISMATCH,
                       "child table \"%s\" has different definition for check constraint \"%s\"",
                       table->name, c->name);
    if (own->no_inherit || (c->validated && !own->validated) ||
        (own->not_enforced && !c->not_enforced))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "constraint \"%s\" conflicts with %s constraint on child table \"%s\"",
                       c->name,
                       own->no_inherit     ? "non-inherited"
                       : own->not_enforced ? "NOT ENFORCED"
                                           : "NOT VALID",
                       table->name);
    return 0;
}

static int check_shape(const struct catalog_view *view, const struct cat_object *parent,
                       const struct cat_object *table, bool is_new, struct err *err)
{
    const struct cat_relation *r = parent->relation;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        if (c->dropped)
            continue;
        if (ddl_inherit_check_column(c, table, err))
            return err->code;
        const struct cat_column *own = cat_column_named(table->relation, c->name);
        if (view->pg_version >= PG_18 && own->generated_expr && !c->generated_expr)
            return err_set(err, ERR_DATATYPE_MISMATCH,
                           "column \"%s\" in child table must not be a generated column", c->name);
    }
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (inherit_passes(&r->constraints[i]) &&
            check_check(parent, &r->constraints[i], table, is_new, err))
            return err->code;
    return 0;
}

struct level {
    struct level *next;
    const struct cat_object *table;
};

static struct level *add_once(struct ddl *d, struct level *all, const struct cat_object *table)
{
    for (const struct level *l = all; l; l = l->next)
        if (l->table == table)
            return all;
    struct level *one = arena_new(d->arena, struct level);
    *one = (struct level){all, table};
    return one;
}

/* Returns the number of tables in the longest inheritance chain that starts at `table`, toward its
 * ancestors if `up` is set and otherwise toward its descendants. */
static uint32_t count_levels(struct ddl *d, const struct cat_object *table, bool up)
{
    const struct cat_object *other;
    uint32_t n = 0;
    for (struct level *l = add_once(d, NULL, table); l; n++) {
        struct level *next = NULL;
        for (; l; l = l->next) {
            for (uint32_t i = 0; up && (other = inherit_parent(d->view, l->table, i)); i++)
                next = add_once(d, next, other);
            for (uint64_t at = 0; !up && (other = inherit_next(d->view, l->table, &at));)
                next = add_once(d, next, other);
        }
        l = next;
    }
    return n;
}

static int check_place(struct ddl *d, const struct cat_object *parent,
                       const struct cat_object *table, struct err *err)
{
    const struct cat_object **family;
    if (is_partitioned(parent) || is_partition(parent))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot inherit from %s \"%s\"",
                       is_partitioned(parent) ? "partitioned table" : "partition", parent->name);
    if (temp_is_schema(d->view, parent->namespace_oid) &&
        !temp_is_schema(d->view, table->namespace_oid))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot inherit from temporary relation \"%s\"",
                       parent->name);
    if (inherits_from(table, parent->oid))
        return err_set(err, ERR_DUPLICATE_TABLE,
                       "relation \"%s\" would be inherited from more than once", parent->name);
    for (uint32_t n = inherit_family(d->view, table, d->arena, &family); n-- > 0;) {
        if (family[n]->oid != parent->oid)
            continue;
        err_set(err, ERR_DUPLICATE_TABLE, "circular inheritance not allowed");
        return err_detail(err, "\"%s\" is already a child of \"%s\".", parent->name, table->name);
    }
    if (count_levels(d, parent, true) + count_levels(d, table, false) > PARTITION_DEPTH_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "table inheritance can be at most %d levels deep", PARTITION_DEPTH_MAX);
    return 0;
}

/* ---- inherited and local definitions ---- */

static int put_if(struct ddl *d, bool changed, const struct cat_object *table,
                  struct cat_object *take_copy, struct err *err)
{
    if (changed)
        return ddl_put(d, table, take_copy, err);
    cat_object_unref(take_copy);
    return 0;
}

int ddl_inherit_mark_new(struct ddl *d, const struct cat_object *before, struct err *err)
{
    const struct cat_object *table = now(d, before->oid);
    struct cat_object *copy = cat_object_copy(table);
    struct cat_relation *r = copy->relation;
    bool changed = false;
    for (uint32_t i = before->relation->n_columns; i < r->n_columns; i++)
        changed = r->columns[i].inherited = true;
    for (struct cat_constraint *c = r->constraints; c && c < r->constraints + r->n_constraints;
         c++) {
        if (inherit_passes(c) && !cat_constraint_by_oid(before, c->oid))
            changed = c->inherited = true;
    }
    return put_if(d, changed, table, copy, err);
}

/* Returns whether the parent `old` of `table` has since dropped its column `name`. */
static bool has_dropped(const struct ddl *d, const struct cat_object *old,
                        const struct cat_object *table, const char *name)
{
    return old && inherits_from(table, old->oid) && cat_column_named(old->relation, name) &&
           !cat_column_named(now(d, old->oid)->relation, name);
}

/* `only` is the earlier version of a table that was altered with ONLY, or NULL. A column that it
 * has dropped becomes local even if another parent still has it. */
static int mark_orphans_local(struct ddl *d, const struct cat_object *table,
                              const struct cat_object *only, struct err *err)
{
    struct cat_object *copy = cat_object_copy(table);
    struct cat_relation *r = copy->relation;
    bool changed = false;
    for (struct cat_column *c = r->columns; c && c < r->columns + r->n_columns; c++) {
        bool orphan = c->inherited && (!inherit_count_column(d->view, copy, c->name) ||
                                       has_dropped(d, only, table, c->name));
        c->inherited &= !orphan;
        changed |= orphan;
    }
    for (struct cat_constraint *c = r->constraints; c && c < r->constraints + r->n_constraints;
         c++) {
        bool orphan = c->inherited && !inherit_count_constraint(d->view, copy, c);
        c->inherited &= !orphan;
        changed |= orphan;
    }
    if (changed && ddl_lock_object(d, table->oid, KV_ACCESS_EXCLUSIVE, err)) {
        cat_object_unref(copy);
        return err->code;
    }
    return put_if(d, changed, table, copy, err);
}

/* ---- INHERIT and NO INHERIT ---- */

int ddl_inherit_link(struct ddl *d, uint32_t parent_oid, uint32_t oid, bool is_new, struct err *err)
{
    const struct cat_object *parent = now(d, parent_oid), *table = now(d, oid);
    if (check_place(d, parent, table, err) || check_shape(d->view, parent, table, is_new, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    struct cat_relation *r = copy->relation;
    uint32_t *parents = arena_array(copy->arena, uint32_t, r->n_parents + 1);
    if (r->n_parents)
        memcpy(parents, r->parents, r->n_parents * sizeof *parents);
    parents[r->n_parents++] = parent_oid;
    r->parents = parents;
    if (ddl_put(d, table, copy, err))
        return err->code;
    copy = cat_object_copy(parent);
    copy->relation->had_heirs = true;
    return ddl_put(d, parent, copy, err);
}

static int unlink_child(struct ddl *d, const struct cat_object *parent,
                        const struct cat_object *table, struct err *err)
{
    if (!inherits_from(table, parent->oid))
        return err_set(err, ERR_UNDEFINED_TABLE,
                       "relation \"%s\" is not a parent of relation \"%s\"", parent->name,
                       table->name);
    struct cat_object *copy = cat_object_copy(table);
    struct cat_relation *r = copy->relation;
    r->n_parents = 0;
    for (uint32_t i = 0; i < table->relation->n_parents; i++)
        if (table->relation->parents[i] != parent->oid)
            r->parents[r->n_parents++] = table->relation->parents[i];
    if (ddl_put(d, table, copy, err) || ddl_put(d, parent, cat_object_copy(parent), err))
        return err->code;
    return mark_orphans_local(d, now(d, table->oid), NULL, err);
}

int ddl_inherit_alter(struct ddl *d, const struct cat_object *table,
                      const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_object *parent;
    uint32_t oid = table->oid;
    if (is_partition(table) || is_partitioned(table) || table->relation->of_type)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot change inheritance of %s",
                       is_partition(table)     ? "a partition"
                       : is_partitioned(table) ? "partitioned table"
                                               : "typed table");
    if (ddl_find(d, ast_to(range_var, cmd->def), "rf", KV_SHARE_UPDATE_EXCLUSIVE, false, &parent,
                 err))
        return err->code;
    return cmd->kind == AST_AT_INHERIT ? ddl_inherit_link(d, parent->oid, oid, false, err)
                                       : unlink_child(d, parent, now(d, oid), err);
}

/* ---- what a child table must keep ---- */

/* Fails if the child `table` lacks or has changed a column or check that it inherits from `parent`.
 * `old` is the child before the statement if the statement targeted it, and otherwise NULL. */
static int check_kept(const struct cat_object *parent, const struct cat_object *old,
                      const struct cat_object *table, struct err *err)
{
    const struct cat_relation *r = parent->relation;
    for (const struct cat_column *c = r->columns; c && c < r->columns + r->n_columns; c++) {
        const struct cat_column *was = old ? cat_column_named(old->relation, c->name) : NULL,
                                *own = cat_column_named(table->relation, c->name);
        if (c->dropped || !ddl_inherit_check_type(c, table, err))
            continue;
        bool dropped = was && cat_column_at(table->relation, was->attnum)->dropped;
        return err_set(err, ERR_INVALID_TABLE_DEFINITION, "cannot %s inherited column \"%s\"",
                       own       ? "alter"
                       : dropped ? "drop"
                                 : "rename",
                       c->name);
    }
    for (const struct cat_constraint *c = r->constraints;
         c && c < r->constraints + r->n_constraints; c++) {
        if (!inherit_passes(c))
            continue;
        if (!cat_constraint_named(table, c->name))
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "cannot drop or rename inherited constraint \"%s\" of relation \"%s\"",
                           c->name, table->name);
        if (check_check(parent, c, table, true, err))
            return err->code;
    }
    return 0;
}

static int refuse_only(const struct cat_object *table, struct err *err)
{
    err_set(err, ERR_INVALID_TABLE_DEFINITION, "the child tables of \"%s\" must be changed too",
            table->name);
    return err_hint(err, "Do not specify the ONLY keyword.");
}

int ddl_inherit_finish_alter(struct ddl *d, const struct cat_object *old, bool only,
                             struct err *err)
{
    const struct cat_object **family, *parent;
    uint32_t n = inherit_family(d->view, now(d, old->oid), d->arena, &family);
    for (uint32_t i = 0; i < n; i++) {
        if (!inherit_is_child(family[i]))
            continue;
        for (uint32_t k = 0; (parent = inherit_parent(d->view, family[i], k)); k++)
            if (check_kept(parent, i ? NULL : old, family[i], err))
                return i && only ? refuse_only(old, err) : err->code;
        if (task_check(d->task, err) || mark_orphans_local(d, family[i], only ? old : NULL, err))
            return err->code;
    }
    return 0;
}

/* ---- redeclaring an inherited check ---- */

static int enforce_check(struct ddl *d, const struct cat_object *table, struct cat_object *copy,
                         struct cat_constraint *check, bool validates, struct err *err)
{
    check->not_enforced = false;
    check->validated = validates;
    if (validates && ddl_validate_check(d, table, check, err))
        return err->code;
    return ddl_oblige_writers(d, table, copy, err);
}

/* Verifies that the newly declared check `said` has the same definition as the inherited check of
 * the same name, and marks the inherited one as locally defined. */
static int mark_check_local(struct ddl *d, const struct cat_object *table,
                            const struct ast_constraint *said, struct err *err)
{
    const struct cat_constraint *had = cat_constraint_named(table, said->name);
    const char *bound;
    struct expr *tree;
    if (bind_table_expr(&d->po, ast_copy(d->arena, said->expr), table, TYPE_BOOL, "CHECK", d->arena,
                        &bound, &tree, err))
        return err->code;
    assert(had);
    if (!stored_text_equal(bound, had->check_expr))
        return err_set(err, ERR_DUPLICATE_OBJECT,
                       "constraint \"%s\" for relation \"%s\" already exists", had->name,
                       table->name);
    if (said->no_inherit ||
        (!had->not_enforced && (said->not_enforced || (!said->not_valid && !had->validated))))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "constraint \"%s\" conflicts with %s constraint on relation \"%s\"",
                       had->name,
                       said->no_inherit     ? "inherited"
                       : said->not_enforced ? "NOT ENFORCED"
                                            : "NOT VALID",
                       table->name);
    session_notice(d->s, "NOTICE", ERR_OK, "merging constraint \"%s\" with inherited definition",
                   had->name);
    struct cat_object *copy = cat_object_copy(table);
    struct cat_constraint *own = cat_constraint_named(copy, said->name);
    assert(own);
    own->inherited = false;
    int rc = own->not_enforced && !said->not_enforced
                 ? enforce_check(d, table, copy, own, !said->not_valid, err)
                 : 0;
    return ddl_put_unless(rc, d, table, copy, err);
}

int ddl_inherit_add_check(struct ddl *d, const struct cat_object *table,
                          const struct ast_constraint *said, bool *merged, struct err *err)
{
    const struct cat_constraint *had = cat_constraint_named(table, said->name);
    *merged = said->kind == AST_CONSTR_CHECK && had && had->inherited;
    return *merged ? mark_check_local(d, table, said, err) : 0;
}
