/* remote_table.c: reads the descriptions of remote tables from the server's catalog. */
#include "extensions/postgres_fdw/remote_table.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "extensions/postgres_fdw/deparse.h"
#include "planner/catalog/foreign.h"

enum field {
    NAME,
    TYPE,
    TYPMOD,
    TYPE_NAME_TEXT,
    IS_STRING,
    MAY_NAME_TYPE,
    COLLATION,
    IS_DETERMINISTIC,
    IS_DOMAIN,
    FIELD_COUNT
};

/* The query reads collisdeterministic through JSON, because servers before version 12 lack it. */
static const char query_start[] =
    "SELECT attname, t.oid, CASE d.typtype WHEN 'd' THEN d.typtypmod ELSE atttypmod END, "
    "format_type(t.oid, -1), t.typcategory = 'S', has_schema_privilege(t.typnamespace, 'USAGE'), "
    "collname, row_to_json(c) ->> 'collisdeterministic', d.typtype = 'd' "
    "FROM pg_attribute JOIN pg_type d ON d.oid = atttypid "
    "JOIN pg_type t ON t.oid = CASE d.typtype WHEN 'd' THEN d.typbasetype ELSE d.oid END "
    "LEFT JOIN pg_collation c ON c.oid = nullif(attcollation, 100) "
    "WHERE attnum > 0 AND attrelid = to_regclass(";

static int keep_column(void *ctx, const struct foreign_value *row, struct err *err)
{
    struct fdw_remote_table *table = ctx;
    size_t bytes = sizeof(struct fdw_remote_column);
    for (int i = 0; i < FIELD_COUNT; i++)
        bytes += (size_t)row[i].len + 1;
    struct fdw_remote_column *column = arena_try_alloc(table->arena, bytes);
    if (!column)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for the columns of remote table %s",
                       table->name);

    const char *fields[FIELD_COUNT];
    char *text = (char *)(column + 1);
    for (int i = 0; i < FIELD_COUNT; text += row[i++].len + 1) {
        fields[i] = row[i].data ? memcpy(text, row[i].data, row[i].len) : text;
        text[row[i].len] = 0;
    }

    *column = (struct fdw_remote_column){.next = table->columns,
                                         .table = table,
                                         .name = fields[NAME],
                                         .type_name = fields[TYPE_NAME_TEXT],
                                         .collation = *fields[COLLATION] ? fields[COLLATION] : NULL,
                                         .type = (uint32_t)strtoul(fields[TYPE], NULL, 10),
                                         .typmod = (int32_t)strtol(fields[TYPMOD], NULL, 10),
                                         .is_string = *fields[IS_STRING] == 't',
                                         .may_name_type = *fields[MAY_NAME_TYPE] == 't',
                                         .is_deterministic = *fields[IS_DETERMINISTIC] != 'f'};
    table->columns = column;
    table->has_domain |= *fields[IS_DOMAIN] == 't';
    return 0;
}

static const struct fdw_remote_table *find_table(const struct fdw_remote_table *list,
                                                 const char *name)
{
    while (list && strcmp(list->name, name) != 0)
        list = list->next;
    return list;
}

static struct fdw_statement make_request(struct fdw_remote_table *table)
{
    struct buf sql = {0};
    buf_printf(&sql, "%s", query_start);
    fdw_deparse_literal(&sql, table->name);
    buf_put_u8(&sql, ')');
    const char *text = arena_strdup(table->arena, buf_text(&sql));
    buf_done(&sql);
    return (struct fdw_statement){text, .on_row = keep_column, .ctx = table,
                                  .column_count = FIELD_COUNT};
}

int fdw_remote_table_load(struct task *task, struct fdw_connection *c,
                          const struct catalog_view *view, const struct cat_object *const *tables,
                          uint32_t count, struct err *err)
{
    if (!c->may_read_catalog)
        return 0;

    struct fdw_statement *requests = mem_zalloc(count + 1, sizeof *requests);
    uint32_t request_count = 0;
    struct fdw_remote_table *list = c->tables;
    struct buf name = {0};
    for (uint32_t i = 0; i < count; i++) {
        buf_reset(&name);
        fdw_deparse_table(&name, view, tables[i]);
        if (find_table(list, buf_text(&name)))
            continue;
        struct fdw_remote_table *table = arena_new(&c->table_arena, struct fdw_remote_table);
        *table = (struct fdw_remote_table){list, &c->table_arena,
                                           arena_strdup(&c->table_arena, buf_text(&name))};
        requests[request_count++] = make_request(table);
        list = table;
    }
    buf_done(&name);

    /* After a failure, the new tables may lack columns. */
    int rc = request_count ? fdw_connection_run(task, c, requests, request_count, err) : 0;
    if (!rc)
        c->tables = list;
    free(requests);
    return rc;
}

const struct fdw_remote_column *fdw_remote_table_column(const struct fdw_connection *c,
                                                        const struct catalog_view *view,
                                                        const struct cat_object *table,
                                                        const struct cat_column *column)
{
    struct buf table_name = {0};
    fdw_deparse_table(&table_name, view, table);
    const struct fdw_remote_table *remote = find_table(c->tables, buf_text(&table_name));
    buf_done(&table_name);

    const char *name = foreign_option(&column->foreign_options, "column_name");
    const struct fdw_remote_column *found = remote ? remote->columns : NULL;
    while (found && strcmp(found->name, name ? name : column->name) != 0)
        found = found->next;
    return found;
}
