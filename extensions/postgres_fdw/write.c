/* write.c: builds and sends the statements that write to a foreign server. */
#include "extensions/postgres_fdw/write.h"

#include <string.h>

#include "executor/foreign_write.h"
#include "extensions/postgres_fdw/conversion.h"
#include "extensions/postgres_fdw/deparse.h"
#include "extensions/postgres_fdw/option.h"
#include "extensions/postgres_fdw/transaction.h"

enum { PARAMS_MAX = 65535 }; /* The limit of the protocol. */

/* ---- the text ---- */

static void put_head(struct buf *sql, const struct catalog_view *view,
                     const struct cat_object *table, uint8_t command)
{
    buf_put_text(sql, command == PLAN_INSERT   ? "INSERT INTO "
                      : command == PLAN_UPDATE ? "UPDATE "
                                               : "DELETE FROM ");
    fdw_deparse_table(sql, view, table);
}

static void put_value(struct buf *sql, const struct cat_column *column, uint32_t *param_count)
{
    if (column->generated_expr)
        buf_put_text(sql, "DEFAULT");
    else
        buf_printf(sql, "$%u", ++*param_count);
}

static void put_insert(struct buf *sql, const struct foreign_write *w, uint32_t row_count)
{
    uint32_t param_count = 0;
    for (uint32_t i = 0; i < w->assigned_count; i++) {
        buf_put_text(sql, i ? ", " : " (");
        fdw_deparse_column(sql, w->assigned[i]);
    }
    buf_put_text(sql, w->assigned_count ? ") VALUES " : " DEFAULT VALUES");
    for (uint32_t row = 0; w->assigned_count && row < row_count; row++) {
        for (uint32_t i = 0; i < w->assigned_count; i++) {
            buf_put_text(sql, i ? ", " : row ? ", (" : "(");
            put_value(sql, w->assigned[i], &param_count);
        }
        buf_put_text(sql, ")");
    }
    if (w->ignores_conflicts)
        buf_put_text(sql, " ON CONFLICT DO NOTHING");
}

static void put_change(struct buf *sql, const struct foreign_write *w)
{
    uint32_t param_count = 0;
    for (uint32_t i = 0; i < w->assigned_count; i++) {
        buf_put_text(sql, i ? ", " : " SET ");
        fdw_deparse_column(sql, w->assigned[i]);
        buf_put_text(sql, " = ");
        put_value(sql, w->assigned[i], &param_count);
    }
    buf_printf(sql, " WHERE tableoid = $%u AND ctid = $%u", param_count + 1, param_count + 2);
}

static const char *make_text(const struct foreign_write *w, uint32_t row_count, struct arena *arena)
{
    struct buf sql = {0};
    if (w->statement) {
        buf_put_text(&sql, w->statement);
    } else {
        put_head(&sql, w->view, w->table, w->command);
        if (w->command == PLAN_INSERT)
            put_insert(&sql, w, row_count);
        else
            put_change(&sql, w);
    }
    if (w->on_row)
        buf_put_text(&sql, w->returned_count ? " RETURNING " : " RETURNING NULL");
    for (uint32_t i = 0; w->on_row && i < w->returned_count; i++) {
        buf_put_text(&sql, i ? ", " : "");
        fdw_deparse_column(&sql, w->returned[i]);
    }
    const char *text = arena_strdup(arena, buf_text(&sql));
    buf_done(&sql);
    return text;
}

/* ---- rows ---- */

struct receiver {
    struct foreign_write *write;
    uint32_t index;
    bool has_row;
};

static int report_ambiguous(const struct foreign_write *w, struct err *err)
{
    err_set(err, ERR_CARDINALITY_VIOLATION,
            "a write of one row of foreign table \"%s\" affected several remote rows",
            w->table->name);
    return err_hint(err, "The rows of the remote table must differ in tableoid or ctid.");
}

static int receive_row(void *ctx, const struct foreign_value *row, struct err *err)
{
    struct receiver *r = ctx;
    if (r->has_row && !r->write->statement)
        return report_ambiguous(r->write, err);
    r->has_row = true;
    return r->write->on_row(r->write->ctx, r->index, row, err);
}

/* Returns how many rows one statement takes. Returned rows could not be matched with those of a
 * batch. */
static uint32_t choose_batch_rows(const struct foreign_write *w, const struct cat_object *server)
{
    if (w->command != PLAN_INSERT || w->on_row || !w->assigned_count)
        return 1;
    uint32_t wanted = fdw_option_count(w->table, server, "batch_size", 1);
    return wanted < PARAMS_MAX / w->assigned_count ? wanted : PARAMS_MAX / w->assigned_count;
}

/* Appends the parameters of one row, and returns their number. */
static uint32_t add_params(const struct foreign_write *w, uint32_t row, struct foreign_value *out)
{
    const struct foreign_value *values = w->rows + (size_t)row * w->row_width;
    uint32_t count = 0;
    for (uint32_t i = 0; i < (w->statement ? w->row_width : w->assigned_count); i++)
        if (w->statement || !w->assigned[i]->generated_expr)
            out[count++] = values[i];
    if (w->statement || w->command == PLAN_INSERT)
        return count;
    struct foreign_value identity = values[w->assigned_count];
    const char *space = memchr(identity.data, ' ', identity.len);
    uint32_t oid_len = space ? (uint32_t)(space - identity.data) : identity.len;
    out[count++] = (struct foreign_value){identity.data, oid_len};
    out[count++] =
        (struct foreign_value){space ? space + 1 : NULL, space ? identity.len - oid_len - 1 : 0};
    return count;
}

/* Sends all statements in one round trip. The server stops at the first that fails. */
static int send_rows(struct task *task, struct fdw_connection *c, struct foreign_write *w,
                     uint32_t batch_rows, struct arena *arena, struct err *err)
{
    uint32_t count = (w->row_count + batch_rows - 1) / batch_rows;
    struct fdw_statement *statements = arena_array(arena, struct fdw_statement, count);
    struct receiver *receivers = arena_array(arena, struct receiver, count);
    struct foreign_value *params =
        arena_array(arena, struct foreign_value, (size_t)w->row_count * (w->row_width + 1));
    for (uint32_t i = 0, row = 0; i < count; i++) {
        uint32_t rows = w->row_count - row < batch_rows ? w->row_count - row : batch_rows;
        receivers[i] = (struct receiver){w, row};
        statements[i] = (struct fdw_statement){
            .sql = i && rows == batch_rows ? statements[0].sql : make_text(w, rows, arena),
            .params = params,
            .on_row = w->on_row ? receive_row : NULL,
            .ctx = &receivers[i],
            .column_count = w->returned_count ? w->returned_count : 1};
        while (rows--)
            params += add_params(w, row++, params);
        statements[i].param_count = (uint32_t)(params - statements[i].params);
    }
    if (fdw_connection_run(task, c, statements, count, err))
        return err->code;
    for (uint32_t i = 0; i < count; i++) {
        if (w->command != PLAN_INSERT && !w->statement && statements[i].row_count > 1)
            return report_ambiguous(w, err);
        w->written_count += statements[i].row_count;
    }
    return 0;
}

bool fdw_write_is_allowed(const struct catalog_view *view, const struct cat_object *table)
{
    return fdw_option_bool(table, foreign_server_of(view, table), "updatable", true);
}

int fdw_write_rows(struct task *task, struct session *s, struct foreign_write *w, struct err *err)
{
    const struct cat_object *server = foreign_server_of(w->view, w->table);
    struct fdw_connection *c = NULL;
    if (fdw_connection_get(task, s, w->view, server, w->role, &c, err) ||
        fdw_transaction_use(task, s, c, true, err))
        return err->code;
    struct arena arena;
    arena_init(&arena, w->account);
    const char *planned = w->statement;
    struct buf resolved = {0};
    int rc = planned ? fdw_conversion_apply(task, c, w->view, planned, &resolved, err) : 0;
    if (!rc) {
        w->statement = planned ? buf_text(&resolved) : NULL;
        rc = send_rows(task, c, w, choose_batch_rows(w, server), &arena, err);
        w->statement = planned;
    }
    buf_done(&resolved);
    arena_done(&arena);
    return rc;
}

/* ---- TRUNCATE ---- */

int fdw_write_truncate(struct task *task, struct session *s, const struct foreign_truncate *t,
                       struct err *err)
{
    for (uint32_t i = 0; i < t->table_count; i++)
        if (!fdw_option_bool(t->tables[i], t->server, "truncatable", true))
            return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "foreign table \"%s\" does not allow truncates", t->tables[i]->name);
    struct fdw_connection *c = NULL;
    if (fdw_connection_get(task, s, t->view, t->server, 0, &c, err) ||
        fdw_transaction_use(task, s, c, true, err))
        return err->code;
    struct buf sql = {0};
    for (uint32_t i = 0; i < t->table_count; i++) {
        buf_put_text(&sql, i ? ", " : "TRUNCATE ");
        fdw_deparse_table(&sql, t->view, t->tables[i]);
    }
    buf_printf(&sql, " %s IDENTITY %s", t->restarts_identity ? "RESTART" : "CONTINUE",
               t->cascades ? "CASCADE" : "RESTRICT");
    int rc = fdw_connection_command(task, c, buf_text(&sql), err);
    buf_done(&sql);
    return rc;
}
