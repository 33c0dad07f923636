/* ddl_inherit_not_null.c: passes changes of NOT NULL constraints on to descendants. */
#include "server/schema/partition/ddl_inherit_not_null.h"

#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/partition/ddl_inherit.h"

static bool has_changed(const struct cat_column *was, const struct cat_column *is,
                        enum not_null_phase phase)
{
    if (phase != NOT_NULL_ADD)
        return !is->dropped && not_null_is_inheritable(was) && !not_null_is_inheritable(is);
    return not_null_is_inheritable(is) &&
           (!not_null_is_inheritable(was) || was->not_null != is->not_null ||
            (is->null_constraint.is_explicit &&
             strcmp(was->null_constraint.name, is->null_constraint.name) != 0));
}

static int follow_removal(struct ddl *d, const struct cat_object *child,
                          const struct cat_column *was, const struct cat_column *is, bool is_only,
                          struct err *err)
{
    const struct cat_column *own = cat_column_named(child->relation, was->name);
    if (!not_null_is_enforced(own))
        return 0;
    struct cat_not_null local = own->null_constraint;
    bool is_orphan = local.inherited && !not_null_count_parents(d->view, child, own);
    /* PostgreSQL 15 does not track where a constraint came from. */
    bool is_tracked =
        d->view->pg_version >= PG_18 || local.is_explicit || was->null_constraint.is_explicit;
    if (!is_only && !not_null_is_enforced(is) && (is_orphan || !is_tracked))
        return ddl_not_null_drop(d, child, own, err);
    local.inherited = false;
    return is_orphan || (is->null_constraint.no_inherit && own->null_constraint.inherited)
               ? ddl_not_null_put(d, child, own, local, err)
               : 0;
}

static int follow_addition(struct ddl *d, const struct cat_object *child,
                           const struct cat_column *was, const struct cat_column *is,
                           struct err *err)
{
    const struct cat_column *own = cat_column_named(child->relation, is->name);
    struct cat_not_null wanted = is->null_constraint;
    if (!own)
        return 0;
    if (!not_null_is_enforced(own)) {
        wanted.comment = NULL;
        wanted.inherited = true;
        wanted.name = not_null_named(child, wanted.name) ? NULL : wanted.name;
        return ddl_not_null_put(d, child, own, wanted, err);
    }
    if (!not_null_is_inheritable(was) && (wanted.is_explicit || own->null_constraint.no_inherit))
        return ddl_not_null_check_merge(child, own, wanted, err);
    if (is->not_null && !own->not_null) {
        wanted = own->null_constraint;
        wanted.not_valid = false;
        return ddl_not_null_put(d, child, own, wanted, err);
    }
    const char *name = own->null_constraint.name;
    bool follows_name = not_null_is_inheritable(was) && strcmp(name, wanted.name) != 0 &&
                        strcmp(name, was->null_constraint.name) == 0;
    return follows_name ? ddl_not_null_rename(d, child, own, wanted.name, err) : 0;
}

int ddl_inherit_not_null(struct ddl *d, const struct cat_object *old, uint32_t child_oid,
                         enum not_null_phase phase, struct err *err)
{
    const struct cat_relation *r = catalog_view_object(d->view, old->oid)->relation;
    const struct cat_object *before = NULL;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *is = &r->columns[i];
        const struct cat_column *was = cat_column_at(old->relation, is->attnum);
        if (!has_changed(was, is, phase))
            continue;
        bool validates = was && was->null_constraint.not_valid && is->not_null;
        if (task_check(d->task, err) ||
            ddl_lock_object(d, child_oid,
                            validates ? KV_SHARE_UPDATE_EXCLUSIVE : KV_ACCESS_EXCLUSIVE, err))
            return err->code;
        const struct cat_object *child = catalog_view_object(d->view, child_oid);
        if (!child)
            return 0;
        if (!before && phase != NOT_NULL_MAKE_LOCAL &&
            (ddl_need(d, child, DDL_NEEDS_OWNER, err) || temp_check_access(d->view, child, err) ||
             d->s->above->check_unused(d->s, child, "ALTER TABLE", err)))
            return err->code;
        before = before ? before : child;
        if (phase == NOT_NULL_ADD
                ? follow_addition(d, child, was, is, err)
                : follow_removal(d, child, was, is, phase == NOT_NULL_MAKE_LOCAL, err))
            return err->code;
    }
    return before ? ddl_inherit_not_null_all(d, before, phase, err) : 0;
}

int ddl_inherit_not_null_all(struct ddl *d, const struct cat_object *old, enum not_null_phase phase,
                             struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, old->oid), *child;
    for (uint64_t at = 0; table != old && (child = inherit_next(d->view, table, &at));)
        if (task_check(d->task, err) || ddl_inherit_not_null(d, old, child->oid, phase, err))
            return err->code;
    return 0;
}
