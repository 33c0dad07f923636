/* result.c: builds the result of a routine, which is a value, its output parameters, or a set of
 * either.
 *
 * A value is converted to the result type by assigning it to a slot of that type. A set is
 * collected in an array, which is charged to the statement's memory. Whenever the array is
 * full, the calling operator takes it as a page (executor/op/srf_pages.h).
 */
#include <assert.h>
#include <stdio.h>

#include "base/config/optimization.h"
#include "server/routine/routine_int.h"

static struct slot *result_slot(struct frame *f)
{
    return &f->slots[f->routine->pl.result_var];
}

static int get_result(struct frame *f, bool of_outputs, struct datum *out, struct err *err)
{
    const struct routine *r = f->routine;
    struct value value;
    if (r->call.result == TYPE_VOID) {
        *out = r->in_sql && !r->is_native ? datum_null(PHYS_BYTES) : datum_bytes("", 0);
        return 0;
    }
    if (!of_outputs || !r->call.n_columns || r->call.result != TYPE_RECORD) {
        struct slot *slot = of_outputs ? &f->slots[r->outputs[0]] : result_slot(f);
        int rc = slot_get(f, slot, &value, err);
        /* A row is assigned field by field, so the domain over the whole row has not been checked
         * yet. */
        if (!rc && slot->is_row && slot->domain)
            rc = cast_scalar(f, &value, slot->domain, -1, err);
        *out = value.datum;
        return rc;
    }
    struct datum *values = arena_array(&f->scratch, struct datum, r->n_outputs);
    for (uint32_t i = 0; i < r->n_outputs; i++) {
        if (slot_get(f, &f->slots[r->outputs[i]], &value, err))
            return err->code;
        values[i] = value.datum;
    }
    return row_to_record(f, &(struct row){r->n_outputs, r->call.columns, values}, out, err);
}

static int deliver_page(struct frame *f, struct err *err)
{
    struct arena arena;
    arena_init(&arena, &f->s->routines->account);
    struct datum page = array_end(&f->set, &arena);
    array_begin(&f->set, catalog_type_base(&f->s->view, f->routine->call.result, NULL));
    mem_release(&f->s->routines->account, f->set_charged);
    f->set_charged = 0;

    int rc = f->pages->add(f->pages, &page, err);
    arena_done(&arena);
    return rc;
}

static int add_to_set(struct frame *f, bool of_outputs, struct err *err)
{
    struct datum value;
    if (get_result(f, of_outputs, &value, err))
        return err->code;
    array_add(&f->set, &value);
    size_t grown = f->set.bytes.cap - f->set_charged;
    if (grown && !mem_charge(&f->s->routines->account, grown))
        return err_set(
            err, ERR_OUT_OF_MEMORY,
            "out of memory: the result of a function exceeds the statement's memory limit");
    f->set_charged += grown;
    if (f->set.n == ARRAY_ELEMENTS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "a function can return at most %d rows",
                       ARRAY_ELEMENTS_MAX - 1);
    if (type_check_size(f->set.bytes.len, err))
        return err->code;

    enum { PAGE_BYTES_MIN = 256 };
    bool is_full = f->set.bytes.len >= PAGE_BYTES_MIN + (size_t)OPTIMIZATION(spill_buffer_bytes);
    return is_full && f->pages ? deliver_page(f, err) : 0;
}

int frame_result(struct frame *f, struct arena *arena, struct datum *out, struct err *err)
{
    if (f->routine->call.returns_set) {
        *out = array_end(&f->set, arena);
        array_begin(&f->set, result_slot(f)->value.type);
        return 0;
    }
    int rc = get_result(f, f->routine->n_outputs > 0, out, err);
    if (!rc)
        *out = datum_copy(out, arena);
    return rc;
}

/* ---- PL/pgSQL ---- */

/* Fails with datatype_mismatch (42804) unless `row` has as many columns as the routine's result. If
 * `exact` is true, the column types must match as well. */
static int check_structure(struct frame *f, const struct row *row, bool exact, const char *message,
                           struct err *err)
{
    const struct slot *result = result_slot(f);
    uint32_t n = result->keeps_shape ? result->shape->n : result->is_row ? row->n : 1;
    if (row->n != n) {
        err_set(err, ERR_DATATYPE_MISMATCH, "%s", message);
        return err_detail(err,
                          "Number of returned columns (%u) does not match expected column count "
                          "(%u).",
                          row->n, n);
    }
    for (uint32_t i = 0; exact && i < n && (result->keeps_shape || !result->is_row); i++) {
        uint32_t type = result->is_row ? result->shape->columns[i].type : result->value.type;
        if (row->columns[i].type == type ||
            (type_is_record(type) && type_is_record(row->columns[i].type)))
            continue;
        err_set(err, ERR_DATATYPE_MISMATCH, "%s", message);
        return err_detail(err, "Returned type %s does not match expected type %s in column %u.",
                          type_name(row->columns[i].type, &f->scratch),
                          type_name(type, &f->scratch), i + 1);
    }
    return 0;
}

static int set_result(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    struct slot *result = result_slot(f);
    struct value value;
    struct row row;
    /* A row variable such as NEW already has the result's field names and types (`shape`), so it is
     * returned without a copy. */
    if (stmt->var && f->slots[stmt->var].shape == result->shape) {
        f->returned = &f->slots[stmt->var];
        return 0;
    }
    if (evaluate(f, stmt->value, &value, err))
        return err->code;
    if (stmt->kind == PL_RETURN) {
        f->stmt = NULL;
        f->phase = "while casting return value to function's return type";
    }
    if (!result->is_row || value.datum.null)
        return slot_assign(f, result, &value, err);
    if (!type_is_record(value.type))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "cannot return non-composite value from function returning composite type");
    const char *message =
        f->routine->is_trigger    ? "returned row structure does not match the structure of the "
                                    "triggering table"
        : stmt->kind == PL_RETURN ? "returned record type does not match expected record type"
                                  : "wrong record type supplied in RETURN NEXT";
    if (record_to_row(f, &value.datum, &row, err) || check_structure(f, &row, false, message, err))
        return err->code;
    if (type_is_named_row(value.type) && value.type == result->value.type)
        return slot_assign(f, result, &value, err);
    return slot_assign_row(f, result, &row, err);
}

int run_return(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    if (stmt->value && set_result(f, stmt, err))
        return err->code;
    if (stmt->kind == PL_RETURN_NEXT)
        return add_to_set(f, !stmt->value, err);
    f->flow = FLOW_RETURN;
    return 0;
}

static int put_row(struct frame *f, const struct row *row, bool whole, struct err *err)
{
    struct slot *result = result_slot(f);
    const struct routine_column *c = row->columns;
    if (!whole)
        return slot_assign_row(f, result, row, err);
    /* As in PostgreSQL, a value of the same domain is not checked, even a null from an outer
     * join. */
    if (c->domain && c->domain == result->domain && !result->is_row)
        return slot_put(f, result, row->values, err);
    return slot_assign(f, result, &(struct value){row->values[0], c->type, c->typmod}, err);
}

int result_add_row(struct frame *f, const struct row *row, struct err *err)
{
    return put_row(f, row, false, err) ? err->code : add_to_set(f, false, err);
}

static const char query_mismatch[] = "structure of query does not match function result type";

static int return_row(struct frame *f, struct sink *sink, const struct row *row, struct err *err)
{
    if ((sink->rows == 1 && check_structure(f, row, true, query_mismatch, err)) ||
        put_row(f, row, !result_slot(f)->is_row, err) || add_to_set(f, false, err))
        return err->code;
    arena_reset(&f->scratch);
    return 0;
}

int run_return_query(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    struct sink sink = {return_row};
    if (run_query(f, &stmt->query, &sink, err))
        return err->code;
    if (!sink.has_rows)
        return err_set(err, ERR_SYNTAX_ERROR, "query does not return tuples");
    f->row_count = sink.rows;
    frame_set_found(f, sink.rows > 0);
    return sink.rows ? 0 : check_structure(f, &sink.first, true, query_mismatch, err);
}

/* ---- SQL ---- */

/* Returns true if the row's single column is the whole result, and false if its columns are the
 * fields of the result. */
static bool is_whole(struct frame *f, const struct row *row)
{
    const struct slot *result = result_slot(f);
    if (!result->is_row)
        return true;
    bool procedure = f->routine->object->function->kind == 'p';
    return row->n == 1 && !procedure && type_is_record(row->columns[0].type) &&
           (!result->keeps_shape || result->shape->n != 1 ||
            !type_is_record(result->shape->columns[0].type));
}

int result_check_columns(struct frame *f, const struct row *row, struct err *err)
{
    const struct slot *result = result_slot(f);
    struct planner_options options;
    const char *why = "";
    frame_planner_options(f, &options);
    if (!row)
        why = arena_printf(&f->scratch,
                           "Function's final statement must be SELECT or INSERT/UPDATE/DELETE "
                           "RETURNING.");
    else if (!result->is_row && row->n != 1)
        why = arena_printf(&f->scratch, "Final statement must return exactly one column.");
    else if (!result->is_row &&
             !plan_is_assignable(&options, row->columns->type, result->value.type))
        why = arena_printf(&f->scratch, "Actual return type is %s.",
                           type_name(row->columns->type, &f->scratch));
    const struct shape *shape =
        row && result->keeps_shape && !is_whole(f, row) ? result->shape : NULL;
    if (shape && shape->n != row->n)
        why = arena_printf(&f->scratch, "Final statement returns too %s columns.",
                           row->n < shape->n ? "few" : "many");
    for (uint32_t i = 0; shape && !*why && i < shape->n; i++) {
        uint32_t from = row->columns[i].type, to = shape->columns[i].type;
        if (!plan_is_assignable(&options, from, to) &&
            !(type_is_record(from) && type_is_record(to)))
            why =
                arena_printf(&f->scratch, "Final statement returns %s instead of %s at column %u.",
                             type_name(from, &f->scratch), type_name(to, &f->scratch), i + 1);
    }
    if (!*why)
        return 0;
    err_set(err, ERR_INVALID_FUNCTION_DEFINITION,
            "return type mismatch in function declared to return %s",
            type_name(f->routine->call.result, &f->scratch));
    return err_detail(err, "%s", why);
}

static int give_row(struct frame *f, struct sink *sink, const struct row *row, struct err *err)
{
    assert(row);
    if ((sink->rows == 1 && result_check_columns(f, row, err)) ||
        put_row(f, row, is_whole(f, row), err) || add_to_set(f, false, err))
        return err->code;
    arena_reset(&f->scratch);
    return 0;
}

int run_result(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    bool set = f->routine->call.returns_set;
    struct sink sink = {set ? give_row : NULL, .rows_max = !set};
    if (run_query(f, &stmt->query, &sink, err))
        return err->code;
    if (!sink.has_rows)
        return result_check_columns(f, NULL, err);
    if (set || !sink.rows)
        return 0;
    bool as_is = sink.first.n == 1 && sink.first.columns->type == result_slot(f)->value.type;
    if (!as_is && result_check_columns(f, &sink.first, err))
        return err->code;
    return put_row(f, &sink.first, is_whole(f, &sink.first), err);
}
