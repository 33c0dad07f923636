/* import.c: turns the tables of a remote schema into CREATE FOREIGN TABLE statements. */
#include "base/mem.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "extensions/postgres_fdw/connection.h"
#include "extensions/postgres_fdw/deparse.h"
#include "extensions/postgres_fdw/option.h"
#include "extensions/postgres_fdw/transaction.h"
#include "extensions/postgres_fdw/wrapper.h"

enum { COLLATE, DEFAULT, GENERATED, NOT_NULL, SWITCH_COUNT };
enum { TABLE, COLUMN, TYPE, IS_NOT_NULL, EXPRESSION, IS_GENERATED, COLLATION, SCHEMA, WIDTH };
enum { GENERATED_SINCE_VERSION = 12 };

struct importer {
    struct foreign_import *import;
    bool is_on[SWITCH_COUNT];
    struct buf sql;    /* The statement that is being written. */
    const char *table; /* Its table, or NULL. */
    uint32_t capacity;
};

static int read_switches(struct importer *m, struct err *err)
{
    static const char *const names[SWITCH_COUNT] = {"import_collate", "import_default",
                                                    "import_generated", "import_not_null"};
    const struct cat_texts *options = &m->import->options;
    for (uint32_t i = 0; i < options->n; i++) {
        const char *item = options->items[i];
        const char *name = arena_strndup(m->import->arena, item, strcspn(item, "="));
        int k = 0;
        while (k < SWITCH_COUNT && strcmp(name, names[k]) != 0)
            k++;
        if (k == SWITCH_COUNT)
            return err_set(err, sqlstate_code("HV00D"), "invalid option \"%s\"", name);
        if (fdw_option_parse_bool(name, item + strlen(name) + 1, &m->is_on[k], err))
            return err->code;
    }
    return 0;
}

/* As in PostgreSQL, a partition is imported only if LIMIT TO names it. */
static void write_query(const struct foreign_import *import, int version, struct buf *out)
{
    buf_printf(out,
               "SELECT relname, attname, format_type(atttypid, atttypmod), attnotnull, "
               "pg_get_expr(adbin, adrelid), %s, collname, cn.nspname "
               "FROM pg_class c JOIN pg_namespace n ON relnamespace = n.oid "
               "LEFT JOIN pg_attribute a ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped "
               "LEFT JOIN pg_attrdef ad ON adrelid = c.oid AND adnum = attnum "
               "LEFT JOIN pg_collation coll ON coll.oid = attcollation AND collname <> 'default' "
               "LEFT JOIN pg_namespace cn ON cn.oid = collnamespace "
               "WHERE relkind IN ('r', 'v', 'f', 'm', 'p') AND n.nspname = $1%s",
               version >= GENERATED_SINCE_VERSION ? "attgenerated" : "''",
               import->is_limited ? "" : " AND NOT relispartition");
    for (uint32_t i = 0; i < import->tables.n; i++) {
        buf_put_text(out, i                    ? ", "
                          : import->is_limited ? " AND relname IN ("
                                               : " AND relname NOT IN (");
        fdw_deparse_literal(out, import->tables.items[i]);
    }
    buf_printf(out, "%s ORDER BY relname, attnum", import->tables.n ? ")" : "");
}

static void end_table(struct importer *m)
{
    struct foreign_import *import = m->import;
    if (!m->table)
        return;
    buf_put_text(&m->sql, ") SERVER ");
    fdw_deparse_name(&m->sql, import->server->name);
    buf_put_text(&m->sql, " OPTIONS (schema_name ");
    fdw_deparse_literal(&m->sql, import->remote_schema);
    buf_put_text(&m->sql, ", table_name ");
    fdw_deparse_literal(&m->sql, m->table);
    buf_put_u8(&m->sql, ')');
    struct cat_texts *list = &import->statements;
    if (list->n == m->capacity) {
        m->capacity = 2 * m->capacity + 8;
        const char **items = arena_array(import->arena, const char *, m->capacity);
        for (uint32_t i = 0; i < list->n; i++)
            items[i] = list->items[i];
        list->items = items;
    }
    list->items[list->n++] = arena_strdup(import->arena, buf_text(&m->sql));
    buf_reset(&m->sql);
}

static void write_column(struct importer *m, const char *const *row)
{
    struct buf *sql = &m->sql;
    bool is_generated = row[IS_GENERATED] && *row[IS_GENERATED];
    fdw_deparse_name(sql, row[COLUMN]);
    buf_printf(sql, " %s OPTIONS (column_name ", row[TYPE]);
    fdw_deparse_literal(sql, row[COLUMN]);
    buf_put_u8(sql, ')');
    if (m->is_on[COLLATE] && row[COLLATION] && row[SCHEMA]) {
        buf_put_text(sql, " COLLATE ");
        fdw_deparse_name(sql, row[SCHEMA]);
        buf_put_u8(sql, '.');
        fdw_deparse_name(sql, row[COLLATION]);
    }
    if (row[EXPRESSION] && !is_generated && m->is_on[DEFAULT])
        buf_printf(sql, " DEFAULT %s", row[EXPRESSION]);
    if (row[EXPRESSION] && is_generated && m->is_on[GENERATED])
        buf_printf(sql, " GENERATED ALWAYS AS (%s) STORED", row[EXPRESSION]);
    if (m->is_on[NOT_NULL] && row[IS_NOT_NULL] && *row[IS_NOT_NULL] == 't')
        buf_put_text(sql, " NOT NULL");
}

static int add_column(void *ctx, const struct foreign_value *values, struct err *err)
{
    struct importer *m = ctx;
    const char *row[WIDTH];
    for (int i = 0; i < WIDTH; i++) {
        const struct foreign_value *v = &values[i];
        if (v->data && utf8_valid_prefix(v->data, v->len) != v->len)
            return pgclient_reject('D', err);
        row[i] = v->data ? arena_strndup(m->import->arena, v->data, v->len) : NULL;
    }
    if (!row[TABLE] || (row[COLUMN] && !row[TYPE]))
        return pgclient_reject('D', err);
    if (m->table && strcmp(m->table, row[TABLE]) == 0) {
        buf_put_text(&m->sql, ", ");
    } else {
        end_table(m);
        m->table = row[TABLE];
        buf_put_text(&m->sql, "CREATE FOREIGN TABLE ");
        fdw_deparse_name(&m->sql, m->table);
        buf_put_text(&m->sql, " (");
    }
    if (row[COLUMN])
        write_column(m, row);
    return mem_check(m->import->arena->account, err);
}

int fdw_import_schema(struct task *task, struct session *s, struct foreign_import *import,
                      struct err *err)
{
    struct importer m = {import, {[COLLATE] = true, [GENERATED] = true, [NOT_NULL] = true}};
    struct foreign_value schema = {import->remote_schema, (uint32_t)strlen(import->remote_schema)};
    struct fdw_connection *c = NULL;
    struct buf query = {0};
    if (read_switches(&m, err) ||
        fdw_connection_get(task, s, &s->view, import->server, 0, &c, err) ||
        fdw_transaction_use(task, s, c, false, err))
        return err->code;
    write_query(import, c->client.server_version, &query);
    struct fdw_statement statements[] = {
        {"SELECT 1 FROM pg_namespace WHERE nspname = $1", &schema, 1},
        {buf_text(&query), &schema, 1, add_column, &m, WIDTH}};
    int rc = fdw_connection_run(task, c, statements, 2, err);
    if (!rc && !statements[0].row_count)
        rc = err_set(err, sqlstate_code("HV00Q"),
                     "schema \"%s\" is not present on foreign server \"%s\"", import->remote_schema,
                     import->server->name);
    if (!rc)
        end_table(&m);
    buf_done(&query);
    buf_done(&m.sql);
    return rc;
}
