/* restore_prepared.c: converts the images of prepared transactions as the restore converts rows. */
#include "server/backup/restore/restore_prepared.h"

#include "base/encoding/row.h"
#include "planner/catalog/physical.h"
#include "planner/catalog/relation_part.h"
#include "server/backup/restore/prepared_image.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/session/row_id.h"
#include "storage/kv_schema.h"

struct adapting {
    struct restore *r;
    const struct prepared_header *header;
    struct buf body;             /* The new body. */
    struct buf items, key, data; /* These are for the current part. */
    struct arena arena;
};

void restore_prepared_plan(struct restore_plan *p)
{
    const struct buf *headers = &p->request->prepared;
    struct buf_reader list = buf_reader_of(headers->data, headers->len);
    for (struct prepared_header header; prepared_header_take(&list, &header);) {
        const struct cat_object *table = NULL;
        while (!table && buf_reader_left(&header.written_tables)) {
            uint32_t oid = buf_take_le32(&header.written_tables);
            table = restore_plan_has(p, oid) ? restore_plan_saved(p, oid) : NULL;
        }
        if (table)
            restore_plan_lose(p, "prepared transaction \"%.*s\", which changes table %s",
                              (int)header.name.len, (const char *)view_data(&header.name),
                              table->name);
    }
}

/* ---- hidden row IDs ---- */

static bool is_row_id(uint32_t column_id)
{
    return column_id == CATALOG_ROWID || column_id == CATALOG_TIE;
}

static struct datum shift_value(const struct adapting *a, struct datum value)
{
    if (!value.null && value.kind == PHYS_INT64)
        value.u.i64 = (int64_t)row_id_shift((uint64_t)value.u.i64, a->r->layout.row_id_shift);
    return value;
}

/* Bytes that are no key stay as they are. They mark a row that has left its partition. */
static struct bytes_view shift_key(struct adapting *a, const struct kv_schema *schema,
                                   const struct bytes_view *key, struct buf *out)
{
    const uint8_t *at = view_data(key), *end = at + key->len;
    buf_reset(out);
    for (uint32_t k = 0; k < schema->n_key; k++) {
        const uint8_t *start = at;
        struct key_part part = kv_schema_key_part(schema, k);
        struct datum value;
        if (!key_decode(&at, end, &part, &value, &a->arena))
            return *key;

        if (is_row_id(schema->columns[schema->key[k].column].id)) {
            value = shift_value(a, value);
            key_append(out, &part, &value);
        } else {
            buf_put(out, start, (size_t)(at - start));
        }
    }
    return view_of(out->data, (uint32_t)out->len);
}

/* The entry of a unique index has the row ID as a value. The replay reports a malformed row. */
static struct bytes_view shift_row(struct adapting *a, const struct bytes_view *row,
                                   struct buf *out)
{
    struct row_reader reader;
    if (!row_reader_init(&reader, view_data(row), row->len))
        return *row;

    uint32_t column_id;
    struct datum value;
    int found;
    buf_reset(out);
    row_begin(out);
    while ((found = row_next(&reader, &column_id, &value)) == 1) {
        if (is_row_id(column_id))
            value = shift_value(a, value);
        row_append(out, column_id, &value);
    }
    return found ? *row : view_of(out->data, (uint32_t)out->len);
}

static void shift_part(struct adapting *a, const struct kv_schema *schema,
                       struct prepared_part *part)
{
    buf_reset(&a->items);
    for (struct kv_prepared_item item; prepared_item_take(&part->items, &item);
         task_tick(a->r->d.task, 10)) {
        item.key = shift_key(a, schema, &item.key, &a->key);
        if (item.op == KV_PREPARED_PUT && part->index_oid)
            item.data = shift_row(a, &item.data, &a->data);
        else if (item.op == KV_PREPARED_DELETE && item.data.len)
            item.data = shift_key(a, schema, &item.data, &a->data);
        prepared_item_put(&a->items, &item);
        arena_reset(&a->arena);
    }
    part->items = buf_reader_of(a->items.data, a->items.len);
}

/* ---- rebuilt indexes ---- */

/* Returns whether the restored index has the same entry for a row as the saved one had. A vector
 * index gets new centroids, and other keys can change with ICU or another library. */
static bool has_same_entries(const struct cat_index *saved, const struct cat_index *restored)
{
    if (!saved || !restored)
        return saved == restored;

    for (uint32_t k = 0; k < saved->n_keys; k++)
        if (saved->keys[k].sort_version != restored->keys[k].sort_version)
            return false;
    if (saved->keys->results && !restored->keys->results)
        return false;
    const char *before = saved->keys->libraries, *now = restored->keys->libraries;
    return saved->form != INDEX_VECTOR && strcmp(before ? before : "", now ? now : "") == 0;
}

/* Returns the name of the primary key or the constraint that the part cannot keep, or NULL. */
static const char *find_obstacle(const struct restore *r, const struct prepared_part *part)
{
    const struct cat_object *saved = restore_plan_saved(&r->plan, part->table_oid);
    const struct cat_object *table = catalog_view_object(r->d.view, part->table_oid);
    if (!prepared_part_schema(part, saved) || !prepared_part_schema(part, table))
        return NULL;

    const struct cat_index *primary = phys_primary(saved->relation);
    if (!has_same_entries(primary, phys_primary(table->relation)))
        return primary ? primary->name : table->name;
    if (!part->index_oid)
        return NULL;

    const struct cat_index *index = cat_index_by_oid(table, part->index_oid);
    bool enforces = index->unique || index->constraint_oid;
    return enforces && !has_same_entries(cat_index_by_oid(saved, index->oid), index) ? index->name
                                                                                     : NULL;
}

/* Queries then do not use the index, which would lack the transaction's changes. */
static int invalidate_index(struct adapting *a, const struct cat_object *table,
                            const struct cat_index *index, struct err *err)
{
    struct restore *r = a->r;
    restore_plan_note(&r->plan,
                      "invalid: index \"%s\" of \"%s\" lacks the changes of prepared transaction "
                      "\"%.*s\"; run REINDEX once that has ended",
                      index->name, table->name, (int)a->header->name.len,
                      (const char *)view_data(&a->header->name));
    if (ddl_switch_database(&r->d, table->db_oid, err))
        return err->code;

    struct cat_object *copy = cat_object_copy(table);
    copy->relation->indexes[index - table->relation->indexes].valid = false;
    int rc = ddl_put(&r->d, table, copy, err);
    return rc ? rc : ddl_switch_database(&r->d, r->own_db_oid, err);
}

/* ---- images ---- */

static int adapt_part(struct adapting *a, struct prepared_part part, struct err *err)
{
    const struct cat_object *saved = restore_plan_saved(&a->r->plan, part.table_oid);
    const struct cat_object *table = catalog_view_object(a->r->d.view, part.table_oid);
    const struct kv_schema *schema = prepared_part_schema(&part, table);
    const struct cat_index *index = part.index_oid ? cat_index_by_oid(table, part.index_oid) : NULL;
    if (index && !has_same_entries(cat_index_by_oid(saved, index->oid), index)) {
        bool would_be_wrong = index->valid && prepared_part_is_written(&part);
        return would_be_wrong ? invalidate_index(a, table, index, err) : 0;
    }

    if (schema && table->relation->hidden_rowid && a->r->layout.row_id_shift)
        shift_part(a, schema, &part);
    prepared_part_put(&a->body, &part);
    return 0;
}

static int adapt_image(struct adapting *a, struct job_txn *t, struct buf_reader saved_body,
                       struct err *err)
{
    struct prepared_body body;
    if (prepared_body_decode(saved_body, &body, err))
        return err->code;

    struct buf_reader parts = body.parts;
    for (struct prepared_part part; prepared_part_take(&parts, &part);) {
        const char *obstacle = find_obstacle(a->r, &part);
        if (!obstacle)
            continue;
        restore_plan_lose(&a->r->plan,
                          "prepared transaction \"%.*s\", because index \"%s\" has other "
                          "keys under this cluster's libraries",
                          (int)a->header->name.len, (const char *)view_data(&a->header->name),
                          obstacle);
        return prepared_image_replace(t, a->header, NULL, err);
    }

    /* Slots are not restored, so the change set has no reader. */
    buf_reset(&a->body);
    prepared_body_begin(&a->body, 0, buf_reader_of("", 0));
    for (struct prepared_part part; prepared_part_take(&body.parts, &part);)
        if (adapt_part(a, part, err))
            return err->code;
    return prepared_image_replace(t, a->header, &a->body, err);
}

/* The recovery would take a transaction of this cluster for the backup's one of the same name. */
static int check_none_prepared(struct ddl *d, struct err *err)
{
    struct kv_prepared_xact *all = NULL;
    uint32_t count = 0;
    if (kv_prepared_xact_list(d->task, d->s->node->kv, catalog_storage_schema(CATALOG_NAME),
                              d->arena, &all, &count, err))
        return err->code;
    if (!count)
        return 0;

    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot restore a full backup while transaction \"%.*s\" is prepared",
            (int)all->name.len, (const char *)view_data(&all->name));
    return err_hint(err, "End it with ROLLBACK PREPARED.");
}

int restore_prepared_adapt(struct restore *r, struct err *err)
{
    struct job_txn t = {r->d.task, r->d.s->node, r->d.txn};
    struct buf headers = {0}, saved_body = {0};
    int rc = prepared_image_list(&t, &headers, err);
    if (!rc && headers.len)
        rc = check_none_prepared(&r->d, err);

    struct prepared_header header;
    struct adapting a = {r, &header};
    arena_init(&a.arena, NULL);
    struct buf_reader list = buf_reader_of(headers.data, headers.len);
    while (!rc && prepared_header_take(&list, &header)) {
        rc = prepared_image_read_body(&t, &header, &saved_body, err);
        if (!rc)
            rc = adapt_image(&a, &t, buf_reader_of(saved_body.data, saved_body.len), err);
    }

    arena_done(&a.arena);
    buf_done(&a.body);
    buf_done(&a.items);
    buf_done(&a.key);
    buf_done(&a.data);
    buf_done(&saved_body);
    buf_done(&headers);
    return rc;
}
