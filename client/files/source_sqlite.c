/* source_sqlite.c: reads a table of a SQLite database.
 *
 * SQLite does not enforce declared types, so the stored values decide a column's type.
 */

#include <sqlite3.h>

#include "base/mem.h"
#include "client/files/source.h"
#include "client/parquet/parquet_value.h"

enum { NOT_BOOLEAN = 1 << 8 };

struct sqlite_table {
    sqlite3 *db;
    sqlite3_stmt *rows;
    struct buf values[SOURCE_COLUMNS_MAX];
    unsigned classes[SOURCE_COLUMNS_MAX]; /* A bit for each storage class, and NOT_BOOLEAN. */
};

static int fail(sqlite3 *db, struct err *err)
{
    return err_set(err, ERR_IO_ERROR, "could not read the SQLite database: %s", sqlite3_errmsg(db));
}

static int next_sqlite(struct source *s, struct err *err)
{
    struct sqlite_table *t = s->state;
    int status = sqlite3_step(t->rows);
    s->has_row = status == SQLITE_ROW;
    s->line++;
    for (int i = 0; s->has_row && i < s->column_count; i++) {
        struct buf *out = &t->values[i];
        int class = sqlite3_column_type(t->rows, i);
        bool is_binary = t->classes[i] & 1 << SQLITE_BLOB;
        buf_reset(out);
        if (is_binary) {
            const void *data = sqlite3_column_blob(t->rows, i);
            buf_put_text(out, "\\x");
            parquet_put_hex(out, data, sqlite3_column_bytes(t->rows, i));
        } else if (class == SQLITE_FLOAT) {
            parquet_put_float(out, sqlite3_column_double(t->rows, i), false);
        } else {
            const void *text = sqlite3_column_text(t->rows, i);
            buf_put(out, text, sqlite3_column_bytes(t->rows, i));
        }
        /* SQLite returns an empty value if it has no memory for a conversion. */
        if (sqlite3_errcode(t->db) == SQLITE_NOMEM)
            return fail(t->db, err);
        s->fields[i] = (struct field){class == SQLITE_NULL ? NULL : buf_text(out), out->len};
    }
    return s->has_row || status == SQLITE_DONE ? 0 : fail(t->db, err);
}

static int rewind_sqlite(struct source *s, struct err *err)
{
    struct sqlite_table *t = s->state;
    s->line = 0;
    return sqlite3_reset(t->rows) ? fail(t->db, err) : 0;
}

static void close_sqlite(struct source *s)
{
    struct sqlite_table *t = s->state;
    sqlite3_finalize(t->rows);
    for (int i = 0; i < s->column_count; i++)
        buf_done(&t->values[i]);
}

static const char *choose_type(const char *declared, unsigned classes)
{
    bool has_integers = classes & 1 << SQLITE_INTEGER, has_floats = classes & 1 << SQLITE_FLOAT;
    bool is_empty = !(classes & ~(1 << SQLITE_NULL));
    bool is_date = strcasestr(declared, "date") || strcasestr(declared, "timestamp");
    if (classes & 1 << SQLITE_BLOB || (is_empty && strcasestr(declared, "blob")))
        return "bytea";
    if (classes & 1 << SQLITE_TEXT)
        return is_date ? "" : "text";
    if (strcasestr(declared, "bool") && !has_floats && !(classes & NOT_BOOLEAN))
        return "boolean";
    if (strcasestr(declared, "dec") || strcasestr(declared, "num") || (has_integers && has_floats))
        return "numeric";
    if (has_floats || strcasestr(declared, "real") || strcasestr(declared, "floa") ||
        strcasestr(declared, "doub"))
        return "double precision";
    return has_integers || strcasestr(declared, "int") ? "bigint" : is_date ? "timestamp" : "text";
}

static int read_key(struct source *s, sqlite3 *db, const char *table, struct err *err)
{
    sqlite3_stmt *keys;
    if (sqlite3_prepare_v2(db, "SELECT pk FROM pragma_table_xinfo(?) WHERE hidden <> 1", -1, &keys,
                           NULL))
        return fail(db, err);
    sqlite3_bind_text(keys, 1, table, -1, SQLITE_STATIC);
    for (int i = 0; i < s->column_count && sqlite3_step(keys) == SQLITE_ROW; i++)
        s->columns[i].key_position = sqlite3_column_int(keys, 0);
    return sqlite3_finalize(keys) ? fail(db, err) : 0;
}

static int64_t query_integer(sqlite3 *db, char *take_sql)
{
    sqlite3_stmt *query = NULL;
    bool has_row =
        !sqlite3_prepare_v2(db, take_sql, -1, &query, NULL) && sqlite3_step(query) == SQLITE_ROW;
    int64_t value = has_row ? sqlite3_column_int64(query, 0) : 0;
    sqlite3_finalize(query);
    sqlite3_free(take_sql);
    return value;
}

/* SQLite generates the values of a primary key that needs no index. With AUTOINCREMENT, it also
 * remembers the highest one in sqlite_sequence, which does not exist otherwise. */
static void read_identity(struct source *s, sqlite3 *db, const char *table)
{
    if (query_integer(
            db, sqlite3_mprintf("SELECT 1 FROM pragma_index_list(%Q) WHERE origin = 'pk'", table)))
        return;
    for (struct source_column *c = s->columns; c < s->columns + s->column_count; c++) {
        if (!c->key_position || strcmp(c->type, "bigint") != 0)
            continue;
        int64_t last = query_integer(
            db, sqlite3_mprintf("SELECT max(max(\"%w\"), 0) FROM \"%w\"", c->name, table));
        int64_t used = query_integer(
            db, sqlite3_mprintf("SELECT seq FROM sqlite_sequence WHERE name = %Q COLLATE NOCASE",
                                table));
        last = used > last ? used : last;
        c->next_identity = last < INT64_MAX ? last + 1 : 0;
    }
}

int source_sqlite_open(struct source *s, sqlite3 *db, const char *table, struct err *err)
{
    struct sqlite_table *t = s->state = mem_zalloc(1, sizeof *t);
    t->db = db;
    s->rewind = rewind_sqlite;
    s->next = next_sqlite;
    s->close = close_sqlite;
    char *sql = sqlite3_mprintf("SELECT * FROM \"%w\"", table);
    int status = sqlite3_prepare_v2(db, sql, -1, &t->rows, NULL);
    sqlite3_free(sql);
    if (status)
        return fail(db, err);
    source_note(
        s, "Reading the SQLite table \"%s\", without defaults, secondary indexes and foreign keys.",
        table);
    for (int i = 0; i < sqlite3_column_count(t->rows); i++) {
        const char *name = sqlite3_column_name(t->rows, i);
        if (source_add_column(s, name, strlen(name), err))
            return err->code;
    }
    for (; (status = sqlite3_step(t->rows)) == SQLITE_ROW; s->row_count++)
        for (int i = 0; i < s->column_count; i++) {
            int class = sqlite3_column_type(t->rows, i);
            t->classes[i] |= 1 << class;
            if (class == SQLITE_INTEGER && (uint64_t)sqlite3_column_int64(t->rows, i) > 1)
                t->classes[i] |= NOT_BOOLEAN;
        }
    if (status != SQLITE_DONE)
        return fail(db, err);
    for (int i = 0; i < s->column_count; i++) {
        const char *declared = sqlite3_column_decltype(t->rows, i);
        snprintf(s->columns[i].type, sizeof s->columns[i].type, "%s",
                 choose_type(declared ? declared : "", t->classes[i]));
    }
    if (read_key(s, db, table, err))
        return err->code;
    read_identity(s, db, table);
    return 0;
}
