/* json_query.c: evaluates JSON_EXISTS, JSON_VALUE, JSON_QUERY and JSON_TABLE. */
#include "types/func/json/json_query.h"

#include "base/config/optimization.h"
#include "types/func/input_error.h"
#include "types/func/json/json_path.h"
#include "types/func/json/kern_json.h"
#include "types/func/kern_row.h"
#include "types/type/numeric/numeric.h"
#include "types/type/record.h"
#include "types/type/type_module.h"
#include "types/type/user_type.h"

/* A query, and its result for the current item. */
struct evaluation {
    struct json_query query;
    struct path_search search;
    struct type_env env;
    struct buf *text;
    enum json_outcome outcome;
    struct datum value;
};

static struct datum make_int(int32_t value)
{
    return (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = value};
}

static void clear_result(struct evaluation *e)
{
    e->outcome = JSON_OUTCOME_VALUE;
    e->value = datum_null(PHYS_BYTES);
    buf_reset(e->text);
}

/* ---- conversion to the result type ---- */

/* NaN and the infinities come from PASSING. A result has them as strings, like that of to_jsonb,
 * because JSON with such a number could not be read back. */
static struct jsonb quote_nonfinite(struct jsonb json, struct arena *arena)
{
    static const char *const names[] = {
        [NUMERIC_NAN] = "NaN", [NUMERIC_INF] = "Infinity", [NUMERIC_NEG_INF] = "-Infinity"};
    if (jsonb_kind(json) != JSON_NUMBER)
        return json;
    struct datum value = jsonb_scalar(json);
    struct numeric n;
    numeric_open(&value, arena, &n);
    if (n.kind == NUMERIC_FINITE)
        return json;
    struct jsonb_value made = jsonb_value_string(names[n.kind], strlen(names[n.kind]), arena);
    return (struct jsonb){made.at, made.len};
}

static int convert_text(struct evaluation *e, struct err *err)
{
    const char *text = buf_text(e->text);
    if (type_in(e->search.env, e->query.type, e->query.typmod, text, e->text->len, e->search.arena,
                &e->value, err))
        return err->code;
    e->value = compute_copy_datum(&e->value, e->search.arena);
    return 0;
}

static int convert_json(struct evaluation *e, struct jsonb json, struct err *err)
{
    struct user_field field = {.type = e->query.type, .typmod = e->query.typmod};
    json = quote_nonfinite(json, e->search.arena);
    if (e->query.omits_quotes && jsonb_kind(json) == JSON_STRING)
        return jsonb_put_text(json, e->text, err) ? err->code : convert_text(e, err);
    if (field.type == TYPE_JSONB) {
        e->value = datum_bytes(json.at, json.len);
        return 0;
    }
    if (!e->query.omits_quotes && (array_element_type(field.type) || type_is_named_row(field.type)))
        return json_populate_value(e->search.env, &field, json, e->search.arena, &e->value, err);
    return jsonb_out(json, false, e->text, err) ? err->code : convert_text(e, err);
}

static int convert_bool(struct evaluation *e, bool value, struct err *err)
{
    static const char *const texts[2][2] = {{"false", "true"}, {"0", "1"}};
    buf_put_text(e->text, texts[e->query.type == TYPE_INT4][value]);
    return convert_text(e, err);
}

static int convert_scalar(struct evaluation *e, struct path_item item, struct err *err)
{
    enum json_event kind = jsonb_kind(item.value);
    if (kind == JSON_NULL)
        return 0;
    if (e->query.type == TYPE_JSON || e->query.type == TYPE_JSONB)
        return convert_json(e, item.value, err);
    if ((kind == JSON_TRUE || kind == JSON_FALSE) && !e->query.domain) {
        buf_put_text(e->text, kind == JSON_TRUE ? "t" : "f");
    } else if (item.time_type) {
        struct datum time;
        const char *iso = (const char *)item.value.at + 1; /* The characters follow the head. */
        if (type_in(e->search.env, item.time_type, -1, iso, item.value.len - 1, e->search.arena,
                    &time, err) ||
            type_out(e->search.env, item.time_type, &time, e->text, err))
            return err->code;
    } else if (jsonb_put_text(item.value, e->text, err)) {
        return err->code;
    }
    return convert_text(e, err);
}

static int convert_container(struct evaluation *e, enum json_event kind,
                             const struct path_items *items, struct err *err)
{
    struct arena *arena = e->search.arena;
    struct jsonb_value all;
    if (type_check_room(arena, items->n * sizeof all, err))
        return err->code;
    struct jsonb_value *values = arena_alloc(arena, (items->n + 1) * sizeof all);
    for (size_t i = 0; i < items->n; i++) {
        values[i] = jsonb_value_of(quote_nonfinite(items->at[i].value, arena));
        compute_tick(1);
    }
    if (jsonb_value_container(kind, values, (uint32_t)items->n, &all, err) ||
        type_check_room(arena, all.len, err))
        return err->code;
    struct datum *written = arena_new(arena, struct datum);
    *written = jsonb_write(&all, arena);
    return convert_json(e, jsonb_of(&written->u.bytes), err);
}

static int report_not_single(const struct evaluation *e, size_t count, struct err *err)
{
    bool is_scalar = e->query.kind == JSON_QUERY_SCALAR;
    const char *place = e->query.column[0]
                            ? arena_printf(e->search.arena, "for column \"%s\"", e->query.column)
                        : is_scalar ? "in JSON_VALUE"
                                    : "in JSON_QUERY";
    err_set(err, count > 1 ? ERR_MORE_THAN_ONE_SQL_JSON_ITEM : ERR_SQL_JSON_SCALAR_REQUIRED,
            "JSON path expression %s must return single %s", place,
            is_scalar ? "scalar item" : "item when no wrapper is requested");
    return is_scalar
               ? err->code
               : err_hint(err, "Use the WITH WRAPPER clause to wrap SQL/JSON items into an array.");
}

static int convert_items(struct evaluation *e, const struct path_items *items, struct err *err)
{
    const struct json_query *q = &e->query;
    if (q->kind == JSON_QUERY_EXISTS)
        return convert_bool(e, items->n > 0, err);
    if (q->wrapper == JSON_WRAPS_ALWAYS || (q->wrapper == JSON_WRAPS_SEVERAL && items->n > 1))
        return convert_container(e, JSON_ARRAY, items, err);
    if (items->n > 1 || (q->kind == JSON_QUERY_SCALAR && !jsonb_is_scalar(items->at->value)))
        return report_not_single(e, items->n, err);
    return q->kind == JSON_QUERY_SCALAR ? convert_scalar(e, *items->at, err)
                                        : convert_json(e, items->at->value, err);
}

static int check_domain(const struct evaluation *e, struct err *err)
{
    const struct user_type_names *names;
    if (!e->query.domain)
        return 0;
    if (user_type_names(e->search.env, &names, err))
        return err->code;
    struct datum value =
        e->value.null ? datum_null(type_storage(e->query.type, -1).kind) : e->value;
    return names->check_domain ? names->check_domain(e->search.env->names_ctx, e->query.domain,
                                                     e->query.type, &value, 1, err)
                               : 0;
}

/* ---- queries ---- */

/* Applies ON EMPTY or ON ERROR. `err` has the error that the behavior ERROR raises. */
static int behave(struct evaluation *e, enum json_outcome outcome, struct err *err)
{
    static const char *const names[] = {"NULL",  "ERROR",       "DEFAULT",     "TRUE",
                                        "FALSE", "EMPTY ARRAY", "EMPTY OBJECT"};
    enum json_behavior behavior =
        outcome == JSON_OUTCOME_EMPTY ? e->query.on_empty : e->query.on_error;
    int rc = 0;
    if (behavior == JSON_GIVES_ERROR)
        return err->code;
    err_clear(err);
    clear_result(e);
    e->outcome = outcome;
    if (behavior == JSON_GIVES_TRUE || behavior == JSON_GIVES_FALSE)
        rc = convert_bool(e, behavior == JSON_GIVES_TRUE, err);
    if (behavior == JSON_GIVES_ARRAY || behavior == JSON_GIVES_OBJECT)
        rc = convert_container(e, behavior == JSON_GIVES_ARRAY ? JSON_ARRAY : JSON_OBJECT,
                               &(struct path_items){0}, err);
    if (!rc && behavior != JSON_GIVES_DEFAULT)
        rc = check_domain(e, err);
    if (!rc || !input_error_is_soft(err) || e->query.on_error == JSON_GIVES_ERROR)
        return rc;
    const char *cause = arena_strdup(e->search.arena, err->message);
    err_set(err, ERR_DATATYPE_MISMATCH,
            "could not coerce ON %s expression (%s) to the RETURNING type",
            outcome == JSON_OUTCOME_EMPTY ? "EMPTY" : "ERROR", names[behavior]);
    return err_detail(err, "%s", cause);
}

static int evaluate(struct evaluation *e, struct err *err)
{
    const struct json_query *q = &e->query;
    struct path_items items = {0};
    clear_result(e);
    int rc = path_search_run(&e->search, &items);
    if (rc && !path_error_is_soft(rc))
        return rc;
    /* In lax mode, JSON_EXISTS stops at the first item. */
    if (rc && (q->kind != JSON_QUERY_EXISTS || e->search.path->strict || !items.n))
        return behave(e, JSON_OUTCOME_ERROR, err);
    if (!items.n && q->kind != JSON_QUERY_EXISTS) {
        if (q->on_empty == JSON_GIVES_ERROR)
            err_set(err, ERR_NO_SQL_JSON_ITEM, "no SQL/JSON item found for specified path%s%s%s",
                    q->column[0] ? " of column \"" : "", q->column, q->column[0] ? "\"" : "");
        return behave(e, JSON_OUTCOME_EMPTY, err);
    }
    rc = convert_items(e, &items, err);
    if (!rc)
        rc = check_domain(e, err);
    return rc && input_error_is_soft(err) ? behave(e, JSON_OUTCOME_ERROR, err) : rc;
}

/* Replaces the contents of `out` with a record of the outcomes and values. */
static int put_results(const struct evaluation *all, uint32_t count, struct buf *out,
                       struct err *err)
{
    buf_reset(out);
    record_begin(out, 2 * count);
    for (uint32_t i = 0; i < count; i++) {
        struct datum outcome = make_int(all[i].outcome);
        record_add(out, TYPE_INT4, "", 0, &outcome);
        record_add(out, all[i].query.type, "", 0, &all[i].value);
        if (type_check_room(all->search.arena, out->len, err))
            return err->code;
    }
    return record_end(out, err);
}

static int init_evaluation(struct evaluation *e, struct kern_row *r, struct err *err)
{
    if (bug_if(row_len(r, 4) < sizeof e->query, err) || path_search_init(&e->search, r, err))
        return err->code;
    memcpy(&e->query, row_data(r, 4), sizeof e->query);
    e->search.variables = jsonb_of(&r->arg[2].u.bytes);
    e->search.variable_types = jsonb_of(&r->arg[3].u.bytes);
    e->search.uses_zone = true;
    /* ON ERROR turns a failed conversion into a value, which must not depend on the session. */
    e->env = *e->search.env;
    e->env.pg_version = PG_18;
    e->search.env = &e->env;
    return 0;
}

ROW_KERNEL(json_query)
{
    struct evaluation e = {.text = r->text};
    if (init_evaluation(&e, r, err) || evaluate(&e, err))
        return err->code;
    if (!json_query_has_default(&e.query))
        return give(r, e.value);
    return put_results(&e, 1, r->text, err) ? err->code : give_text(r);
}

/* ---- JSON_TABLE ---- */

struct table {
    struct evaluation *all;
    uint32_t count;
    struct arena *arenas; /* Each path in `all` has one for the values of its current item. */
    struct host_pages *pages;
    struct array_builder rows; /* The rows that have not been passed to `pages`. */
    uint64_t row_count;
};

static int deliver_page(struct table *t, struct err *err)
{
    struct arena arena;
    arena_init(&arena, t->arenas->account);
    struct datum page = array_end(&t->rows, &arena);
    array_begin(&t->rows, TYPE_BYTEA);

    int rc = t->pages->add(t->pages, &page, err);
    arena_done(&arena);
    return rc;
}

static int add_row(struct table *t, struct err *err)
{
    struct buf *text = t->all->text;
    if (put_results(t->all, t->count, text, err))
        return err->code;
    struct datum row = datum_bytes(text->data, (uint32_t)text->len);
    array_add(&t->rows, &row);
    t->row_count++;
    if (compute_check(t->count, err) ||
        type_check_room(t->all->search.arena, t->rows.bytes.len, err))
        return err->code;

    enum { PAGE_BYTES_MIN = 256 };
    bool is_full = t->rows.bytes.len >= PAGE_BYTES_MIN + (size_t)OPTIMIZATION(spill_buffer_bytes);
    return is_full && t->pages ? deliver_page(t, err) : 0;
}

/* Adds the rows of the path at index `at`. An item whose nested paths find nothing still has one
 * row. The binder limits the depth. */
static int add_rows(struct table *t, uint32_t at, struct err *err)
{
    const struct json_query *q = &t->all[at].query;
    struct path_items items = {0};
    int rc = path_search_run(&t->all[at].search, &items);
    if (rc)
        return path_error_is_soft(rc) && q->on_error != JSON_GIVES_ERROR ? 0 : rc;
    for (size_t item = 0; !rc && item < items.n; item++) {
        uint64_t rows_before = t->row_count;
        arena_reset(&t->arenas[at]);
        for (uint32_t i = at + 1; !rc && i < q->end;) {
            struct evaluation *e = &t->all[i];
            bool is_nested = e->query.kind == JSON_QUERY_ROWS;
            e->search.root = items.at[item].value;
            e->search.arena = &t->arenas[at];
            if (e->query.kind == JSON_QUERY_ORDINALITY)
                e->value = make_int((int32_t)item + 1);
            else
                rc = is_nested ? add_rows(t, i, err) : evaluate(e, err);
            i = is_nested ? e->query.end : i + 1;
        }
        if (!rc && t->row_count == rows_before)
            rc = add_row(t, err);
    }
    for (uint32_t i = at; i < q->end; i++)
        clear_result(&t->all[i]);
    return rc;
}

static int read_query(struct evaluation *e, struct buf_reader *in, struct err *err)
{
    const uint8_t *fixed = buf_take(in, sizeof e->query);
    if (!fixed)
        return err_set(err, ERR_INTERNAL_ERROR, "the description of a JSON_TABLE is incomplete");
    memcpy(&e->query, fixed, sizeof e->query);
    const char *text = (const char *)buf_take(in, e->query.path_bytes);
    struct jsonpath *path = arena_new(e->search.arena, struct jsonpath);
    if (bug_if(in->bad, err) ||
        jsonpath_parse(text, e->query.path_bytes, e->search.arena, path, err))
        return err->code;
    e->search.path = path;
    e->search.regexes = arena_array(e->search.arena, struct regex *, path->n_regexes + 1);
    clear_result(e);
    return 0;
}

ROW_KERNEL(json_table)
{
    struct evaluation first = {.text = r->text};
    struct buf_reader in = buf_reader_of(row_data(r, 4), row_len(r, 4));
    int rc = init_evaluation(&first, r, err);
    struct table t = {.all = arena_array(r->arena, struct evaluation, first.query.end + 1),
                      .arenas = arena_array(r->arena, struct arena, first.query.end + 1),
                      .pages = r->call->pages};
    for (; !rc && t.count < first.query.end; t.count++) {
        t.all[t.count] = first;
        arena_init(&t.arenas[t.count], r->arena->account);
        rc = read_query(&t.all[t.count], &in, err);
    }
    if (rc)
        return rc;
    array_begin(&t.rows, TYPE_BYTEA); /* func_rows_next would take records apart. */
    rc = add_rows(&t, 0, err);
    for (uint32_t i = 0; i < t.count; i++) {
        for (uint32_t k = 0; k < t.all[i].search.path->n_regexes; k++)
            regex_close(t.all[i].search.regexes[k]);
        arena_done(&t.arenas[i]);
    }
    if (!rc)
        err_clear(err);
    return give_array(r, &t.rows, rc);
}
