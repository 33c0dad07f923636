/* scan.c: reads the result of a query through a cursor, fetch_size rows at a time. */
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "extensions/postgres_fdw/connection.h"
#include "extensions/postgres_fdw/conversion.h"
#include "extensions/postgres_fdw/deparse.h"
#include "extensions/postgres_fdw/option.h"
#include "extensions/postgres_fdw/transaction.h"
#include "extensions/postgres_fdw/wrapper.h"

enum { FETCH_SIZE_DEFAULT = 100, COMMAND_BYTES = 64 };

struct row {
    struct row *next;
    struct foreign_value values[];
};

struct scan {
    struct foreign_scan base;
    struct fdw_connection *connection;
    unsigned long long cursor;
    uint64_t generation; /* That of the connection when the cursor was last known to exist. */
    uint32_t column_count, fetch_size, fetched_count;
    uint32_t early_seq; /* The local sequence number at which an early scan was opened. */
    struct arena arena; /* It holds the rows of the last FETCH. */
    struct row *first, **last;
    bool is_open; /* The cursor exists, and may have more rows. */
};

static int keep_row(void *ctx, const struct foreign_value *values, struct err *err)
{
    struct scan *s = ctx;
    size_t bytes = sizeof(struct row) + s->column_count * sizeof *values;
    for (uint32_t i = 0; i < s->column_count; i++)
        bytes += values[i].len;
    struct row *row = arena_try_alloc(&s->arena, bytes);
    if (!row) {
        err_set(err, ERR_OUT_OF_MEMORY, "out of memory for the rows of server \"%s\"",
                s->connection->server->name);
        return err_hint(err, "Lower the option fetch_size of the foreign table.");
    }
    char *text = (char *)(row->values + s->column_count);
    for (uint32_t i = 0; i < s->column_count; text += values[i++].len) {
        row->values[i] = values[i];
        if (values[i].data)
            row->values[i].data = memcpy(text, values[i].data, values[i].len);
    }
    row->next = NULL;
    *s->last = row;
    s->last = &row->next;
    s->fetched_count++;
    return 0;
}

/* After a rollback the cursor may be gone, and closing it would fail the remote transaction. Such a
 * cursor lasts until that transaction ends. */
static void close_cursor(struct scan *s)
{
    char sql[COMMAND_BYTES];
    (void)snprintf(sql, sizeof sql, "CLOSE c%llu", s->cursor);
    if (s->is_open && s->generation == s->connection->generation)
        fdw_connection_defer(s->connection, sql);
    s->is_open = false;
}

/* Fetches the next rows. If `declare` is not NULL, it runs first in the same round trip. */
static int fetch(struct task *task, struct scan *s, const struct fdw_statement *declare,
                 struct err *err)
{
    struct fdw_connection *c = s->connection;
    char sql[COMMAND_BYTES];
    struct fdw_statement statements[2] = {
        {0}, {sql, .on_row = keep_row, .ctx = s, .column_count = s->column_count}};
    if (declare)
        statements[0] = *declare;
    (void)snprintf(sql, sizeof sql, "FETCH %u FROM c%llu", s->fetch_size, s->cursor);
    arena_reset(&s->arena);
    s->first = NULL;
    s->last = &s->first;
    s->fetched_count = 0;
    s->is_open = false;
    if (fdw_connection_run(task, c, statements + !declare, declare ? 2 : 1, err))
        return err->code;
    foreign_txn_keep_cursor(c->session, &c->txn);
    s->is_open = true;
    s->generation = c->generation;
    if (s->fetched_count < s->fetch_size)
        close_cursor(s);
    return 0;
}

static int declare_early(struct task *task, struct scan *s, struct fdw_statement *declare,
                         struct err *err)
{
    struct fdw_connection *c = s->connection;
    if (fdw_connection_run(task, c, declare, 1, err))
        return err->code;
    s->is_open = true;
    s->generation = c->generation;
    s->early_seq = foreign_txn_seq(&c->txn);
    return 0;
}

static bool is_undone(const struct foreign_scan *base)
{
    const struct scan *s = (const struct scan *)base;
    return foreign_txn_is_undone(s->connection->session, s->early_seq);
}

static bool is_ready(const struct foreign_scan *base)
{
    const struct scan *s = (const struct scan *)base;
    return s->first || !s->is_open;
}

static int next_row(struct task *task, struct foreign_scan *base, const struct foreign_value **row,
                    struct err *err)
{
    struct scan *s = (struct scan *)base;
    struct fdw_connection *c = s->connection;
    if (!is_ready(base) &&
        (fdw_transaction_use(task, c->session, c, false, err) || fetch(task, s, NULL, err)))
        return err->code;
    *row = s->first ? s->first->values : NULL;
    s->first = s->first ? s->first->next : NULL;
    return 0;
}

static void close_scan(struct foreign_scan *base)
{
    struct scan *s = (struct scan *)base;
    close_cursor(s);
    arena_done(&s->arena);
    free(s);
}

int fdw_scan_open(struct task *task, struct session *s, const struct foreign_request *request,
                  struct foreign_scan **out, struct err *err)
{
    const struct cat_object *server = foreign_server_of(request->view, request->table);
    struct fdw_connection *c = NULL;
    if (fdw_connection_get(task, s, request->view, server, request->role, &c, err) ||
        fdw_transaction_use(task, s, c, false, err))
        return err->code;
    struct scan *scan = mem_alloc(sizeof *scan);
    *scan = (struct scan){
        .base = {next_row, is_ready, close_scan, is_undone},
        .connection = c,
        .cursor = ++c->name_count,
        .column_count = request->column_count,
        .fetch_size = fdw_option_count(request->table, server, "fetch_size", FETCH_SIZE_DEFAULT)};
    arena_init(&scan->arena, request->account);
    struct buf sql = {0};
    buf_printf(&sql, "DECLARE c%llu NO SCROLL CURSOR FOR ", scan->cursor);
    int rc = fdw_conversion_apply(task, c, request->view, request->query, &sql, err);
    struct fdw_statement declare = {buf_text(&sql), request->params, request->param_count};
    if (!rc)
        rc = request->is_early ? declare_early(task, scan, &declare, err)
                               : fetch(task, scan, &declare, err);
    buf_done(&sql);
    if (rc)
        close_scan(&scan->base);
    else
        *out = &scan->base;
    return rc;
}

/* ---- ANALYZE ---- */

static int read_count(void *ctx, const struct foreign_value *row, struct err *err)
{
    uint64_t *count = ctx;
    *count = 0;
    for (uint32_t i = 0; i < row->len; i++)
        *count = *count * 10 + (uint8_t)(row->data[i] - '0');
    return 0;
}

int fdw_scan_plan_sample(struct task *task, struct session *s, const struct cat_object *table,
                         uint32_t rows_max, uint64_t *row_count, struct buf *query, struct err *err)
{
    const struct cat_relation *r = table->relation;
    struct fdw_connection *c = NULL;
    *row_count = 0;
    buf_put_text(query, "SELECT count(*) FROM ");
    fdw_deparse_table(query, &s->view, table);
    struct fdw_statement count = {buf_text(query), .on_row = read_count, .ctx = row_count,
                                  .column_count = 1};
    if (fdw_connection_get(task, s, &s->view, foreign_server_of(&s->view, table), table->owner, &c,
                           err) ||
        fdw_transaction_use(task, s, c, false, err) || fdw_connection_run(task, c, &count, 1, err))
        return err->code;
    buf_reset(query);
    buf_put_text(query, "SELECT ");
    for (const struct cat_column *column = r->columns; column < r->columns + r->n_columns; column++)
        if (!column->dropped && !column->is_virtual) {
            fdw_deparse_column(query, column);
            buf_put_text(query, ", ");
        }
    buf_put_text(query, "NULL FROM ");
    fdw_deparse_table(query, &s->view, table);
    if (*row_count > rows_max)
        buf_printf(query, " WHERE random() < %g", (double)rows_max / (double)*row_count);
    return 0;
}
