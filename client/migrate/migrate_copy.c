/* migrate_copy.c: copies tables in parallel, in ranges of pages that commit separately. */
#include "client/migrate/migrate_int.h"
#include "client/migrate/migrate_pool.h"

/* Each part becomes a sorted run in every tablet, so fewer parts need less compaction. */
enum { PART_BYTES_MAX = 1 << 30, PART_BYTES_MIN = 256 << 10, SEND_BYTES = 64 << 10 };

struct part {
    struct migrate_table *table;
    int64_t first_page, end_page;
    atomic_size_t *unfinished_count; /* The parts of a table share this counter. */
};

static int finish_copy(struct migrate_sql *s, struct err *err)
{
    if (migrate_sql_accept(s, PQgetResult(s->conn), err))
        return err->code;
    /* A failure to commit follows the statement's own result. */
    PGresult *next = PQgetResult(s->conn);
    return next ? migrate_sql_accept(s, next, err) : 0;
}

static int relay_rows(struct migrate_worker *w, struct err *err)
{
    struct buf rows = {0};
    bool is_sent = true;
    for (int len = 1; len > 0 && is_sent;) {
        char *row;
        len = PQgetCopyData(w->source.conn, &row, false);
        if (len > 0) {
            buf_put(&rows, row, (size_t)len);
            PQfreemem(row);
            w->pool->row_count++;
        }
        if (len <= 0 || rows.len >= SEND_BYTES) {
            is_sent = PQputCopyData(w->target.conn, buf_text(&rows), (int)rows.len) == 1;
            buf_reset(&rows);
        }
    }
    buf_done(&rows);
    if (is_sent && finish_copy(&w->source, err))
        return err->code;
    if (!is_sent || PQputCopyEnd(w->target.conn, NULL) != 1)
        return migrate_sql_accept(&w->target, NULL, err);
    return finish_copy(&w->target, err);
}

static int start_reading(struct migrate_worker *w, const struct part *part, struct err *err)
{
    const struct migrate_table *t = part->table;
    if (w->pool->import->is_reverse)
        return migrate_sql_run(&w->source, err, "COPY (SELECT %s FROM ONLY %s) TO STDOUT",
                               t->sent_columns, t->name);
    /* TRUNCATE and rewrites do not respect older snapshots. They give the table a new file. */
    if (migrate_sql_run(&w->source, err,
                        "LOCK ONLY %s IN ACCESS SHARE MODE; SELECT relfilenode = "
                        "pg_catalog.pg_relation_filenode(oid) FROM pg_class WHERE oid = '%u'",
                        t->name, t->oid))
        return err->code;
    if (!migrate_sql_is_true(&w->source, 0, 0))
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "table %s was truncated or rewritten during the copy", t->name);
    return migrate_sql_run(&w->source, err,
                           "COPY (SELECT %s FROM ONLY %s WHERE ctid >= '(%" PRId64
                           ",0)' AND ctid < '(%" PRId64 ",0)') TO STDOUT",
                           t->sent_columns, t->name, part->first_page, part->end_page);
}

static int copy_part(struct migrate_worker *w, size_t task, struct err *err)
{
    const struct part *part = (const struct part *)w->pool->context + task;
    struct migrate_table *t = part->table;
    if (start_reading(w, part, err) ||
        migrate_sql_run(&w->target, err, "%s COPY %s %s FROM STDIN",
                        w->pool->import->search_path_sql, t->name, t->apply.column_list) ||
        relay_rows(w, err))
        return err->code;
    if (--*part->unfinished_count)
        return 0;
    t->copied_lsn = w->pool->lsn;
    if (t->pages && migrate_sql_run(&w->target, err, "%s ANALYZE %s",
                                    w->pool->import->search_path_sql, t->name))
        return err->code;
    return migrate_sql_run(&w->target, err,
                           "INSERT INTO cairn_import.copied VALUES (%u, %" PRIu64 ")", t->oid,
                           t->copied_lsn);
}

static void add_parts(struct migrate *m, struct migrate_table *t, struct buf *parts)
{
    int64_t count = t->size_bytes / PART_BYTES_MAX + 1;
    if (count < m->options->jobs && t->size_bytes / m->options->jobs >= PART_BYTES_MIN)
        count = m->options->jobs;
    struct part part = {.table = t, .unfinished_count = arena_new(&m->arena, atomic_size_t)};
    *part.unfinished_count = (size_t)count;
    for (int64_t i = 1; i <= count; i++) {
        part.first_page = part.end_page;
        /* The table may grow before the snapshot is taken. */
        part.end_page = i == count ? UINT32_MAX : t->pages * i / count;
        buf_put(parts, &part, sizeof part);
    }
}

static int plan_parts(struct migrate *m, bool is_resumed, struct buf *parts, struct err *err)
{
    if (migrate_sql_run(&m->target, err, "SELECT relation, lsn FROM cairn_import.copied"))
        return err->code;
    for (int i = 0; i < PQntuples(m->target.result); i++) {
        struct migrate_table *t =
            intmap_get(&m->tables, (uint64_t)migrate_sql_number(&m->target, i, 0));
        if (!t) {
            err_set(err, ERR_UNDEFINED_TABLE, "a copied table was dropped from the source");
            return err_hint(err, "Use --abandon and start again.");
        }
        t->copied_lsn = (uint64_t)migrate_sql_number(&m->target, i, 1);
    }
    for (size_t i = 0; i < m->tables.count; i++) {
        struct migrate_table *t = m->tables.entries[i].value;
        if (t->copied_lsn)
            continue;
        if (is_resumed &&
            migrate_sql_run(&m->target, err,
                            "TRUNCATE ONLY %s; DELETE FROM cairn_import.copied WHERE relation = %u",
                            t->name, t->oid))
            return err->code;
        add_parts(m, t, parts);
    }
    return 0;
}

int migrate_copy(struct migrate *m, bool is_resumed, struct err *err)
{
    struct buf parts = {0};
    int rc = plan_parts(m, is_resumed, &parts, err);
    struct migrate_pool pool = {
        .run = copy_part, .context = parts.data, .task_count = parts.len / sizeof(struct part)};
    if (!rc && pool.task_count) {
        int64_t started_ms = migrate_clock_ms();
        migrate_print("copy", "Copying the tables from one snapshot.");
        if (migrate_pool_open(&pool, m, err) || migrate_pool_run(&pool, m, "copy", false, err))
            rc = err->code;
        else
            migrate_print("copy", "Copied %zu rows in %.1f s.", atomic_load(&pool.row_count),
                          (double)(migrate_clock_ms() - started_ms) / 1000);
    }
    migrate_pool_close(&pool);
    buf_done(&parts);
    return rc;
}
