/* raise.c: errors and messages in routines. This covers RAISE, ASSERT, GET DIAGNOSTICS, the
 * matching of exception handlers, and CONTEXT lines. */
#include <stdio.h>
#include <string.h>

#include "base/sqlstate.h"
#include "base/utf8.h"
#include "server/sql/host/sequence.h"
#include "server/sql/routine/routine_int.h"

/* Copies `text` into a buffer of `size` bytes, truncating it at a character boundary. */
static void put_text(char *to, size_t size, const char *text)
{
    size_t n = utf8_cut(text, strnlen(text, size + 4), size - 1);
    memcpy(to, text, n);
    to[n] = 0;
}

/* ---- context ---- */

void context_add(struct err *err, const char *fmt, ...)
{
    char line[sizeof err->where + 8];
    size_t len = strlen(err->where);
    if (len + 2 >= sizeof err->where)
        return;
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(line, sizeof line, fmt, args);
    va_end(args);
    if (len)
        err->where[len++] = '\n';
    put_text(err->where + len, sizeof err->where - len, line);
}

void context_add_frame(const struct frame *f, struct err *err)
{
    const struct routine *r = f->routine;
    if (r->in_sql && f->stmt)
        context_add(err, "SQL function \"%s\" statement %u", r->object->name, f->stmt->line);
    else if (r->in_sql)
        context_add(err, "SQL function \"%s\"", r->object->name);
    else if (f->stmt)
        context_add(err, "PL/pgSQL function %s line %u %s%s", r->label, f->stmt->line,
                    f->phase ? "" : "at ", f->phase ? f->phase : f->stmt->what);
    else
        context_add(err, "PL/pgSQL function %s%s%s", r->label, f->phase ? " " : "",
                    f->phase ? f->phase : "");
}

static void add_callers(const struct frame *f, struct err *err)
{
    for (f = f->caller; f && strlen(err->where) + 2 < sizeof err->where; f = f->caller) {
        if (f->running && !f->routine->in_sql)
            context_add(err, "SQL statement \"%.*s\"", (int)sizeof err->where, f->running);
        context_add_frame(f, err);
    }
}

/* ---- RAISE ---- */

static int format_message(struct frame *f, const struct pl_stmt *stmt, const char **out,
                          struct err *err)
{
    const struct pl_item *item = stmt->items;
    struct buf text = {0};
    int rc = 0;
    for (const char *at = stmt->format; *at && !rc; at++) {
        const char *value;
        if (*at != '%' || at[1] == '%') {
            buf_put_u8(&text, (uint8_t)*at);
            at += *at == '%';
        } else if (!(rc = evaluate_text(f, item->value, &value, err))) {
            value = value ? value : "<NULL>";
            buf_put(&text, value, strnlen(value, 2 * sizeof err->message));
            item = item->next;
        }
    }
    *out = arena_strdup(&f->scratch, buf_text(&text));
    buf_done(&text);
    return rc;
}

static int read_options(struct frame *f, const struct pl_stmt *stmt, const char **facts,
                        const char **condition, struct err *err)
{
    for (const struct pl_item *item = stmt->options; item; item = item->next) {
        const char *text;
        if (evaluate_text(f, item->value, &text, err))
            return err->code;
        if (!text)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                           "RAISE statement option cannot be null");
        if (facts[item->fact])
            return err_set(err, ERR_SYNTAX_ERROR, "RAISE option already specified: %s", item->word);
        facts[item->fact] = text;
        if (item->fact != PL_FACT_SQLSTATE)
            continue;
        *condition = text;
        if (!(facts[item->fact] = pl_sqlstate(text)))
            return err_set(err, ERR_UNDEFINED_OBJECT, "unrecognized exception condition \"%s\"",
                           text);
    }
    return 0;
}

/* Returns the text field of `err` that holds a diagnostics item, and sets *size to its capacity.
 * Returns NULL for an item that has no such field. */
static char *field_of(struct err *err, enum pl_fact fact, size_t *size)
{
    *size = fact == PL_FACT_MESSAGE  ? sizeof err->message
            : fact == PL_FACT_DETAIL ? sizeof err->detail
            : fact == PL_FACT_HINT   ? sizeof err->hint
                                     : sizeof err->table_name;
    switch (fact) {
    case PL_FACT_MESSAGE:
        return err->message;
    case PL_FACT_DETAIL:
        return err->detail;
    case PL_FACT_HINT:
        return err->hint;
    case PL_FACT_COLUMN:
        return err->column_name;
    case PL_FACT_CONSTRAINT:
        return err->constraint_name;
    case PL_FACT_DATATYPE:
        return err->type_name;
    case PL_FACT_TABLE:
        return err->table_name;
    case PL_FACT_SCHEMA:
        return err->schema_name;
    default:
        return NULL;
    }
}

static int raise_again(struct frame *f, struct err *err)
{
    if (!f->caught)
        return err_set(err, ERR_STACKED_DIAGNOSTICS_ACCESSED_WITHOUT_ACTIVE_HANDLER,
                       "RAISE without parameters cannot be used outside an exception handler");
    *err = f->caught->err;
    f->has_context_line = true;
    return err->code;
}

static int raise_notice(struct frame *f, const char *level, struct err *err)
{
    context_add_frame(f, err);
    add_callers(f, err);
    session_notice_err(f->s, level, err);
    const struct session_client_ops *client = f->s->client->ops;
    return client->drain ? client->drain(f->task, f->s->client, err) : 0;
}

int raise_finding(struct frame *f, enum plpgsql_check check, struct err *err)
{
    return f->extra.extra_errors & check ? err->code : raise_notice(f, "WARNING", err);
}

int run_raise(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    const char *facts[PL_FACT_SCHEMA + 1] = {[PL_FACT_SQLSTATE] = stmt->sqlstate};
    const char *condition = stmt->condition;
    if (!stmt->level)
        return raise_again(f, err);
    if ((stmt->format && format_message(f, stmt, &facts[PL_FACT_MESSAGE], err)) ||
        read_options(f, stmt, facts, &condition, err) || sequence_before_output(f->task, f->s, err))
        return err->code;
    bool fails = strcmp(stmt->level, "ERROR") == 0;
    int code = facts[PL_FACT_SQLSTATE] ? sqlstate_code(facts[PL_FACT_SQLSTATE]) : ERR_OK;
    if (!code)
        code = fails ? ERR_RAISE_EXCEPTION : stmt->level[0] == 'W' ? ERR_WARNING : ERR_OK;
    err_set(err, (enum err_code)code, "%s", condition ? condition : err_sqlstate(code));
    for (int fact = 0; fact <= PL_FACT_SCHEMA; fact++) {
        size_t size;
        char *field = field_of(err, (enum pl_fact)fact, &size);
        if (field && facts[fact])
            put_text(field, size, facts[fact]);
    }
    return fails ? err->code : raise_notice(f, stmt->level, err);
}

int run_assert(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    struct datum holds;
    const char *message = NULL;
    if (frame_sync(f, err))
        return err->code;
    if (f->extra.skips_asserts)
        return 0;
    if (evaluate_as(f, stmt->value, TYPE_BOOL, &holds, err))
        return err->code;
    if (!holds.null && holds.u.b)
        return 0;
    if (stmt->upper && evaluate_text(f, stmt->upper, &message, err))
        return err->code;
    return err_set(err, ERR_ASSERT_FAILURE, "%s", message ? message : "assertion failed");
}

/* ---- GET DIAGNOSTICS and exception handlers ---- */

static struct value read_fact(struct frame *f, enum pl_fact fact, struct err *room)
{
    size_t size;
    if (fact == PL_FACT_ROW_COUNT)
        return (struct value){datum_i64((int64_t)f->row_count), TYPE_INT8, -1};
    if (fact == PL_FACT_CONTEXT) {
        err_clear(room);
        context_add_frame(f, room);
    } else {
        *room = f->caught->err;
    }
    add_callers(f, room);
    const char *text =
        fact == PL_FACT_SQLSTATE ? err_sqlstate(room->code) : field_of(room, fact, &size);
    text = arena_strdup(&f->scratch, text ? text : room->where);
    return (struct value){datum_bytes(text, (uint32_t)strlen(text)), TYPE_TEXT, -1};
}

int run_diagnostics(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    if (stmt->stacked && !f->caught)
        return err_set(err, ERR_STACKED_DIAGNOSTICS_ACCESSED_WITHOUT_ACTIVE_HANDLER,
                       "GET STACKED DIAGNOSTICS cannot be used outside an exception handler");
    int rc = 0;
    for (const struct pl_item *item = stmt->items; item && !rc; item = item->next) {
        struct value value = read_fact(f, (enum pl_fact)item->fact, err);
        rc = target_assign(f, item->target, &value, err);
    }
    return rc;
}

/* Returns true if a handler's condition matches an error. A condition that ends in 000 matches its
 * whole SQLSTATE class, and NULL stands for OTHERS. */
static bool is_caught_by(const char *condition, const char *sqlstate, int code)
{
    if (!condition)
        return code != ERR_QUERY_CANCELED && code != ERR_ASSERT_FAILURE;
    return strncmp(condition, sqlstate, strcmp(condition + 2, "000") == 0 ? 2 : 5) == 0;
}

const struct pl_arm *find_handler(const struct pl_stmt *block, const struct err *err)
{
    const char *sqlstate = err_sqlstate(err->code);
    for (const struct pl_arm *arm = block->arms; arm; arm = arm->next)
        for (const struct pl_item *condition = arm->conditions; condition;
             condition = condition->next)
            if (is_caught_by(condition->word, sqlstate, err->code))
                return arm;
    return NULL;
}
