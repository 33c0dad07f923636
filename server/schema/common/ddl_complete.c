/* ddl_complete.c: completes a table or domain before it is stored. */
#include "server/schema/common/ddl_complete.h"

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/relation_part.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"

static bool has_newer_constraint(const struct cat_object *obj)
{
    for (const struct cat_column *c = NULL; (c = not_null_next(obj, c));)
        if (c->null_constraint.is_explicit || c->null_constraint.comment)
            return true;
    const struct cat_relation *r = obj->relation;
    for (uint32_t i = 0; r && i < r->n_constraints; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        if (c->not_enforced || c->has_period ||
            (c->kind == CONTYPE_EXCLUSION && r->partition_key.n))
            return true;
    }
    return false;
}

static void remove_newer_properties(struct cat_object *obj)
{
    struct cat_relation *r = obj->relation;
    for (struct cat_column *c = NULL; (c = not_null_next(obj, c));)
        c->null_constraint = (struct cat_not_null){0};
    not_null_assign_names(obj, NULL);
    if (!r)
        return;
    r->unlogged = false;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        r->columns[i].storage = r->columns[i].compression = 0;
        r->columns[i].statistics_target = 0;
    }
}

void ddl_complete_copied_keys(const struct ddl *d, const struct cat_object *old,
                              struct cat_object *obj)
{
    const struct cat_object *parent = is_partition(obj) ? partition_parent(d->view, obj) : NULL;
    if (!parent || d->alters_only)
        return;
    for (uint32_t i = old ? old->relation->n_constraints : 0; i < obj->relation->n_constraints;
         i++) {
        struct cat_constraint *c = &obj->relation->constraints[i];
        c->inherited |= c->kind != CONTYPE_CHECK && partition_match_constraint(obj, c, parent);
    }
}

int ddl_complete(struct ddl *d, const struct cat_object *old, struct cat_object *obj,
                 struct err *err)
{
    const struct store *store = d->s->node->store;
    if (store && store_level(store) < KV_LEVEL_LIVE_DATA) {
        if (!has_newer_constraint(obj)) {
            remove_newer_properties(obj);
            return 0;
        }
        if (kv_level_known(d->task, d->s->node->kv, KV_LEVEL_LIVE_DATA,
                           "store this kind of constraint", err))
            return err->code;
    }
    bool has_lost_parent = old && old->relation &&
                           (obj->relation->n_parents < old->relation->n_parents ||
                            (old->parent_oid && !obj->parent_oid));
    for (struct cat_column *c = NULL; (c = not_null_next(obj, c));) {
        if (has_lost_parent || c->null_constraint.is_derived)
            c->null_constraint.inherited &= not_null_count_parents(d->view, obj, c) > 0;
        c->null_constraint.is_derived = false;
    }
    ddl_complete_copied_keys(d, old, obj);
    not_null_assign_names(obj, d->view);
    return 0;
}
