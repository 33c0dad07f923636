/* backup_view.c: builds and validates the catalog of a backup from row versions. */
#include "server/backup/backup_view.h"

#include <assert.h>

#include "base/encoding/row.h"
#include "base/runtime/task.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/physical.h"
#include "server/upgrade/repair/login_syntax.h"
#include "types/type/type.h"

enum { COLUMN_BODY = 3, TICK_OBJECT = 100 };

void backup_view_init(struct backup_view *view)
{
    intmap_init(&view->objects);
    intmap_init(&view->tables);
}

void backup_view_clear(struct task *task, struct backup_view *view)
{
    for (size_t i = 0; i < view->objects.entry_count; i++, task_tick(task, 10))
        cat_object_unref(view->objects.entries[i].value);
    intmap_done(&view->objects);
    intmap_done(&view->tables);
    backup_view_init(view);
}

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "an object of the backup's catalog is malformed");
}

static const struct kv_schema *schema_of(const struct cat_object *obj)
{
    return obj && obj->relation ? obj->relation->schema : NULL;
}

int backup_view_decode(struct task *task, const struct history_version *v, struct cat_object **out,
                       struct err *err)
{
    struct datum body;
    task_tick(task, TICK_OBJECT + (uint32_t)(v->row_len / 16));
    if (row_find(v->row, v->row_len, COLUMN_BODY, &body) != 1 || body.null ||
        body.kind != PHYS_BYTES)
        return fail_malformed(err);
    return cat_object_decode(view_data(&body.u.bytes), body.u.bytes.len, v->ts, out, err);
}

static int add_object(struct backup_view *view, struct cat_object *obj, struct err *err)
{
    assert(obj);
    const struct kv_schema *schema = schema_of(obj);
    if (intmap_get(&view->objects, obj->oid) || (schema && intmap_get(&view->tables, schema->id)))
        return fail_malformed(err);
    intmap_put(&view->objects, obj->oid, cat_object_ref(obj));
    if (schema)
        intmap_put(&view->tables, schema->id, obj);
    return 0;
}

static bool has_column(const struct cat_relation *r, int32_t attnum)
{
    const struct cat_column *c = cat_column_at(r, attnum);
    return c && !c->dropped;
}

static bool is_sound_index(const struct cat_relation *r, const struct cat_index *x)
{
    for (uint32_t i = 0; i < x->n_keys; i++)
        if (x->keys[i].attnum ? !has_column(r, x->keys[i].attnum) : !x->keys[i].expr)
            return false;
    for (uint32_t i = 0; i < x->n_include; i++)
        if (!has_column(r, x->include[i]))
            return false;
    return x->n_keys && (!x->primary || x == r->indexes);
}

bool backup_view_is_sound(const struct cat_relation *r)
{
    if (!r->schema)
        return r->kind != 'r' && (r->kind != 'S' || r->sequence);
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        bool has_type = c->dropped || c->type_oid >= CATALOG_OID_FIRST || type_info(c->type_oid);
        if (!has_type || c->attnum <= (i ? c[-1].attnum : 0) || cat_is_hidden_column(c->attnum))
            return false;
    }
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (!is_sound_index(r, &r->indexes[i]))
            return false;
    return partition_is_sound(r) && r->kind == 'r' && r->schema->id > CATALOG_SEQUENCE &&
           r->hidden_rowid == !phys_primary(r);
}

int backup_view_add(struct task *task, struct backup_view *view, struct buf_reader *versions,
                    struct err *err)
{
    struct history_version v;
    int rc = 0;
    while (!rc && history_take(versions, &v)) {
        struct cat_object *obj = NULL;
        rc = backup_view_decode(task, &v, &obj, err);
        if (obj && obj->class_oid == CLASS_CLUSTER)
            (void)login_syntax_repair(obj);
        if (obj && obj->relation && !backup_view_is_sound(obj->relation))
            rc = fail_malformed(err);
        else if (obj)
            rc = add_object(view, obj, err);
        cat_object_unref(obj);
    }
    return versions->bad ? fail_malformed(err) : rc;
}

const char *backup_view_name(const struct backup_view *view, uint32_t oid)
{
    const struct cat_object *obj = intmap_get(&view->objects, oid);
    return obj ? obj->name : "";
}

const struct cat_object *backup_view_table(const struct backup_view *view, const char *database,
                                           const char *schema, const char *name)
{
    for (size_t i = 0; i < view->tables.entry_count; i++) {
        const struct cat_object *table = view->tables.entries[i].value;
        if (strcmp(table->name, name) == 0 &&
            strcmp(backup_view_name(view, table->namespace_oid), schema) == 0 &&
            strcmp(backup_view_name(view, table->db_oid), database) == 0)
            return table;
    }
    return NULL;
}
