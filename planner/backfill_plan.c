#include "planner/backfill_plan.h"

#include "planner/catalog/object_borrow.h"
#include "planner/opt/node/opt.h"
#include "types/func/library_version.h"

/* Returns a copy of `table` whose only indexes are its primary key and `x`. */
static const struct cat_object *copy_with_only_index(const struct cat_object *table,
                                                     const struct cat_index *x, struct arena *arena)
{
    struct cat_object *copy = arena_new(arena, struct cat_object);
    *copy = cat_object_borrow(table);
    struct cat_relation *r = copy->relation = arena_memdup(arena, table->relation, sizeof *r);
    const struct cat_index *primary = phys_primary(r);
    r->indexes = arena_array(arena, struct cat_index, 2);
    r->n_indexes = 0;
    if (primary)
        r->indexes[r->n_indexes++] = *primary;
    r->indexes[r->n_indexes++] = *x;
    return copy;
}

/* Returns a copy of `table` without storage, whose only constraint is an immediate `key`. */
static const struct cat_object *copy_with_only_key(const struct cat_object *table,
                                                   const struct cat_constraint *key,
                                                   struct arena *arena)
{
    struct cat_object *copy = arena_new(arena, struct cat_object);
    *copy = cat_object_borrow(table);
    struct cat_relation *r = copy->relation = arena_memdup(arena, table->relation, sizeof *r);
    r->schema = NULL;
    r->distribution_column = 0;
    r->constraints = arena_memdup(arena, key, sizeof *key);
    r->constraints->deferrable = false;
    r->n_constraints = 1;
    return copy;
}

/* Fails unless this node's libraries may compute the entries of the table's indexes. */
static int check_stamps(const struct cat_relation *r, struct arena *arena, struct err *err)
{
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        if (library_stamp_check(x->keys->libraries, LIBRARY_FIT_WRITABLE, x->name, arena, err))
            return err->code;
    }
    return 0;
}

int plan_fill(const struct fill_request *wish, const struct planner_options *options,
              struct arena *arena, struct plan *out, struct err *err)
{
    struct binder b;
    struct catalog_view as_owner = *options->view;
    struct planner_options own = *options;
    as_owner.role_oid = wish->table->owner;
    own.view = &as_owner;
    bind_init(&b, &own, arena);
    struct planner p = {.b = &b, .opt = &own, .arena = arena, .writes = true};
    struct rel *rel = bind_object_rel(
        &b, wish->index ? copy_with_only_index(wish->table, wish->index, arena) : wish->table);
    if (wish->foreign_key)
        rel->object = copy_with_only_key(wish->table, wish->foreign_key, arena);
    bool computes_entries = wish->index || !(wish->foreign_key || wish->only_checks);
    if (computes_entries && check_stamps(rel->object->relation, arena, err))
        return err->code;

    const struct cat_relation *r = wish->table->relation;
    struct pnode *source = node_new(&p, PLAN_OP_SOURCE, NULL, NULL);
    struct pnode *fill = node_new(&p, PLAN_OP_FILL, source, NULL);
    source->n_outs =
        row_width(r) + cat_hidden_column_count(r) - (r->hidden_rowid && !wish->has_row_ids);
    source->outs = arena_array(arena, struct expr *, source->n_outs + 1);
    for (uint32_t i = 0; i < source->n_outs; i++)
        source->outs[i] =
            expr_column(arena, rel->number, i, rel->columns[i].type, rel->columns[i].typmod);
    if (wish->only_checks) {
        source->n_outs = 1;
        source->outs[0] = expr_const_null(arena, TYPE_BYTEA, -1);
    }
    fill->rel = rel;
    fill->fill = wish->only_checks   ? PLAN_FILL_NOTHING
                 : wish->foreign_key ? PLAN_FILL_REFERENCES
                 : wish->shared      ? PLAN_FILL_SHARED
                 : wish->index       ? PLAN_FILL_INDEX
                                     : PLAN_FILL_ALL;
    int rc = emit_plan(&p, &(struct query){.command = PLAN_INSERT}, fill, out, err);
    out->refusal = b.refusal;
    return rc;
}
