/* system_rows_partition.c: generates the rows of pg_inherits and pg_partitioned_table. */
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/system/system_rows_int.h"
#include "types/func/func.h"
#include "types/type/type.h"

enum { AM_BTREE = 403, AM_HASH = 405 };

static void add_child(struct system_rows *rows, uint32_t oid, uint32_t parent_oid, uint32_t place)
{
    system_row_begin(rows);
    system_row_int(rows, "inhrelid", oid);
    system_row_int(rows, "inhparent", parent_oid);
    system_row_int(rows, "inhseqno", place + 1);
}

void make_pg_inherits(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_RELATION, &at));) {
        const struct cat_object *parent = partition_parent(rows->view, obj);
        if (parent)
            add_child(rows, obj->oid, parent->oid, 0);
        for (uint32_t i = 0; i < obj->relation->n_parents; i++)
            add_child(rows, obj->oid, obj->relation->parents[i], i);
        for (uint32_t i = 0; parent && i < obj->relation->n_indexes; i++) {
            const struct cat_index *own = &obj->relation->indexes[i],
                                   *above = partition_match_index(obj, own, parent);
            if (above)
                add_child(rows, own->oid, above->oid, 0);
        }
    }
}

static void add_key(struct system_rows *rows, const struct cat_object *table)
{
    const struct cat_texts *key = &table->relation->partition_key;
    const struct cat_object *rest = partition_default(rows->view, table);
    int64_t attnums[PARTITION_KEYS_MAX], classes[PARTITION_KEYS_MAX],
        collations[PARTITION_KEYS_MAX];
    uint32_t n = partition_count(key),
             method = partition_kind(key) == PARTITION_HASH ? AM_HASH : AM_BTREE;
    struct buf exprs = {0};
    for (uint32_t i = 0; i < n; i++) {
        const struct cat_column *c = cat_column_at(table->relation, partition_key_column(table, i));
        const struct opclass_info *opclass = c ? opclass_default(method, c->type_oid) : NULL;
        attnums[i] = c ? c->attnum : 0;
        classes[i] = opclass ? opclass->oid : 0;
        collations[i] = c ? c->collation : 0;
        if (!c) /* Expressions are separated by \x1f, as they are for an index. */
            buf_printf(&exprs, "%s%s", exprs.len ? "\x1f" : "", partition_item(key, i));
    }
    system_row_begin(rows);
    system_row_int(rows, "partrelid", table->oid);
    system_row_char(rows, "partstrat", (char)partition_kind(key));
    system_row_int(rows, "partnatts", n);
    system_row_int(rows, "partdefid", rest ? rest->oid : 0);
    system_row_ints(rows, "partattrs", TYPE_INT2VECTOR, attnums, n);
    system_row_ints(rows, "partclass", TYPE_OIDVECTOR, classes, n);
    system_row_ints(rows, "partcollation", TYPE_OIDVECTOR, collations, n);
    system_row_text(rows, "partexprs", exprs.len ? buf_text(&exprs) : NULL);
    buf_done(&exprs);
}

void make_pg_partitioned_table(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_RELATION, &at));)
        if (is_partitioned(obj))
            add_key(rows, obj);
}
