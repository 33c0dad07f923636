/* deparse.c: writes the names, expressions and assignments that are sent to a server. */
#include "extensions/postgres_fdw/deparse.h"

#include <string.h>

#include "extensions/postgres_fdw/mark.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/foreign.h"
#include "types/func/func_trait.h"
#include "types/type/array.h"
#include "types/type/scalar/text.h"

enum { DEPTH_MAX = 64, FIRST_EXTENSION_OID = 7000 };

/* How an operator or a sort may treat the values of a type. */
enum kind { UNSAFE, PLAIN, STRING, DOCUMENT };

struct writer {
    const struct foreign_query *query;
    struct foreign_text *out;
    struct buf *sql;
    uint32_t depth;
    bool marks_columns;    /* See needs_declared_types. */
    bool mixes_collations; /* See find_mixed_collations. */
    bool is_guarded;       /* See write_branch. */
};

/* ---- names ---- */

void fdw_deparse_name(struct buf *out, const char *name)
{
    text_quote_ident(name, strlen(name), out);
}

void fdw_deparse_literal(struct buf *out, const char *text)
{
    text_quote_literal(text, strlen(text), out);
}

void fdw_deparse_table(struct buf *out, const struct catalog_view *view,
                       const struct cat_object *table)
{
    const char *schema = foreign_option(&table->foreign->options, "schema_name");
    const char *name = foreign_option(&table->foreign->options, "table_name");
    fdw_deparse_name(out,
                     schema ? schema : catalog_view_namespace_name(view, table->namespace_oid));
    buf_put_u8(out, '.');
    fdw_deparse_name(out, name ? name : table->name);
}

void fdw_deparse_column(struct buf *out, const struct cat_column *column)
{
    const char *name = foreign_option(&column->foreign_options, "column_name");
    fdw_deparse_name(out, name ? name : column->name);
}

void fdw_deparse_input_column(struct buf *out, uint32_t input, uint32_t position)
{
    buf_printf(out, "r%u.c%u", input + 1, position + 1);
}

/* ---- what is safe ---- */

static enum kind kind_of(uint32_t type)
{
    uint32_t element = array_element_type(type);
    switch (element && array_type_of(element) == type ? element : type) {
    case TYPE_BOOL:
    case TYPE_INT2:
    case TYPE_INT4:
    case TYPE_INT8:
    case TYPE_FLOAT4:
    case TYPE_FLOAT8:
    case TYPE_NUMERIC:
    case TYPE_OID:
    case TYPE_DATE:
    case TYPE_TIME:
    case TYPE_TIMETZ:
    case TYPE_TIMESTAMP:
    case TYPE_TIMESTAMPTZ:
    case TYPE_INTERVAL:
    case TYPE_UUID:
    case TYPE_BYTEA:
    case TYPE_INET:
    case TYPE_CIDR:
        return PLAIN;
    case TYPE_TEXT:
    case TYPE_VARCHAR:
    case TYPE_BPCHAR:
    case TYPE_NAME:
        return STRING;
    case TYPE_JSONB:
        return DOCUMENT;
    default:
        return UNSAFE;
    }
}

bool fdw_deparse_is_key(uint32_t type)
{
    return kind_of(type) == PLAIN || kind_of(type) == STRING;
}

bool fdw_deparse_is_string(uint32_t type)
{
    return kind_of(type) == STRING;
}

static bool is_immutable(uint32_t func)
{
    const struct func_info *f = func < FIRST_EXTENSION_OID ? func_info(func) : NULL;
    return f && f->volatility == 'i' && !(f->flags & FUNC_HOST);
}

static bool is_listed(const char *name, const char *const *names)
{
    while (*names && strcmp(name, *names) != 0)
        names++;
    return *names;
}

static bool ignores_collation(const char *name)
{
    static const char *const names[] = {"=",  "<>",  "~~", "!~~", "@>", "<@", "&&", "||",
                                        "->", "->>", "#>", "#>>", "?",  "?|", "?&", NULL};
    return is_listed(name, names);
}

static bool classifies_letters(const char *name)
{
    static const char *const names[] = {"~~*", "!~~*", "~", "!~", "~*", "!~*", NULL};
    return is_listed(name, names);
}

/* The server's version is unknown while a query is planned, so only old functions are sent. */
static bool is_old_function(const struct func_info *f, const struct expr *e)
{
    static const char *const names[] = {
        "abs",    "array_length", "btrim",   "cardinality", "ceil",  "char_length", "date_trunc",
        "floor",  "jsonb_typeof", "left",    "length",      "lower", "ltrim",       "md5",
        "mod",    "octet_length", "replace", "right",       "round", "rtrim",       "strpos",
        "substr", "substring",    "trunc",   "upper",       NULL};
    /* Some forms for bytea, and date_trunc with a time zone, are recent. */
    bool may_be_recent = (e->n_args > 1 && e->args[0]->type == TYPE_BYTEA) ||
                         (e->n_args > 2 && e->type == TYPE_TIMESTAMPTZ);
    return is_listed(f->name, names) && !may_be_recent;
}

static bool find_collation(const struct expr *e, void *is_found, bool *stop)
{
    if (e->collation && e->collation != COLLATION_DEFAULT)
        *(bool *)is_found = *stop = true;
    return true;
}

/* The server would not know of a collation that the query or the foreign table has chosen. */
static bool has_default_collation(const struct expr *e)
{
    bool is_found = false;
    expr_walk(e, find_collation, &is_found);
    return !is_found;
}

static bool is_ordering(const char *name)
{
    return (*name == '<' || *name == '>') && (!name[1] || strcmp(name + 1, "=") == 0);
}

/* ---- remote types and collations that the foreign table does not declare ---- */

static bool is_conversion(const struct expr *e)
{
    const struct cast_info *cast = e->n_args == 1 ? cast_find(e->args[0]->type, e->type) : NULL;
    return cast && cast->func == e->func;
}

static bool is_bytewise(const struct expr *e, const struct oper_info *oper)
{
    return e->op == EXPR_FUNC && is_ordering(oper->name) && kind_of(e->args[0]->type) == STRING &&
           kind_of(e->args[e->n_args - 1]->type) == STRING;
}

static bool is_computation(const struct expr *e)
{
    if (e->op != EXPR_FUNC)
        return e->op == EXPR_CASE || e->op == EXPR_COALESCE;
    if (!e->oper)
        return !is_conversion(e);

    const struct oper_info *oper = oper_info(e->oper);
    return oper && (strcmp(oper->name, "||") == 0 || classifies_letters(oper->name) ||
                    is_bytewise(e, oper));
}

struct computation_search {
    const struct foreign_query *query;
    bool is_found;
};

static bool find_computation(const struct expr *e, void *arg, bool *stop)
{
    struct computation_search *search = arg;
    if (search->query->is_value(search->query->ctx, e))
        return false;
    *stop = search->is_found = is_computation(e);
    return true;
}

/* Returns whether `e` must see the declared types of its columns, as it would locally. That holds
 * for computations, joins, aggregates and lookups. As in PostgreSQL, any other condition is left to
 * the operators of the remote types, which can use their indexes. */
static bool needs_declared_types(const struct foreign_query *query, const struct expr *e)
{
    struct computation_search search = {query};
    expr_walk(e, find_computation, &search);
    return search.is_found || !query->rel || expr_traits(e) & EXPR_HAS_OUTER;
}

/* Finds the column of a table that the column `e` of the level `q` passes on, and returns the level
 * that reads the table. Returns NULL if the value is computed. */
static const struct foreign_query *find_source(const struct foreign_query *q, const struct expr *e,
                                               int32_t *attnum)
{
    if (q->rel) {
        *attnum = e->rel == q->rel->number ? q->rel->columns[e->index].attnum : 0;
    } else {
        for (q = q->inputs[e->rel]; !q->rel; q = q->inputs[e->rel]) {
            e = q->columns[e->index];
            if (q->is_aggregate || e->op != EXPR_COLUMN)
                return NULL;
        }
        *attnum = q->attnums[e->index];
    }
    return *attnum > 0 && *attnum < CATALOG_ROWID ? q : NULL;
}

struct collation_search {
    const struct foreign_query *query;
    uint32_t last; /* It is the last collation found other than the default one, or 0. */
    bool is_mixed;
};

/* Finds out whether the columns in `e` are declared with two collations other than the default one.
 * The server could not choose between those, and a COLLATE clause of the query is not sent. */
static bool find_mixed_collations(const struct expr *e, void *arg, bool *stop)
{
    struct collation_search *search = arg;
    const struct foreign_query *q = search->query;
    if (e->op != EXPR_COLUMN || kind_of(e->type) != STRING)
        return true;

    int32_t attnum = 0;
    const struct foreign_query *source = find_source(q, e, &attnum);
    if (!source && !q->rel && !q->inputs[e->rel]->rel) {
        search->query = q->inputs[e->rel];
        expr_walk(search->query->columns[e->index], find_mixed_collations, search);
        search->query = q;
    }

    uint32_t collation =
        source ? cat_column_at(source->rel->object->relation, attnum)->collation : 0;
    if (collation && collation != COLLATION_DEFAULT) {
        search->is_mixed |= search->last && search->last != collation;
        search->last = collation;
    }
    return true;
}

static bool mixes_collations(const struct foreign_query *query, const struct expr *left,
                             const struct expr *right)
{
    struct collation_search search = {query};
    expr_walk(left, find_mixed_collations, &search);
    if (right)
        expr_walk(right, find_mixed_collations, &search);
    return search.is_mixed;
}

void fdw_deparse_declared(const struct foreign_query *query, int32_t attnum, struct buf *out)
{
    fdw_mark_begin(out, FDW_READ, query->rel->object->oid, attnum);
    fdw_deparse_column(out, cat_column_at(query->rel->object->relation, attnum));
    fdw_mark_end(out);
}

/* ---- expressions ---- */

static bool write_expr(struct writer *w, struct expr *e);

static bool put(struct writer *w, const char *text)
{
    buf_put_text(w->sql, text);
    return true;
}

static bool write_cast(struct writer *w, uint32_t type)
{
    put(w, "::");
    type_format(type, -1, w->sql);
    return true;
}

static bool write_literal(struct writer *w, const struct expr *e)
{
    if (e->value.null)
        return put(w, "NULL");
    struct buf text = {0};
    struct err ignored;
    /* A zero byte is a part of the tag of a collation. */
    bool is_sent = !type_out(&type_env_default, e->type, &e->value, &text, &ignored) &&
                   strlen(buf_text(&text)) == text.len;
    if (is_sent)
        fdw_deparse_literal(w->sql, buf_text(&text));
    buf_done(&text);
    return is_sent;
}

static bool write_param(struct writer *w, struct expr *e)
{
    struct foreign_text *out = w->out;
    if (out->param_count == out->param_capacity) {
        out->param_capacity = 2 * out->param_capacity + 4;
        struct expr **params = arena_array(w->query->arena, struct expr *, out->param_capacity);
        for (uint32_t i = 0; i < out->param_count; i++)
            params[i] = out->params[i];
        out->params = params;
    }
    out->params[out->param_count++] = e;
    buf_printf(w->sql, "$%u", out->param_count);
    return true;
}

static bool may_fail_early(const struct expr *e)
{
    return expr_traits(e) & (EXPR_FALLIBLE | EXPR_HAS_HOST | EXPR_HAS_SUBPLAN);
}

static bool write_value(struct writer *w, struct expr *e)
{
    if (e->op == EXPR_CONST && e->type == TYPE_INT4 && !e->value.null && e->value.u.i64 >= 0) {
        buf_printf(w->sql, "%d", (int)e->value.u.i64);
        return true;
    }
    if (e->op == EXPR_CONST)
        return write_literal(w, e) && write_cast(w, e->type);
    if (w->is_guarded && may_fail_early(e))
        return false;
    return write_param(w, e) && write_cast(w, e->type);
}

static bool write_column(struct writer *w, const struct expr *e, enum fdw_use use)
{
    int32_t attnum = 0;
    const struct foreign_query *source = find_source(w->query, e, &attnum);
    if (!source && w->query->rel)
        return false;
    if (!source) {
        fdw_deparse_input_column(w->sql, e->rel, e->index);
        put(w, "::");
        type_format(e->type, e->type == TYPE_NUMERIC ? e->typmod : -1, w->sql);
        return true;
    }

    if (w->marks_columns)
        fdw_mark_begin(w->sql, use, source->rel->object->oid, attnum);
    if (w->query->rel)
        fdw_deparse_column(w->sql, cat_column_at(source->rel->object->relation, attnum));
    else
        fdw_deparse_input_column(w->sql, e->rel, e->index);
    if (w->marks_columns)
        fdw_mark_end(w->sql);
    return true;
}

static bool is_value(const struct writer *w, const struct expr *e)
{
    return w->query->is_value(w->query->ctx, e);
}

/* Writes an argument of a comparison. The collations of two columns might conflict, so a string
 * keeps its remote one only if it `faces_values`. A cast to oid depends on an integer's width. */
static bool write_comparand(struct writer *w, struct expr *e, bool faces_values)
{
    const struct expr *column = e->op == EXPR_RELABEL && e->type != TYPE_OID ? e->args[0] : e;
    bool is_plain_use = column->op == EXPR_COLUMN && kind_of(e->type) != UNSAFE &&
                        kind_of(column->type) != UNSAFE &&
                        (faces_values || kind_of(e->type) != STRING);
    if (!w->marks_columns || !is_plain_use)
        return write_expr(w, e);
    return write_column(w, column, FDW_COMPARE) &&
           (column->type == e->type || write_cast(w, e->type));
}

/* As in PostgreSQL, a text that is compared with a column has no type. The remote column may then
 * be an enum. */
static bool write_compared(struct writer *w, const struct expr *other, struct expr *e)
{
    bool is_untyped = e->op == EXPR_CONST && e->type == TYPE_TEXT && other->op == EXPR_COLUMN &&
                      other->type == TYPE_TEXT;
    return is_untyped ? write_literal(w, e) : write_expr(w, e);
}

/* Writes one side of a bytewise comparison. Its collation overrides that of a conversion. */
static bool write_bytes(struct writer *w, struct expr *e)
{
    return write_expr(w, e) && put(w, is_value(w, e) ? "" : " COLLATE \"C\"");
}

/* Writes argument `i` of CASE or COALESCE. A parameter is computed before the scan, so it must not
 * raise an error that an earlier argument would have avoided. */
static bool write_branch(const struct writer *w, const struct expr *e, uint32_t i)
{
    struct writer inner = *w;
    inner.is_guarded |= i > 0;
    return write_expr(&inner, e->args[i]);
}

static bool write_list(struct writer *w, struct expr *const *items, uint32_t count,
                       const char *separator)
{
    for (uint32_t i = 0; i < count; i++)
        if (!put(w, i ? separator : "") || !write_expr(w, items[i]))
            return false;
    return true;
}

static bool is_comparison(const char *name)
{
    static const char *const names[] = {"=", "<>", "~~", "!~~", NULL};
    return is_listed(name, names) || is_ordering(name);
}

/* Returns true if the remote server's collation cannot change the operator's result. */
static bool is_collation_safe(const struct expr *e, const struct oper_info *oper)
{
    const struct expr *left = e->args[0], *right = e->args[e->n_args - 1];
    bool is_plain = kind_of(left->type) == PLAIN && kind_of(right->type) == PLAIN;
    bool is_match = e->op == EXPR_FUNC && classifies_letters(oper->name) &&
                    kind_of(left->type) == STRING && has_default_collation(e);
    return is_plain || is_match || ignores_collation(oper->name);
}

/* The binder has wrapped every comparison of strings that is not bytewise in a call, which is
 * never sent. */
static bool write_operator(struct writer *w, const struct expr *e)
{
    const struct oper_info *oper = oper_info(e->oper);
    if (!oper || oper->func != e->func || !is_immutable(e->func) ||
        e->n_args != (oper->left ? 2U : 1U) || (e->op == EXPR_FUNC && e->sub))
        return false;

    struct expr *left = e->args[0], *right = e->args[e->n_args - 1];
    if (is_bytewise(e, oper))
        return write_bytes(w, left) && put(w, " ") && put(w, oper->name) && put(w, " ") &&
               write_bytes(w, right);
    if (!is_collation_safe(e, oper))
        return false;

    bool compares = is_comparison(oper->name);
    if (oper->left &&
        !(compares ? write_comparand(w, left, is_value(w, right)) : write_expr(w, left)))
        return false;
    buf_printf(w->sql, "%s%s ", oper->left ? " " : "", oper->name);
    if (e->op == EXPR_ANY_ARRAY)
        return put(w, e->sub ? "ALL (" : "ANY (") && write_expr(w, right) && put(w, ")");
    if (compares && !is_value(w, right))
        return write_comparand(w, right, is_value(w, left));
    return write_compared(w, left, right);
}

static bool write_in(struct writer *w, const struct expr *e)
{
    bool lists_values = true;
    for (uint32_t i = 1; i < e->n_args; i++)
        lists_values &= is_value(w, e->args[i]);
    if (!is_immutable(e->func) || !write_comparand(w, e->args[0], lists_values))
        return false;

    for (uint32_t i = 1; i < e->n_args; i++)
        if (!put(w, i > 1    ? ", "
                    : e->sub ? " NOT IN ("
                             : " IN (") ||
            !write_compared(w, e->args[0], e->args[i]))
            return false;
    return put(w, ")");
}

static bool write_call(struct writer *w, const struct expr *e)
{
    if (!is_immutable(e->func) || e->sub)
        return false;
    if (is_conversion(e))
        return write_expr(w, e->args[0]) && write_cast(w, e->type);

    const struct func_info *f = func_info(e->func);
    if (!is_old_function(f, e) || f->traits & TRAIT_BINDER_ONLY || !has_default_collation(e))
        return false;

    fdw_deparse_name(w->sql, f->name);
    for (uint32_t i = 0; i < e->n_args; i++)
        if (!put(w, i ? ", " : "(") || !write_expr(w, e->args[i]))
            return false;
    return put(w, ")");
}

static const char *case_keyword(const struct expr *e, uint32_t i)
{
    return i % 2 ? " THEN " : i + 1 < e->n_args ? " WHEN " : " ELSE ";
}

static bool write_case(struct writer *w, const struct expr *e)
{
    put(w, "CASE");
    for (uint32_t i = 0; i < e->n_args; i++)
        if (!put(w, case_keyword(e, i)) || !write_branch(w, e, i))
            return false;
    return put(w, " END");
}

static bool write_coalesce(struct writer *w, const struct expr *e)
{
    for (uint32_t i = 0; i < e->n_args; i++)
        if (!put(w, i ? ", " : "COALESCE(") || !write_branch(w, e, i))
            return false;
    return put(w, ")");
}

/* The order of strings depends on a collation, and a sum of floats on the order of the rows. */
static bool is_safe_aggregate(const struct expr *e)
{
    static const char *const names[] = {"avg", "count", "max", "min", "sum", NULL};
    uint32_t type = e->n_args ? e->args[0]->type : 0;
    bool is_exact =
        type == TYPE_INT2 || type == TYPE_INT4 || type == TYPE_INT8 || type == TYPE_NUMERIC;
    bool is_time = type == TYPE_DATE || type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ;
    uint32_t traits = TRAIT_COUNT | (is_exact ? TRAIT_SUM | TRAIT_AVG : 0) |
                      (is_exact || is_time ? TRAIT_MIN | TRAIT_MAX : 0);

    return e->func < FIRST_EXTENSION_OID && func_has_trait(e->func, traits) &&
           is_listed(func_info(e->func)->name, names) && e->n_args <= 1 && !e->agg->n_order &&
           (!e->agg->distinct || fdw_deparse_is_key(type));
}

static bool write_aggregate(struct writer *w, const struct expr *e)
{
    if (!w->query->is_aggregate || !is_safe_aggregate(e))
        return false;

    buf_printf(w->sql, "%s(%s", func_info(e->func)->name, e->agg->distinct ? "DISTINCT " : "");
    if (!(e->n_args ? write_expr(w, e->args[0]) : put(w, "*")))
        return false;
    return put(w, ")") && (!e->agg->filter || (put(w, " FILTER (WHERE ") &&
                                               write_expr(w, e->agg->filter) && put(w, ")")));
}

static bool write_compound(struct writer *w, const struct expr *e)
{
    static const char *const tests[] = {" IS TRUE",      " IS NOT TRUE", " IS FALSE",
                                        " IS NOT FALSE", " IS UNKNOWN",  " IS NOT UNKNOWN"};
    switch (e->op) {
    case EXPR_FUNC:
        return e->oper ? write_operator(w, e) : write_call(w, e);
    case EXPR_CASE:
        return !e->sub && write_case(w, e);
    case EXPR_ANY_ARRAY:
        return write_operator(w, e);
    case EXPR_IN:
        return write_in(w, e);
    case EXPR_AND:
    case EXPR_OR:
        return write_list(w, e->args, e->n_args, e->op == EXPR_AND ? " AND " : " OR ");
    case EXPR_NOT:
        return put(w, "NOT ") && write_expr(w, e->args[0]);
    case EXPR_IS_NULL:
        return write_comparand(w, e->args[0], true) && put(w, e->sub ? " IS NOT NULL" : " IS NULL");
    case EXPR_BOOL_TEST:
        return write_expr(w, e->args[0]) && put(w, tests[e->sub]);
    case EXPR_DISTINCT:
        return is_immutable(e->func) &&
               write_list(w, e->args, 2, e->sub ? " IS NOT DISTINCT FROM " : " IS DISTINCT FROM ");
    case EXPR_COALESCE:
        return write_coalesce(w, e);
    case EXPR_RELABEL:
        return write_expr(w, e->args[0]) && write_cast(w, e->type);
    default:
        return false;
    }
}

static bool write_expr(struct writer *w, struct expr *e)
{
    while (e->op == EXPR_RELABEL && e->args[0]->type == e->type)
        e = e->args[0];
    if (kind_of(e->type) == UNSAFE || w->depth == DEPTH_MAX)
        return false;
    if (e->op == EXPR_COLUMN && w->mixes_collations && kind_of(e->type) == STRING)
        return put(w, "(") && write_column(w, e, FDW_READ) && put(w, " COLLATE \"default\")");
    if (e->op == EXPR_COLUMN)
        return write_column(w, e, FDW_READ);
    if (e->op == EXPR_AGG)
        return write_aggregate(w, e);
    if (is_value(w, e))
        return write_value(w, e);

    struct writer inner = *w;
    inner.depth++;
    return put(w, "(") && write_compound(&inner, e) && put(w, ")");
}

bool fdw_deparse_expr(const struct foreign_query *query, struct expr *e, struct foreign_text *out)
{
    /* No row may reach a level with inputs, so its parameters must not fail either. */
    struct writer w = {query, out, &out->sql, .marks_columns = needs_declared_types(query, e),
                       .is_guarded = !query->rel};
    w.mixes_collations = w.marks_columns && mixes_collations(query, e, NULL);
    return write_expr(&w, e);
}

bool fdw_deparse_join_key(const struct foreign_query *query, struct expr *left, struct expr *right,
                          struct foreign_text *out)
{
    struct writer w = {query, out, &out->sql, .marks_columns = true, .is_guarded = true};
    w.mixes_collations = mixes_collations(query, left, right);
    return write_comparand(&w, left, false) && put(&w, " = ") && write_comparand(&w, right, false);
}

void fdw_deparse_value(const struct foreign_query *query, struct expr *e, struct foreign_text *out)
{
    write_value(&(struct writer){query, out, &out->sql}, e);
}

/* ---- assignments ---- */

/* Writes the new value of a column. A parameter takes the type of the remote column by itself. */
static bool write_assigned(struct writer *w, struct expr *e, int32_t attnum)
{
    if (is_value(w, e))
        return write_param(w, e);
    w->marks_columns = needs_declared_types(w->query, e);
    if (!w->marks_columns)
        return write_expr(w, e);

    w->mixes_collations = mixes_collations(w->query, e, NULL);
    fdw_mark_begin(w->sql, FDW_ASSIGN, w->query->rel->object->oid, attnum);
    bool is_sent = write_expr(w, e);
    fdw_mark_end(w->sql);
    return is_sent;
}

bool fdw_deparse_change(const struct foreign_query *query, struct expr *const *set,
                        struct foreign_text *out)
{
    const struct rel *rel = query->rel;
    const char *separator = " SET ";
    buf_put_text(&out->sql, set ? "UPDATE " : "DELETE FROM ");
    fdw_deparse_table(&out->sql, query->view, rel->object);
    for (uint32_t i = 0; set && i < rel->n_visible; i++) {
        if (!set[i])
            continue;
        buf_put_text(&out->sql, separator);
        separator = ", ";
        fdw_deparse_column(&out->sql, cat_column_at(rel->object->relation, rel->columns[i].attnum));
        buf_put_text(&out->sql, " = ");
        if (!write_assigned(&(struct writer){query, out, &out->sql}, set[i],
                            rel->columns[i].attnum))
            return false;
    }
    for (uint32_t i = 0; i < query->term_count; i++) {
        buf_put_text(&out->sql, i ? " AND " : " WHERE ");
        if (!fdw_deparse_expr(query, query->terms[i], out))
            return false;
    }
    return true;
}
