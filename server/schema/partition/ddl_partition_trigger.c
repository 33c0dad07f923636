/* ddl_partition_trigger.c: maintains the triggers of partitions. Each partition has a copy of every
 * row trigger of its parent, with the same name. Only the copies fire. */
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/routine.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/partition/ddl_partition.h"
#include "types/stored/stored_text.h"

struct triggers {
    uint32_t n;
    const struct cat_object **all;
};

/* Returns the row-level triggers of the table. */
static struct triggers triggers_of(struct ddl *d, uint32_t table_oid)
{
    struct triggers t;
    uint32_t n = catalog_view_list_attached(d->view, CLASS_TRIGGER, table_oid, d->arena, &t.all);
    t.n = 0;
    for (uint32_t i = 0; i < n; i++)
        if (t.all[i]->trigger->type & TRIGGER_ROW)
            t.all[t.n++] = t.all[i];
    return t;
}

static const struct cat_object *named(struct ddl *d, const struct cat_object *table,
                                      const char *name)
{
    return catalog_view_named(d->view, CLASS_TRIGGER, table->oid, name);
}

/* ---- copies ---- */

static int32_t same_column(const struct cat_object *from, int32_t attnum,
                           const struct cat_object *to)
{
    const struct cat_column *c = cat_column_at(from->relation, attnum);
    return c ? cat_column_named(to->relation, c->name)->attnum : attnum;
}

struct table_pair {
    const struct cat_object *from, *to;
};

static const char *map_column(void *pair, struct stored_ref *ref)
{
    const struct table_pair *tables = pair;
    if (ref->kind == STORED_COLUMN)
        ref->attnum = same_column(tables->from, ref->attnum, tables->to);
    return NULL;
}

static const char *with_same_columns(const struct cat_object *from, const char *bound,
                                     const struct cat_object *to, struct arena *arena)
{
    struct table_pair tables = {from, to};
    return arena_strdup(arena, stored_text_rewrite(arena, bound, map_column, &tables));
}

/* Creates or updates the copy of the parent's `trigger` on the partition `table`. `was` is the
 * parent's trigger before the statement, or NULL if it is new. */
static int put_copy(struct ddl *d, const struct cat_object *was, const struct cat_object *trigger,
                    const struct cat_object *table, struct err *err)
{
    const struct cat_object *parent = partition_parent(d->view, table),
                            *own = was ? named(d, table, was->name) : NULL;
    uint32_t oid = own ? own->oid : 0;
    if (named(d, table, trigger->name) && named(d, table, trigger->name) != own)
        return err_set(err, ERR_DUPLICATE_OBJECT,
                       "trigger \"%s\" for relation \"%s\" already exists", trigger->name,
                       table->name);
    if (!own && ddl_oid_in(d, table->namespace_oid, &oid, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(trigger);
    struct cat_trigger *t = copy->trigger;
    copy->oid = oid;
    copy->version = own ? own->version : 0;
    copy->namespace_oid = copy->parent_oid = table->oid;
    copy->owner = table->owner;
    copy->comment = NULL;
    for (uint32_t i = 0; i < t->n_columns; i++)
        t->columns[i] = same_column(parent, t->columns[i], table);
    if (t->when)
        t->when = with_same_columns(parent, t->when, table, copy->arena);
    return ddl_put(d, own, copy, err);
}

/* Updates the trigger copies of the partition `oid`, and of its own partitions, after its parent's
 * row triggers have changed from `before` to `now`. */
static int propagate_triggers(struct ddl *d, uint32_t oid, struct triggers before,
                              struct triggers now, struct err *err)
{
    if (task_check(d->task, err) || ddl_lock_object(d, oid, KV_SHARE_ROW_EXCLUSIVE, err))
        return err->code;
    const struct cat_object *table = catalog_view_object(d->view, oid), *below;
    struct triggers had = triggers_of(d, oid);
    /* A new version of the table invalidates its cached plans. */
    int rc = table ? ddl_put(d, table, cat_object_copy(table), err) : 0;
    for (uint32_t i = 0; table && !rc && i < before.n; i++) {
        const struct cat_object *own = named(d, table, before.all[i]->name);
        for (uint32_t k = 0; k < now.n; k++)
            own = now.all[k]->oid == before.all[i]->oid ? NULL : own;
        if (own && !(rc = ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err)))
            rc = ddl_put(d, own, NULL, err);
    }
    for (uint32_t k = 0; table && !rc && k < now.n; k++) {
        const struct cat_object *was = NULL;
        for (uint32_t i = 0; i < before.n; i++)
            was = now.all[k]->oid == before.all[i]->oid ? before.all[i] : was;
        rc = was == now.all[k] ? 0 : put_copy(d, was, now.all[k], table, err);
    }
    for (uint64_t at = 0; table && !rc && (below = partition_next(d->view, table, &at));)
        rc = propagate_triggers(d, below->oid, had, triggers_of(d, oid), err);
    return rc;
}

int ddl_partition_pass_triggers(struct ddl *d, uint32_t parent_oid, uint32_t oid, bool gives,
                                struct err *err)
{
    struct triggers none = {0}, all = triggers_of(d, parent_oid);
    return all.n ? propagate_triggers(d, oid, gives ? none : all, gives ? all : none, err) : 0;
}

/* ---- statements ---- */

bool ddl_partition_trigger_table(const struct ast_node *stmt, struct ast_range_var *table)
{
    const struct ast_range_var *rv = NULL;
    if (ast_is(create_trigger_stmt, stmt))
        rv = ast_to(create_trigger_stmt, stmt)->relation;
    const struct ast_list *cmds =
        ast_is(alter_table_stmt, stmt) ? ast_to(alter_table_stmt, stmt)->cmds : NULL;
    for (uint32_t i = 0; i < ast_count(cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, cmds->items[i]);
        if (cmd->kind == AST_AT_ENABLE_TRIGGER || cmd->kind == AST_AT_DISABLE_TRIGGER)
            rv = ast_to(alter_table_stmt, stmt)->relation;
    }
    if (rv)
        *table = *rv;
    const struct ast_node *name = NULL;
    if (ast_is(rename_stmt, stmt) && ast_to(rename_stmt, stmt)->kind == AST_OBJ_TRIGGER)
        name = ast_to(rename_stmt, stmt)->object;
    if (ast_is(drop_stmt, stmt) && ast_to(drop_stmt, stmt)->kind == AST_OBJ_TRIGGER)
        name = ast_to(drop_stmt, stmt)->objects->items[0];
    if (!name)
        return rv != NULL;
    (void)ddl_split_table_name(name, table);
    return true;
}

/* Fails if the statement dropped, renamed or replaced a trigger that is a copy of the parent's.
 * Such a copy may only be enabled or disabled. */
static int check_copies_kept(struct ddl *d, const struct cat_object *table, struct triggers before,
                             bool replaces, struct err *err)
{
    const struct cat_object *parent = partition_parent(d->view, table);
    for (uint32_t i = 0; parent && i < before.n; i++) {
        const struct cat_object *was = before.all[i], *is = named(d, table, was->name);
        const struct cat_object *above = named(d, parent, was->name);
        if (is == was || (is && !replaces) || !above || !(above->trigger->type & TRIGGER_ROW))
            continue;
        return err_set(
            err, is ? ERR_DUPLICATE_OBJECT : ERR_DEPENDENT_OBJECTS_STILL_EXIST,
            "cannot %s trigger %s on table %s because trigger %s on table %s requires it",
            catalog_view_object(d->view, was->oid) ? "change" : "drop", was->name, table->name,
            was->name, parent->name);
    }
    return 0;
}

/* Locks the catalog rows of the copies that are about to change, so that they share requests. */
static int own_copies(struct ddl *d, uint32_t oid, struct triggers before, struct err *err)
{
    const struct cat_object **family;
    uint32_t count = inherit_family(d->view, catalog_view_object(d->view, oid), d->arena, &family);
    uint32_t *oids = arena_array(d->arena, uint32_t, count);
    for (uint32_t i = 0; i < before.n; i++) {
        if (catalog_view_object(d->view, before.all[i]->oid) == before.all[i])
            continue;
        uint32_t copy_count = 0;
        for (uint32_t k = 1; k < count; k++) {
            const struct cat_object *copy = named(d, family[k], before.all[i]->name);
            if (copy)
                oids[copy_count++] = copy->oid;
        }
        if (ddl_batch_own(d, oids, copy_count, err))
            return err->code;
    }
    return 0;
}

int ddl_partition_change_triggers(struct ddl *d, ddl_command *command, ddl_partition_runner *run,
                                  const struct ast_range_var *rv, const struct ast_node *stmt,
                                  struct err *err)
{
    const struct cat_object *table, *below;
    if (ddl_find_for(d, rv, "rf", KV_SHARE_ROW_EXCLUSIVE, false, ACL_TRIGGER, &table, err))
        return err->code;
    struct triggers before = triggers_of(d, table->oid);
    bool alone = rv->only && ast_is(alter_table_stmt, stmt);
    int rc = run(d, command, stmt, err);
    if (!rc)
        rc = check_copies_kept(d, table, before, ast_is(create_trigger_stmt, stmt), err);
    if (rc || alone || !is_partitioned(table))
        return rc;
    enum kv_buffering outer = kv_buffer_changes(d->txn, KV_BUFFERS_CHANGES);
    bool drops = ast_is(drop_stmt, stmt) && triggers_of(d, table->oid).n < before.n;
    rc = ddl_batch_lock_descendants(d, table->oid,
                                    drops ? KV_ACCESS_EXCLUSIVE : KV_SHARE_ROW_EXCLUSIVE, err);
    if (!rc)
        rc = own_copies(d, table->oid, before, err);
    for (uint64_t at = 0; !rc && (below = partition_next(d->view, table, &at));)
        rc = propagate_triggers(d, below->oid, before, triggers_of(d, table->oid), err);
    return ddl_batch_end_changes(d, outer, rc, err);
}
