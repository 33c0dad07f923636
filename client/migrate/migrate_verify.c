/* migrate_verify.c: compares row counts and checksums at one position of the source's log.
 *
 * A table's checksum is the sum of its rows' hashes. Both servers compute it with the same query.
 */
#include "client/migrate/migrate_int.h"
#include "client/migrate/migrate_pool.h"

enum { DIRECT_COLUMNS_MAX = 64 }; /* This limits the depth of the expression. */
enum { ROUNDS_MAX = 3 };
enum { INT8 = 20, INT2 = 21, INT4 = 23, TEXT = 25, BPCHAR = 1042, VARCHAR = 1043 }; /* Type OIDs. */

struct comparison {
    const struct migrate_table *table;
    int64_t expected_count, found_count;
    bool is_equal;
};

/* Appends a hash of the column and its position, or returns false if the value must be printed
 * first. An integer is passed as the seed, because hashint8extended would fold it to 32 bits. */
static bool put_direct_hash(struct buf *sql, const struct apply_column *c, uint32_t position)
{
    if (position > DIRECT_COLUMNS_MAX)
        return false;
    uint32_t type = c->source.type;
    /* The hash ignores trailing spaces, which matter in a bpchar without a length. */
    bool is_padded = type == BPCHAR && c->source.modifier != UINT32_MAX;
    if (type == INT2 || type == INT4 || type == INT8)
        buf_printf(sql, "coalesce(pg_catalog.hashint4extended(%u, %s), 0) # ", position, c->name);
    else if (type == TEXT || type == VARCHAR || is_padded)
        buf_printf(sql, "coalesce(pg_catalog.%s(%s COLLATE \"C\", %u), 0) # ",
                   is_padded ? "hashbpcharextended" : "hashtextextended", c->name, position);
    else
        return false;
    return true;
}

/* Printing a row costs several times as much as hashing it, so only the columns without a direct
 * hash are printed. The outer hash ties the values of a row to each other. */
static void put_row_hash(struct buf *sql, const struct migrate_table *t, bool is_utf8)
{
    struct buf printed = {0};
    buf_put_text(&printed, t->generated_columns);
    buf_put_text(sql, "pg_catalog.hashint4extended(0, ");
    for (uint32_t i = 0; i < t->apply.column_count; i++)
        if (!is_utf8 || !put_direct_hash(sql, &t->apply.columns[i], i + 1))
            buf_printf(&printed, "%s%s", printed.len ? ", " : "", t->apply.columns[i].name);
    /* hashtextextended is faster than md5, but hashes the bytes of the server's encoding. */
    if (!printed.len)
        buf_put_text(sql, "0)");
    else if (is_utf8)
        buf_printf(sql, "pg_catalog.hashtextextended(ROW(%s)::text COLLATE \"C\", 0))",
                   buf_text(&printed));
    else
        buf_printf(
            sql,
            "('x' || pg_catalog.md5(pg_catalog.convert_to(ROW(%s)::text, 'UTF8')))::bit(64)::int8)",
            buf_text(&printed));
    buf_done(&printed);
}

static int compare_table(struct migrate_worker *w, size_t task, struct err *err)
{
    struct comparison *c = (struct comparison *)w->pool->context + task;
    const struct migrate_table *t = c->table;
    PGconn *postgresql = w->pool->import->is_reverse ? w->target.conn : w->source.conn;
    const char *encoding = PQparameterStatus(postgresql, "server_encoding");
    struct buf query = {0};
    buf_put_text(&query, "SELECT count(*), pg_catalog.sum(");
    put_row_hash(&query, t, encoding && strcmp(encoding, "UTF8") == 0);
    buf_printf(&query, ") FROM ONLY %s", t->name);
    /* The source's writers slow down while the snapshot is open, so its scan may be parallel. */
    bool has_failed = migrate_sql_run(&w->target, err, "%s", buf_text(&query)) ||
                      migrate_sql_run(&w->source, err, "RESET max_parallel_workers_per_gather; %s",
                                      buf_text(&query));
    buf_done(&query);
    if (has_failed)
        return err->code;
    c->expected_count = migrate_sql_number(&w->source, 0, 0);
    c->found_count = migrate_sql_number(&w->target, 0, 0);
    c->is_equal =
        c->expected_count == c->found_count &&
        strcmp(migrate_sql_text(&w->source, 0, 1), migrate_sql_text(&w->target, 0, 1)) == 0;
    w->pool->row_count += (size_t)c->found_count;
    return 0;
}

static int compare_tables(struct migrate *m, struct migrate_pool *pool, struct err *err)
{
    if (migrate_pool_open(pool, m, err) || migrate_follow_until(m, pool->lsn, INT64_MAX, err))
        return err->code;
    /* Nothing is applied during this loop, so all these snapshots have the same rows. */
    for (size_t i = 0; i < pool->worker_count; i++)
        if (migrate_sql_run(
                &pool->workers[i].target, err,
                "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT pg_export_snapshot(); %s",
                m->search_path_sql))
            return err->code;
    return migrate_pool_run(pool, m, "verify", true, err);
}

/* TRUNCATE does not respect older snapshots. The tables that it may have hit remain in the list. */
static int run_round(struct migrate *m, struct comparison *list, size_t *count, int64_t *row_count,
                     struct err *err)
{
    struct migrate_pool pool = {.run = compare_table, .context = list, .task_count = *count};
    int rc = compare_tables(m, &pool, err);
    migrate_pool_close(&pool);
    if (rc || migrate_follow_until(m, 0, INT64_MAX, err))
        return err->code;
    *count = 0;
    for (size_t i = 0; i < pool.task_count; i++) {
        struct comparison c = list[i];
        if (c.table->truncated_lsn >= pool.lsn) {
            migrate_print("verify", "%s was truncated during the comparison.", c.table->name);
            list[(*count)++] = c;
        } else if (c.is_equal) {
            *row_count += c.found_count;
        } else {
            migrate_print(
                "verify",
                "The checksum of %s differs (rows: %" PRId64 " in %s, %" PRId64 " in %s).",
                c.table->name, c.expected_count, m->source.server, c.found_count, m->target.server);
            err_set(err, ERR_DATA_CORRUPTED, "the copy differs from the source");
            rc = err_hint(err,
                          "Use --abandon, and start again with no other writer in %s's database.",
                          m->target.server);
        }
    }
    return rc;
}

int migrate_verify(struct migrate *m, struct err *err)
{
    size_t count = m->tables.count;
    int64_t row_count = 0;
    struct comparison *list = arena_array(&m->arena, struct comparison, count);
    for (size_t i = 0; i < count; i++)
        list[i].table = m->tables.entries[i].value;
    migrate_print("verify", "Comparing the checksums of all tables.");
    for (int round = 0; count && round < ROUNDS_MAX; round++)
        if (run_round(m, list, &count, &row_count, err))
            return err->code;
    for (size_t i = 0; i < count; i++)
        migrate_print("note",
                      "%s was not compared, because all its rows are newer than each attempt.",
                      list[i].table->name);
    migrate_follow_report(&m->stream);
    migrate_print("verify", "All %stables are equal (%" PRId64 " rows).", count ? "other " : "",
                  row_count);
    return 0;
}
