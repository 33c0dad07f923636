/* ddl_temp_propagate.c: updates a session's temporary objects after other sessions have changed the
 * shared objects that they depend on.
 *
 * A session that drops or alters a shared object cannot see the temporary objects of other
 * sessions. The owning session therefore checks them before its first statement with a newer
 * catalog. Within its own transaction, it does what the other statement would have done with
 * CASCADE. After a rollback, it does so again.
 *
 * - If a dependency was dropped, the temporary object is dropped, or only its affected column,
 *   default, check or index.
 * - If the fields of a row type changed, the tables that store it are rewritten. If the type of a
 *   field changed, the columns that contain it are dropped instead.
 * - If the columns of a relation changed, a view that no longer binds is dropped. A table that
 *   lacks one of the columns stops being a child or a typed table of that relation. A trigger,
 *   policy, rule or statistics object that read a lost column is dropped.
 */
#include "planner/bind/stored/bind_rule.h"
#include "planner/bind/stored/bind_verify.h"
#include "planner/catalog/deparse/extended_statistics.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/routine.h"
#include "server/catalog/session_catalog.h"
#include "server/schema/common/ddl.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_realign.h"
#include "server/schema/common/ddl_temp.h"
#include "server/schema/common/ddl_temp_dependency.h"
#include "server/schema/ddl_view_prune.h"
#include "server/schema/type/ddl_type.h"
#include "server/session/session_role.h"

/* Returns the list of the session's temporary objects whose dependencies have changed. Objects that
 * the current transaction has modified are skipped, because they matched their dependencies at that
 * time and the dependencies have been locked since. */
static struct concern *list_concerns(struct task *task, struct session *s, struct arena *arena)
{
    const struct intmap *objects = &s->temp.catalog->objects;
    struct concern *first = NULL, **last = &first;
    for (size_t i = 0; i < objects->entry_count; i++) {
        const struct own_object *own = objects->entries[i].value;
        task_tick(task, 10);
        if (own && own->fitted && catalog_view_object(&s->view, own->object->oid) == own->object &&
            (*last = temp_dependency_find_changes(&s->view, own->object, own->fitted, arena)))
            last = &(*last)->next;
    }
    return first;
}

static void warn_changed(struct ddl *d, const struct cat_object *obj, const char *what)
{
    session_notice(d->s, "WARNING", ERR_OK,
                   "temporary object \"%s\" %s: another session changed or dropped an object that "
                   "it depends on",
                   obj->name, what);
}

static int drop_whole(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    warn_changed(d, obj, "was dropped");
    return ddl_drop_cascading(d, obj->oid, err);
}

static int drop_part(struct ddl *d, uint32_t oid, const struct cat_use *use, struct err *err)
{
    static const char *const parts[] = {[CAT_COLUMN] = "column",
                                        [CAT_DEFAULT] = "the default of column",
                                        [CAT_CONSTRAINT] = "constraint",
                                        [CAT_INDEX] = "index"};
    const struct cat_object *obj = catalog_view_object(d->view, oid);
    const char *name = obj ? ddl_part_name(d, obj, use) : NULL;
    if (!name)
        return 0;
    warn_changed(d, obj, arena_printf(d->arena, "lost %s \"%s\"", parts[use->part], name));
    return ddl_drop_part(d, oid, use, err);
}

static int follow_drops(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    struct cat_use *uses;
    uint32_t n = cat_uses_list(obj, d->arena, &uses), oid = obj->oid;
    bool is_lost = temp_dependency_lost_container(d->view, obj);
    for (uint32_t i = 0; i < n; i++)
        is_lost |= uses[i].part == CAT_WHOLE && !uses[i].is_constant &&
                   temp_dependency_is_dropped(d->view, uses[i].oid);
    if (is_lost)
        return drop_whole(d, obj, err);
    for (uint32_t i = 0; i < n; i++)
        if (!uses[i].is_constant && temp_dependency_is_dropped(d->view, uses[i].oid) &&
            drop_part(d, oid, &uses[i], err))
            return err->code;
    return 0;
}

static bool has_same_type(const struct cat_column *a, const struct cat_column *b)
{
    return cat_column_declared(a) == cat_column_declared(b) && a->typmod == b->typmod;
}

static bool has_columns_of(const struct cat_relation *table, const struct cat_relation *of)
{
    for (const struct cat_column *c = of->columns; c < of->columns + of->n_columns; c++) {
        const struct cat_column *same = c->dropped ? c : cat_column_named(table, c->name);
        if (!same || !has_same_type(same, c))
            return false;
    }
    return true;
}

static int detach_from_parent(struct ddl *d, const struct cat_object *table,
                              const struct cat_object *above, struct err *err)
{
    const struct cat_relation *was = table->relation;
    bool inherit_is_child = false;
    for (uint32_t i = 0; i < was->n_parents; i++)
        inherit_is_child |= was->parents[i] == above->oid;
    if (inherit_is_child ? has_columns_of(was, above->relation) : was->of_type != above->oid)
        return 0;
    warn_changed(d, table, arena_printf(d->arena, "no longer inherits from \"%s\"", above->name));
    struct cat_object *copy = cat_object_copy(table);
    struct cat_relation *r = copy->relation;
    r->of_type = 0;
    r->n_parents = 0;
    for (uint32_t i = 0; i < was->n_parents; i++)
        if (was->parents[i] != above->oid)
            r->parents[r->n_parents++] = was->parents[i];
    for (uint32_t i = 0; !r->n_parents && i < r->n_columns; i++)
        r->columns[i].inherited = false;
    for (uint32_t i = 0; !r->n_parents && i < r->n_constraints; i++)
        r->constraints[i].inherited = false;
    return ddl_put(d, table, copy, err);
}

static int follow_fields(struct ddl *d, const struct cat_object *table,
                         const struct cat_object *was, const struct cat_object *now,
                         struct err *err)
{
    const struct cat_object **holders;
    uint32_t n = catalog_type_holders(d->view, now, d->arena, &holders), oid = table->oid;
    bool is_retyped = false;
    for (uint32_t i = 0; i < was->relation->n_columns; i++)
        is_retyped |= !has_same_type(&was->relation->columns[i], &now->relation->columns[i]);
    if (!is_retyped)
        return ddl_reshape_table(d, table, was, err);
    struct cat_use *lost = arena_array(d->arena, struct cat_use, table->relation->n_columns + 1);
    uint32_t n_lost = 0;
    for (uint32_t i = 0; i < table->relation->n_columns; i++)
        if (catalog_column_holds(&table->relation->columns[i], holders, n))
            lost[n_lost++] =
                (struct cat_use){CAT_COLUMN, (uint32_t)table->relation->columns[i].attnum};
    for (uint32_t i = 0; i < n_lost; i++)
        if (drop_part(d, oid, &lost[i], err))
            return err->code;
    return 0;
}

static bool reads_column(const struct cat_object *obj, int32_t attnum)
{
    const struct cat_trigger *t = obj->trigger;
    if (t)
        return cat_attnums_contain(t->columns, t->n_columns, attnum) || bound_uses(t->when, attnum);
    if (obj->policy)
        return cat_attnums_contain(obj->policy->columns, obj->policy->n_columns, attnum);
    if (obj->class_oid != CLASS_COLUMN_GROUP)
        return false;
    struct column_group group = column_group_of(obj);
    return column_group_uses(&group, attnum);
}

/* Returns whether `obj`, which belongs to a relation, reads a column that was dropped or changed
 * its type between the relation's versions `was` and `now`. */
static bool has_lost_a_column(const struct cat_object *obj, const struct cat_relation *was,
                              const struct cat_relation *now)
{
    for (uint32_t i = 0; i < was->n_columns; i++) {
        const struct cat_column *c = &now->columns[i];
        if ((c->dropped || !has_same_type(c, &was->columns[i])) && reads_column(obj, c->attnum))
            return true;
    }
    return false;
}

static int follow(struct ddl *d, const struct concern *c, struct err *err)
{
    if (ddl_realign_late(d, c->oid, c->altered, c->n_altered, err) ||
        ddl_view_prune_one(d, c->oid, err))
        return err->code;
    const struct cat_object *obj = catalog_view_object(d->view, c->oid), *now;
    int rc = obj ? follow_drops(d, obj, err) : 0;
    for (uint32_t i = 0; !rc && i < c->n_defaults; i++)
        rc = drop_part(d, c->oid, &c->defaults[i], err);
    for (uint32_t i = 0; !rc && i < c->n_altered; i++) {
        obj = catalog_view_object(d->view, c->oid);
        now = catalog_view_object(d->view, c->altered[i]->oid);
        if (!obj || !now)
            continue;
        if (obj->rule)
            return bind_rule_verify(&d->po, obj, d->arena, err);
        if (obj->parent_oid == now->oid &&
            has_lost_a_column(obj, c->altered[i]->relation, now->relation))
            return drop_whole(d, obj, err);
        if (!obj->relation)
            continue;
        if (obj->relation->view_query)
            return bind_verify(&d->po, obj, d->arena, err);
        if (!obj->relation->schema) /* A composite type stores no rows. */
            return 0;
        rc = detach_from_parent(d, obj, now, err);
        if (!rc)
            rc = follow_fields(d, catalog_view_object(d->view, c->oid), c->altered[i], now, err);
    }
    return rc;
}

/* Returns whether an error in updating a temporary object is caused by the object's definition or
 * data, so that the error would recur on every later statement. */
static bool is_permanent_error(int code)
{
    static const char *const classes[] = {"0A", "22", "23", "2B", "2F", "42", "P0"};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (strncmp(err_sqlstate(code), classes[i], 2) == 0)
            return true;
    return false;
}

static int follow_all(struct ddl *d, const void *concerns, struct err *err)
{
    for (const struct concern *c = concerns; c; c = c->next) {
        const struct cat_object *obj = catalog_view_object(d->view, c->oid);
        if (!obj)
            continue;
        /* Act as the object's owner, unless that role has been dropped too. */
        session_act_as(d->s, catalog_view_object(d->view, obj->owner) ? obj->owner : d->acting);
        int rc = follow(d, c, err);
        obj = catalog_view_object(d->view, c->oid);
        if (rc && is_permanent_error(rc) && obj)
            rc = drop_whole(d, obj, err);
        if (rc)
            return rc;
    }
    return 0;
}

int ddl_temp_follow(struct task *task, struct session *s, struct err *err)
{
    struct arena arena;
    uint64_t node_number = s->temp.catalog->node_number;
    arena_init(&arena, &s->account);
    const struct concern *concerns = list_concerns(task, s, &arena);
    int rc = concerns ? ddl_temp_run(task, s, follow_all, concerns, err) : 0;
    arena_done(&arena);
    if (!rc && catalog_overlay_empty(s->txn.overlay))
        session_catalog_note_consistent(s, node_number);
    return rc;
}
