/* migrate_verify.c: compares row counts and checksums at one position of the source's log.
 *
 * A table's checksum is the sum of its rows' hashes, modulo 2^64.
 */
#include <poll.h>
#include <stdlib.h>

#include "client/migrate/migrate_int.h"
#include "client/migrate/migrate_pool.h"

enum { FETCH_ROWS = 10000, YIELD_MS_MAX = 200 };

struct comparison {
    const struct intmap *tables;
    const atomic_bool *is_applying;
    atomic_int different_count;
};

struct checksum {
    int64_t row_count;
    uint64_t sum;
};

/* A scan slows down the batches that run beside it, so it waits for them between its pieces. The
 * wait is bounded, because a batch may need a lock that this session holds. */
static int sum_target(struct migrate_worker *w, const char *query, struct checksum *checksum,
                      struct err *err)
{
    const struct comparison *comparison = w->pool->context;
    if (migrate_sql_run(&w->target, err, "DECLARE hashes NO SCROLL CURSOR FOR %s", query))
        return err->code;
    for (int count = FETCH_ROWS; count == FETCH_ROWS;) {
        for (int ms = 0; ms < YIELD_MS_MAX && *comparison->is_applying; ms++)
            poll(NULL, 0, 1);
        if (migrate_sql_run(&w->target, err, "FETCH %d FROM hashes", FETCH_ROWS))
            return err->code;
        count = PQntuples(w->target.result);
        for (int i = 0; i < count; i++)
            checksum->sum += (uint64_t)migrate_sql_number(&w->target, i, 0);
        checksum->row_count += count;
        w->pool->row_count += (size_t)count;
    }
    return migrate_sql_run(&w->target, err, "CLOSE hashes");
}

static int sum_source(struct migrate_worker *w, const char *query, struct checksum *checksum,
                      struct err *err)
{
    if (migrate_sql_run(&w->source, err,
                        "SELECT count(*), mod(sum(h), 18446744073709551616) FROM (%s) t (h)",
                        query))
        return err->code;
    checksum->row_count = migrate_sql_number(&w->source, 0, 0);
    checksum->sum = strtoull(migrate_sql_text(&w->source, 0, 1), NULL, 10); /* It wraps around. */
    return 0;
}

static int compare_table(struct migrate_worker *w, size_t task, struct err *err)
{
    struct comparison *comparison = w->pool->context;
    const struct migrate_table *t = comparison->tables->entries[task].value;
    const char *encoding = PQparameterStatus(w->source.conn, "server_encoding");
    struct checksum expected = {0};
    struct checksum found = {0};
    struct buf query = {0};
    /* hashtextextended is faster, but hashes the bytes of the server's encoding. */
    if (encoding && strcmp(encoding, "UTF8") == 0)
        buf_printf(&query, "SELECT hashtextextended(ROW(%s)::text COLLATE \"C\", 0)",
                   t->all_columns);
    else
        buf_printf(&query, "SELECT ('x' || md5(convert_to(ROW(%s)::text, 'UTF8')))::bit(64)::int8",
                   t->all_columns);
    buf_printf(&query, " FROM ONLY %s", t->name);
    bool has_failed = sum_target(w, buf_text(&query), &found, err) ||
                      sum_source(w, buf_text(&query), &expected, err);
    buf_done(&query);
    if (has_failed)
        return err->code;
    if (expected.row_count != found.row_count || expected.sum != found.sum) {
        comparison->different_count++;
        migrate_print("verify",
                      "The checksum of %s differs (rows: %" PRId64 " in PostgreSQL, %" PRId64
                      " in Cairn).",
                      t->name, expected.row_count, found.row_count);
    }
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
                "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT pg_export_snapshot()"))
            return err->code;
    return migrate_pool_run(pool, m, "verify", true, err);
}

int migrate_verify(struct migrate *m, struct err *err)
{
    struct comparison comparison = {.tables = &m->tables, .is_applying = &m->batch.is_open};
    struct migrate_pool pool = {
        .run = compare_table, .context = &comparison, .task_count = m->tables.count};
    migrate_print("verify", "Comparing the checksums of all tables.");
    int rc = compare_tables(m, &pool, err);
    migrate_pool_close(&pool);
    if (rc)
        return rc;
    if (comparison.different_count) {
        err_set(err, ERR_DATA_CORRUPTED, "the copy differs from the source");
        return err_hint(err,
                        "If a table was truncated during the comparison, try again. Otherwise use "
                        "--abandon, and start again with no other writer in Cairn's database.");
    }
    migrate_print("verify", "All tables are equal (%zu rows).", atomic_load(&pool.row_count));
    return 0;
}
