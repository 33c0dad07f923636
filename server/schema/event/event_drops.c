/* event_drops.c: finds the rows of pg_event_trigger_dropped_objects, by comparing each changed
 * object with its earlier version.
 *
 * A row is "original" if the statement named it. It is "normal" if it has a dependency on something
 * dropped that would need CASCADE by itself. */
#include <string.h>

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/publication/publication.h"
#include "planner/catalog/relation_part.h"
#include "server/schema/event/event_collect.h"
#include "server/session/ddl_event.h"

struct collector {
    struct ddl *d;
    struct ddl_event *event;
    const struct ast_node *stmt;
    struct catalog_view before;
    const struct cat_object *old,
        *new;             /* The object being compared. `new` is NULL if it is gone. */
    struct cat_use *uses; /* The dependencies of `old`. */
    uint32_t use_count;
    struct buf dependents; /* The rows that are not original, which are listed last. */
    int rc;                /* The first failure. */
    struct err *err;
};

static void add_row(struct collector *c, struct object_address address, bool is_original,
                    bool is_normal)
{
    struct ddl_event_drop row = {address, .is_original = is_original, .is_normal = is_normal};
    task_tick(c->d->task, 100);
    if (!c->rc)
        c->rc = object_list_names(&c->before, address,
                                  address.class_oid == CLASS_ATTRDEF ? c->old : NULL,
                                  &c->event->arena, &row.names, c->err);
    if (!c->rc && row.names.identity)
        buf_put(is_original ? &c->event->drops : &c->dependents, &row, sizeof row);
}

static bool is_gone(const struct collector *c, uint32_t oid)
{
    return oid && intmap_get(&c->event->changed, oid) && !catalog_view_object(c->d->view, oid);
}

static bool uses_dropped(const struct collector *c, enum cat_part part, uint32_t number)
{
    for (const struct cat_use *use = c->uses; use < c->uses + c->use_count; use++)
        if (use->part == part && (part == CAT_WHOLE || use->number == number) &&
            use->oid != c->old->parent_oid && is_gone(c, use->oid))
            return true;
    return false;
}

/* Returns whether the statement has this ALTER TABLE command for a part with this name. */
static bool has_command(const struct collector *c, enum ast_alter_table_kind kind, const char *name)
{
    const struct ast_list *commands =
        ast_is(alter_table_stmt, c->stmt) ? ast_to(alter_table_stmt, c->stmt)->cmds : NULL;
    for (uint32_t i = 0; c->new && i < ast_count(commands); i++) {
        const struct ast_alter_table_cmd *command = ast_to(alter_table_cmd, commands->items[i]);
        if (command->kind == kind && strcmp(command->name, name) == 0)
            return true;
    }
    return false;
}

static bool is_column_gone(const struct collector *c, int32_t attnum)
{
    const struct cat_column *now = c->new ? cat_column_at(c->new->relation, attnum) : NULL;
    return !now || now->dropped;
}

static bool has_default(const struct cat_column *column)
{
    return !column->identity && (column->default_expr || column->generated_expr);
}

static void compare_column(struct collector *c, const struct cat_column *column)
{
    bool is_dropped = is_column_gone(c, column->attnum);
    if (c->new && is_dropped) {
        bool is_named = has_command(c, AST_AT_DROP_COLUMN, column->name);
        add_row(c, (struct object_address){CLASS_RELATION, c->old->oid, column->attnum}, is_named,
                !is_named);
    }
    if (!has_default(column))
        return;
    bool is_named = has_command(c, AST_AT_DROP_DEFAULT, column->name) ||
                    has_command(c, AST_AT_DROP_EXPRESSION, column->name) ||
                    has_command(c, AST_AT_SET_EXPRESSION, column->name);
    if (!is_dropped && !is_named && has_default(cat_column_at(c->new->relation, column->attnum)))
        return;
    bool is_normal = !is_dropped || is_gone(c, column->sequence_oid) ||
                     (column->generated_expr && !c->new) ||
                     uses_dropped(c, CAT_DEFAULT, (uint32_t)column->attnum);
    add_row(c, (struct object_address){CLASS_ATTRDEF, cat_default_oid(c->old, column), 0}, is_named,
            !is_named && is_normal);
}

static void compare_constraint(struct collector *c, const struct cat_constraint *constraint)
{
    const struct cat_constraint *now;
    if (catalog_view_constraint(c->d->view, constraint->oid, &now))
        return;
    bool is_named = has_command(c, AST_AT_DROP_CONSTRAINT, constraint->name), lost_column = false;
    for (uint32_t i = 0; i < constraint->n_columns; i++)
        lost_column |= is_column_gone(c, constraint->columns[i]);
    bool is_normal =
        constraint->kind == CONTYPE_CHECK || (constraint->kind == CONTYPE_FOREIGN &&
                                              (!lost_column || is_gone(c, constraint->ref_table)));
    add_row(c, (struct object_address){CLASS_CONSTRAINT, constraint->oid, 0}, is_named,
            !is_named && is_normal);
}

/* NOT NULL constraints are objects only from version 18 on. */
static void compare_not_nulls(struct collector *c)
{
    const struct cat_column *column = NULL, *now;
    while (c->d->view->pg_version >= PG_18 && (column = not_null_next(c->old, column))) {
        struct cat_constraint old = not_null_describe(c->old, column);
        if (not_null_find(c->d->view, old.oid, &now))
            continue;
        bool is_named = ast_is(alter_domain_stmt, c->stmt) ||
                        has_command(c, AST_AT_DROP_CONSTRAINT, old.name) ||
                        has_command(c, AST_AT_DROP_NOT_NULL, column->name);
        add_row(c, (struct object_address){CLASS_CONSTRAINT, old.oid, 0}, is_named, false);
    }
}

static void compare_relation(struct collector *c)
{
    const struct cat_relation *r = c->old->relation;
    uint32_t at;
    if (!c->new && r->view_query)
        add_row(c, (struct object_address){CLASS_RULE, c->old->oid, 0}, false, true);
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped)
            compare_column(c, &r->columns[i]);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        compare_constraint(c, &r->constraints[i]);
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        uint32_t oid = r->indexes[i].oid;
        bool is_named = intmap_get(&c->event->named, oid) != NULL;
        /* DROP INDEX CONCURRENTLY removes the named index in a later step. */
        if (is_named || !catalog_view_index_by_oid(c->d->view, oid, &at))
            add_row(c, (struct object_address){CLASS_RELATION, oid, 0}, is_named,
                    uses_dropped(c, CAT_INDEX, oid));
    }
}

static void compare_domain(struct collector *c)
{
    const struct cat_constraint *now;
    bool is_named = ast_is(alter_domain_stmt, c->stmt);
    for (uint32_t i = 0; i < c->old->type->n_constraints; i++) {
        uint32_t oid = c->old->type->constraints[i].oid;
        if (!catalog_domain_constraint(c->d->view, oid, &now))
            add_row(c, (struct object_address){CLASS_CONSTRAINT, oid, 0}, is_named,
                    uses_dropped(c, CAT_CONSTRAINT, oid));
    }
}

static void add_whole(struct collector *c)
{
    const struct cat_object *obj = c->old;
    const struct cat_relation *r = obj->relation;
    bool is_alter = ast_is(alter_table_stmt, c->stmt);
    bool is_named = (!is_alter && intmap_get(&c->event->named, obj->oid)) ||
                    ast_is(alter_default_privileges_stmt, c->stmt) ||
                    ast_is(publication_stmt, c->stmt);
    if (ast_is(drop_owned_stmt, c->stmt) && r && r->sequence && r->sequence->owner_table)
        is_named = intmap_get(&c->event->named, r->sequence->owner_table) != NULL;
    bool is_normal = (obj->namespace_oid != obj->parent_oid && is_gone(c, obj->namespace_oid)) ||
                     uses_dropped(c, CAT_WHOLE, 0);
    if (publication_is_member(obj)) /* Only its dependencies on columns are normal. */
        is_normal =
            is_gone(c, obj->parent_oid) && (publication_filter(obj) || publication_columns(obj));
    if (is_alter) /* Only a column's sequences and statistics go without CASCADE. */
        is_normal = !(r && r->sequence) && obj->class_oid != CLASS_COLUMN_GROUP;
    add_row(c, object_address_of(obj), is_named, is_normal);
    if (r ? r->sequence != NULL : !obj->type)
        return;
    uint32_t type = cat_object_type(obj);
    if (r && r->kind == 'c')
        add_row(c, (struct object_address){CLASS_RELATION, obj->oid, 0}, false, false);
    else if (r)
        add_row(c, (struct object_address){CLASS_TYPE, type, 0}, false, false);
    add_row(c, (struct object_address){CLASS_TYPE, type | USER_TYPE_ARRAY, 0}, false, false);
}

static bool is_reported(const struct cat_object *obj)
{
    return obj && obj->db_oid && obj->class_oid != CLASS_EVENT_TRIGGER &&
           obj->class_oid != CLASS_EXTENSION_MEMBER && obj->class_oid != CLASS_ACL_HOLDER &&
           obj->class_oid != CLASS_PLAN_PIN;
}

static void note_named_indexes(struct collector *c, const struct ast_drop_stmt *stmt)
{
    for (uint32_t i = 0, at; stmt->kind == AST_OBJ_INDEX && i < ast_count(stmt->objects); i++) {
        const char *schema, *name = ddl_last_name(stmt->objects->items[i], &schema);
        const struct cat_object *table = catalog_view_index(&c->before, schema, name, &at);
        if (table)
            intmap_put(&c->event->named, table->relation->indexes[at].oid, c->event);
    }
}

int event_collect_drops(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    struct collector c = {d, ddl_event_of(d->s, d->result), stmt, .err = err};
    if (!c.event || !c.event->wants_drops)
        return 0;
    uint32_t count;
    const struct catalog_change *undo = ddl_event_list_undo(c.event, &count);
    c.before = ddl_event_view_before(c.event, d->view, d->arena);
    if (ast_is(drop_stmt, stmt))
        note_named_indexes(&c, ast_to(drop_stmt, stmt));
    for (uint32_t i = count; !c.rc && i--;) {
        c.old = undo[i].object;
        c.new = catalog_view_object(d->view, undo[i].oid);
        if (!is_reported(c.old))
            continue;
        c.use_count = cat_uses_list(c.old, d->arena, &c.uses);
        if (!c.new)
            add_whole(&c);
        if (c.old->relation)
            compare_relation(&c);
        if (c.old->type)
            compare_domain(&c);
        compare_not_nulls(&c);
    }
    if (c.dependents.len)
        buf_put(&c.event->drops, c.dependents.data, c.dependents.len);
    buf_done(&c.dependents);
    catalog_unref(c.before.catalog);
    return c.rc;
}
