/* system_rows_publication.c: the rows of pg_publication and its related catalogs. */
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/publication/publication.h"
#include "planner/catalog/system/system_rows_int.h"
#include "types/type/array.h"

void make_pg_publication(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_PUBLICATION, &at));) {
        struct publication_options options = publication_get_options(obj);
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_text(rows, "pubname", obj->name);
        system_row_int(rows, "pubowner", obj->owner);
        system_row_bool(rows, "puballtables", options.has_all_tables);
        system_row_bool(rows, "pubinsert", options.actions & PUBLISH_INSERT);
        system_row_bool(rows, "pubupdate", options.actions & PUBLISH_UPDATE);
        system_row_bool(rows, "pubdelete", options.actions & PUBLISH_DELETE);
        system_row_bool(rows, "pubtruncate", options.actions & PUBLISH_TRUNCATE);
        system_row_bool(rows, "pubviaroot", options.is_via_root);
        system_row_char(rows, "pubgencols", options.has_generated ? 's' : 'n');
    }
}

void make_pg_publication_namespace(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_PUBLICATION_SCHEMA, &at));) {
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_int(rows, "pnpubid", obj->uses[0]);
        system_row_int(rows, "pnnspid", obj->parent_oid);
    }
}

void make_pg_publication_rel(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_PUBLICATION_TABLE, &at));) {
        const char *columns = publication_columns(obj);
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_int(rows, "prpubid", obj->uses[0]);
        system_row_int(rows, "prrelid", obj->parent_oid);
        system_row_text(rows, "prqual", publication_filter(obj));
        if (!columns)
            continue;
        int64_t *attnums = arena_array(rows->arena, int64_t, strlen(columns) + 1);
        uint32_t count = 0;
        for (int32_t attnum = 1; columns[attnum - 1]; attnum++)
            if (publication_lists_column(obj, attnum))
                attnums[count++] = attnum;
        system_row_ints(rows, "prattrs", TYPE_INT2VECTOR, attnums, count);
    }
}

static void add_table(struct system_rows *rows, const struct published *published)
{
    const struct cat_object *table = published->table;
    /* Version 15 lists generated columns although it does not send them. */
    bool lists_all = rows->view->pg_version < PG_18 && !publication_columns(published->member);
    uint32_t count = 0;
    struct array_builder names;
    array_begin(&names, TYPE_NAME);
    for (uint32_t i = 0; i < table->relation->n_columns; i++) {
        const struct cat_column *column = &table->relation->columns[i];
        if (lists_all ? column->dropped : !publication_sends_column(published, column))
            continue;
        struct datum name = datum_bytes(column->name, (uint32_t)strlen(column->name));
        array_add(&names, &name);
        count++;
    }
    struct datum list = array_end(&names, rows->arena);
    list.null = !count;
    system_row_begin(rows);
    system_row_text(rows, "pubname", published->publication->name);
    system_row_text(rows, "schemaname",
                    catalog_view_namespace_name(rows->view, table->namespace_oid));
    system_row_text(rows, "tablename", table->name);
    system_row_datum(rows, "attnames", &list);
    if (rows->rc || !published->filter || !system_row_wants(rows, "rowfilter"))
        return;
    struct buf text = {0};
    rows->rc = system_def_expr(rows->view, published->filter, table->oid, &text, rows->err);
    system_row_text(rows, "rowfilter", arena_strdup(rows->arena, buf_text(&text)));
    buf_done(&text);
}

void make_pg_publication_tables(struct system_rows *rows)
{
    const struct cat_object *obj;
    struct published published;
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_PUBLICATION, &at));)
        for (uint64_t next = 0;
             !rows->rc && publication_next_table(rows->view, obj, &next, &published);)
            add_table(rows, &published);
}
