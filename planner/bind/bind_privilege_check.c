/* bind_privilege_check.c: what was collected (bind_access.c) is judged, and gets its policies. */
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_policy.h"
#include "planner/bind/write_view.h"

/* Where no column is named, as in count(*), any will do. */
static bool columns_allow(const struct binder *b, const struct rel_access *access,
                          const struct acl_subject *table, const struct column_set *columns,
                          uint32_t privilege)
{
    bool allow = acl_any_column_rights(b->view, access->role, table) & privilege;
    for (uint32_t i = 0; allow && i < columns->n; i++)
        allow = acl_column_rights(b->view, access->role, table, columns->attnums[i]) & privilege;
    return allow;
}

static void judge(struct binder *b, struct rel_access *access)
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

/* The table's column that a view's stands for; 0: it is computed. */
static int32_t trace(const struct binder *b, const struct rel *rel, uint32_t at)
{
    for (const struct rel *below; (below = bind_access_below(b, rel)); rel = below) {
        const struct expr *e = rel->query->targets[at].expr;
        if (e->op != EXPR_COLUMN)
            return 0;
        at = e->index;
    }
    return rel->columns[at].attnum;
}

/* Each view's owner needs of what lies below it what the user needs of the view. */
static void pass_down(struct binder *b, const struct rel *target)
{
    struct rel_access *table = target->access;
    struct rel *named = target->through->named;
    table->commands |= named->access->read.n || table->read.n ? ACL_SELECT : 0;
    for (struct rel *rel = named; rel; rel = bind_access_below(b, rel)) {
        if (!rel->access)
            continue;
        rel->access->commands = table->commands;
        for (uint32_t i = 0; i < rel->n_visible; i++) {
            int32_t attnum = trace(b, rel, i);
            if (column_set_has(&table->inserted, attnum))
                column_set_add(b, &rel->access->inserted, rel->columns[i].attnum);
            if (column_set_has(&table->updated, attnum))
                column_set_add(b, &rel->access->updated, rel->columns[i].attnum);
            if (column_set_has(&table->read, attnum))
                column_set_add(b, &rel->access->read, rel->columns[i].attnum);
        }
    }
}

/* That a row conflicts tells of the columns it was looked for by. */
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
        pass_down(b, target);
    for (struct rel *rel = write_view_named(target); rel; rel = bind_access_below(b, rel))
        if (rel->access)
            judge(b, rel->access);
    judge(b, access);
    return bind_policies_of_write(b, stmt, q, err);
}

int bind_access_settle(struct binder *b, struct err *err)
{
    /* Policies bring more relations, which have their turn too. */
    for (uint32_t i = 0; i < b->n_rels; i++) {
        struct rel *rel = b->rels[i];
        if (!rel->access || rel->access->rel != rel)
            continue;
        judge(b, rel->access);
        if (rel->access->is_scanned && bind_policies_of_scan(b, rel, err))
            return err->code;
    }
    return 0;
}
