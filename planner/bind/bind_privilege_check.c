/* bind_privilege_check.c: checks the privileges that bind_access.c has collected for a statement,
 * and applies row security policies. */
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_policy.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/system_layout.h"

/* Returns true if the role has `privilege` on every column in `columns`. If the set is empty, as
 * for count(*), the privilege on any one column is enough. */
static bool columns_allow(const struct binder *b, const struct rel_access *access,
                          const struct acl_subject *table, const struct column_set *columns,
                          uint32_t privilege)
{
    bool allow = acl_any_column_rights(b->view, access->role, table) & privilege;
    for (uint32_t i = 0; allow && i < columns->n; i++) {
        int32_t attnum = system_layout_public_attnum(access->object, columns->attnums[i]);
        allow = acl_column_rights(b->view, access->role, table, attnum) & privilege;
    }
    return allow;
}

static void check_privileges(struct binder *b, struct rel_access *access)
{
    const struct rel *rel = access->rel;
    struct acl_subject table;
    bool is_locked = access->is_scanned && (rel->lock || (rel->query && rel->query->may_lock));
    access->commands |=
        (access->read.n && !access->is_passed ? ACL_SELECT : 0) | (is_locked ? ACL_UPDATE : 0);
    access->is_settled = true;
    if (!acl_subject_of(b->view, access->object, &table))
        return;
    uint32_t missing = access->commands & ~acl_rights(b->view, access->role, &table);
    if ((missing & ACL_SELECT) && columns_allow(b, access, &table, &access->read, ACL_SELECT))
        missing &= ~ACL_SELECT;
    if ((missing & ACL_INSERT) && columns_allow(b, access, &table, &access->inserted, ACL_INSERT))
        missing &= ~ACL_INSERT;
    if ((missing & ACL_UPDATE) && columns_allow(b, access, &table, &access->updated, ACL_UPDATE))
        missing &= ~ACL_UPDATE;
    if (missing)
        bind_access_refuse(b, access->role, &table, missing);
}

/* ---- statements that write ---- */

/* Returns the attribute number of the base table column behind column `at` of a view, or 0 if the
 * view computes the column. */
static int32_t base_column(const struct binder *b, const struct rel *rel, uint32_t at)
{
    for (const struct rel *below; (below = bind_access_below(b, rel)); rel = below) {
        const struct expr *e = rel->query->targets[at].expr;
        if (e->op != EXPR_COLUMN)
            return 0;
        at = e->index;
    }
    return rel->columns[at].attnum;
}

/* Propagates the required privileges through the views that a statement writes through. Each view's
 * owner needs the same privileges on the underlying relation as the user needs on the view. */
static void propagate_through_views(struct binder *b, const struct rel *target)
{
    struct rel_access *table = target->access;
    struct rel *named = target->through->named;
    table->commands |= named->access->read.n || table->read.n ? ACL_SELECT : 0;
    for (struct rel *rel = named; rel; rel = bind_access_below(b, rel)) {
        if (!rel->access)
            continue;
        rel->access->commands = table->commands;
        for (uint32_t i = 0; i < rel->n_visible; i++) {
            int32_t attnum = base_column(b, rel, i);
            if (column_set_has(&table->inserted, attnum))
                column_set_add(b, &rel->access->inserted, rel->columns[i].attnum);
            if (column_set_has(&table->updated, attnum))
                column_set_add(b, &rel->access->updated, rel->columns[i].attnum);
            if (column_set_has(&table->read, attnum))
                column_set_add(b, &rel->access->read, rel->columns[i].attnum);
        }
    }
}

/* Records the privileges that ON CONFLICT needs. A conflict reveals the values of the arbiter
 * index's columns, so those columns count as read. */
static void note_conflict(struct binder *b, const struct ast_on_conflict *written,
                          const struct on_conflict *conflict, struct rel_access *access)
{
    const struct cat_relation *r = access->object->relation;
    access->commands |= conflict->action == PLAN_CONFLICT_UPDATE ? ACL_UPDATE : 0;
    for (uint32_t i = 0; written && i < conflict->n_arbiters; i++) {
        const struct cat_index *index = &r->indexes[conflict->arbiters[i]];
        for (uint32_t k = 0; k < index->n_keys; k++)
            column_set_add(b, &access->read, index->keys[k].attnum);
    }
}

static uint32_t merge_commands(const struct ast_merge_stmt *stmt)
{
    uint32_t commands = 0;
    for (uint32_t i = 0; i < ast_count(stmt->whens); i++) {
        enum ast_merge_action action = ast_to(merge_when, stmt->whens->items[i])->action;
        commands |= action == AST_MERGE_INSERT   ? ACL_INSERT
                    : action == AST_MERGE_UPDATE ? ACL_UPDATE
                    : action == AST_MERGE_DELETE ? ACL_DELETE
                                                 : ACL_SELECT;
    }
    return commands;
}

int bind_access_finish_write(struct binder *b, const struct ast_node *stmt, struct query *q,
                             struct err *err)
{
    struct rel *target = q->command == PLAN_SELECT ? NULL : b->rels[q->target_rel];
    struct rel_access *access = target ? target->access : NULL;
    if (!access)
        return 0;
    if (q->merge && ast_is(merge_stmt, stmt))
        access->commands |= merge_commands(ast_to(merge_stmt, stmt));
    if (q->conflict && ast_is(insert_stmt, stmt))
        note_conflict(b, ast_to(insert_stmt, stmt)->on_conflict, q->conflict, access);
    if (target->through)
        propagate_through_views(b, target);
    for (struct rel *rel = write_view_named(target); rel; rel = bind_access_below(b, rel))
        if (rel->access)
            check_privileges(b, rel->access);
    check_privileges(b, access);
    return bind_policies_of_write(b, stmt, q, err);
}

/* The policies of different tables do not nest in each other. Those in a longer chain of policies
 * all count toward REL_NESTED_MAX, which bounds the chain. */
static int bind_policies_as_branch(struct binder *b, struct rel *rel, struct err *err)
{
    const struct rel_access *within = rel->access->within;
    if (within && within->within)
        return bind_policies_of_scan(b, rel, err);

    struct bind_nesting outside = bind_nesting_enter(&b->nesting);
    int rc = bind_policies_of_scan(b, rel, err);
    bind_nesting_leave(&b->nesting, outside);
    return rc;
}

int bind_access_check_all(struct binder *b, struct err *err)
{
    /* Policies can add relations while this loop runs, and the loop checks those too. */
    for (uint32_t i = 0; i < b->n_rels; i++) {
        struct rel *rel = b->rels[i];
        if (rel->object && rel->object->relation &&
            bind_access_check_kind(b->view, rel->object, err))
            return err->code;
        if (!rel->access || rel->access->rel != rel)
            continue;
        check_privileges(b, rel->access);
        if (rel->access->is_scanned && bind_policies_as_branch(b, rel, err))
            return err->code;
    }
    return 0;
}
