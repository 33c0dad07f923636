/* raise.c: errors and messages in routines. This covers RAISE, ASSERT, GET DIAGNOSTICS, the
 * matching of exception handlers, and CONTEXT lines. */
#include <string.h>

#include "base/err_text.h"
#include "base/sqlstate.h"
#include "server/routine/routine_int.h"
#include "server/sequence/sequence.h"

/* ---- context ---- */

void context_add(struct err *err, const char *fmt, ...)
{
    if (err_text_is_context_full(err))
        return;
    struct buf line = {0};
    va_list args;
    va_start(args, fmt);
    buf_vprintf(&line, fmt, args);
    va_end(args);
    err_text_add_context(err, buf_text(&line));
    buf_done(&line);
}

void context_add_frame(const struct frame *f, struct err *err)
{
    const struct routine *r = f->routine;
    if (r->is_native)
        return;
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
    for (f = f->caller; f && !err_text_is_context_full(err); f = f->caller) {
        if (f->running && !f->routine->in_sql)
            context_add(err, "SQL statement \"%.*s\"", ERR_TEXT_BYTES_MAX, f->running);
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
            if (text.len <= ERR_TEXT_BYTES_MAX)
                buf_put(&text, value, strnlen(value, ERR_TEXT_BYTES_MAX + 1));
            item = item->next;
        }
    }
    *out = arena_take_text(&f->scratch, &text);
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

/* The diagnostics item of each text of an error. */
static const enum pl_fact field_facts[ERR_FIELD_COUNT] = {[ERR_FIELD_MESSAGE] = PL_FACT_MESSAGE,
                                                          [ERR_FIELD_DETAIL] = PL_FACT_DETAIL,
                                                          [ERR_FIELD_HINT] = PL_FACT_HINT,
                                                          [ERR_FIELD_CONTEXT] = PL_FACT_CONTEXT,
                                                          [ERR_FIELD_SCHEMA] = PL_FACT_SCHEMA,
                                                          [ERR_FIELD_TABLE] = PL_FACT_TABLE,
                                                          [ERR_FIELD_COLUMN] = PL_FACT_COLUMN,
                                                          [ERR_FIELD_TYPE] = PL_FACT_DATATYPE,
                                                          [ERR_FIELD_CONSTRAINT] =
                                                              PL_FACT_CONSTRAINT};

/* Copies the texts of a RAISE statement into `err`. Fails with 54000 if one is too long. */
static int set_texts(const char *const *facts, struct err *err)
{
    for (enum err_field field = 0; field < ERR_FIELD_COUNT; field++) {
        const char *text = field == ERR_FIELD_CONTEXT ? NULL : facts[field_facts[field]];
        if (text && strnlen(text, ERR_TEXT_BYTES_MAX + 1) > ERR_TEXT_BYTES_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "RAISE message or option is longer than %d bytes", ERR_TEXT_BYTES_MAX);
        if (text)
            err_text_set(err, field, text);
    }
    return 0;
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
    if (!fails && !session_wants_notice(f->s, stmt->level))
        return 0;
    if (set_texts(facts, err))
        return err->code;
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

/* Returns the text of a diagnostics item. It is in `room` or in `scratch`, or is static. */
static const char *find_fact_text(struct frame *f, enum pl_fact fact, struct err *room,
                                  struct buf *scratch)
{
    if (fact == PL_FACT_SQLSTATE)
        return err_sqlstate(f->caught->err.code);
    if (fact == PL_FACT_CONTEXT) {
        err_clear(room);
        context_add_frame(f, room);
    } else {
        *room = f->caught->err;
        for (enum err_field field = 0; field < ERR_FIELD_COUNT; field++)
            if (field_facts[field] == fact)
                return err_text_get(room, field, scratch);
    }
    add_callers(f, room);
    const char *text = err_text_get(room, ERR_FIELD_CONTEXT, scratch);
    err_text_release(room); /* The texts of the caught error are pinned, and stay. */
    return text;
}

static struct value read_fact(struct frame *f, enum pl_fact fact, struct err *room)
{
    if (fact == PL_FACT_ROUTINE_OID) {
        const struct cat_object *routine = f->routine->object;
        return (struct value){datum_i64(routine ? routine->oid : 0), TYPE_OID, -1};
    }
    if (fact == PL_FACT_ROW_COUNT)
        return (struct value){datum_i64((int64_t)f->row_count), TYPE_INT8, -1};
    struct buf scratch = {0};
    const char *text = arena_strdup(&f->scratch, find_fact_text(f, fact, room, &scratch));
    buf_done(&scratch);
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
