/* ddl_complete.c: completes a table or domain before it is stored. */
#include "server/schema/common/ddl_complete.h"

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/older_results.h"
#include "planner/catalog/relation_part.h"
#include "storage/tablet/store.h"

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

bool ddl_may_have_older_writers(const struct ddl *d, const struct cat_object *table)
{
    const struct store *store = d->s->node->store;
    return store && store_level(store) < RESULTS_LEVEL && table->namespace_oid != d->s->temp.oid;
}

void ddl_complete(const struct ddl *d, const struct cat_object *old, struct cat_object *obj)
{
    if (obj->relation && older_results_apply_to_rows(obj->relation) &&
        ddl_may_have_older_writers(d, obj))
        obj->relation->results = RESULTS_UNEXAMINED;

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
}
