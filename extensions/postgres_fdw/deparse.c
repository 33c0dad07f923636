/* deparse.c: writes the names, expressions and assignments that are sent to a server. */
#include "extensions/postgres_fdw/deparse.h"

#include <string.h>

#include "extensions/postgres_fdw/write.h"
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
    bool casts_text;         /* See write_operand. */
    bool has_declared_types; /* See has_computation. */
    bool scans_text;         /* See write_computed_text. */
    bool is_guarded;         /* See write_branch. */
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

static bool is_computation(const struct expr *e)
{
    if (e->op != EXPR_FUNC)
        return e->op == EXPR_CASE;
    if (!e->oper)
        return !is_conversion(e);

    const struct oper_info *oper = oper_info(e->oper);
    return oper && (strcmp(oper->name, "||") == 0 || classifies_letters(oper->name));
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

/* Returns whether the server would evaluate a function, CASE, concatenation or match in `e`. Such
 * an expression must work on the declared types, as it does locally. Any other is left to the
 * operators of the remote types, so that it can use their indexes. */
static bool has_computation(const struct foreign_query *query, const struct expr *e)
{
    struct computation_search search = {query};
    expr_walk(e, find_computation, &search);
    return search.is_found;
}

struct collation_search {
    const struct expr *column;
    bool is_mixed;
};

static bool find_mixed_collations(const struct expr *e, void *arg, bool *stop)
{
    struct collation_search *search = arg;
    if (kind_of(e->type) != STRING)
        return false;
    if (e->op != EXPR_COLUMN)
        return true;

    const struct expr *first = search->column ? search->column : e;
    search->column = first;
    *stop = search->is_mixed |= first->rel != e->rel || first->index != e->index;
    return false;
}

/* Returns whether the arguments of `e` take their collation from several columns. The remote
 * collations of those may differ, and the server then cannot choose one. */
static bool mixes_collations(const struct expr *e)
{
    struct collation_search search = {};
    for (uint32_t i = 0; i < e->n_args; i++)
        expr_walk(e->args[i], find_mixed_collations, &search);
    return search.is_mixed;
}

static bool needs_collation(const struct func_info *f)
{
    static const char *const names[] = {"lower", "replace", "strpos", "substring", "upper", NULL};
    return is_listed(f->name, names);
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

/* Writes the text that a scan would read. A cast differs from it for types such as boolean. */
static bool write_scanned_text(struct writer *w, const struct cat_column *column)
{
    put(w, "CASE WHEN ");
    fdw_deparse_column(w->sql, column);
    put(w, "::text IS NOT NULL THEN concat(");
    fdw_deparse_column(w->sql, column);
    return put(w, ") END");
}

/* The column of an input gets its declared type, because a remote type that merely has the same
 * text may lack the operators. */
static bool write_column(struct writer *w, const struct expr *e)
{
    const struct rel *rel = w->query->rel;
    if (!rel) {
        fdw_deparse_input_column(w->sql, e->rel, e->index);
        put(w, "::");
        type_format(e->type, e->type == TYPE_NUMERIC ? e->typmod : -1, w->sql);
        return true;
    }

    int32_t attnum = e->rel == rel->number ? rel->columns[e->index].attnum : 0;
    if (attnum <= 0 || attnum >= CATALOG_ROWID)
        return false;

    const struct cat_column *column = cat_column_at(rel->object->relation, attnum);
    if (w->scans_text && (e->type == TYPE_TEXT || e->type == TYPE_VARCHAR))
        return write_scanned_text(w, column);
    if (e->type == TYPE_TEXT && w->has_declared_types && !w->casts_text)
        return write_scanned_text(w, column);
    fdw_deparse_column(w->sql, column);
    return !w->casts_text || e->type != TYPE_TEXT || write_cast(w, TYPE_TEXT);
}

/* As in PostgreSQL, a text that is compared with a column has no type. The remote column may then
 * be an enum. */
static bool write_compared(struct writer *w, const struct expr *other, struct expr *e)
{
    bool is_untyped = e->op == EXPR_CONST && e->type == TYPE_TEXT && other->op == EXPR_COLUMN &&
                      other->type == TYPE_TEXT;
    return is_untyped ? write_literal(w, e) : write_expr(w, e);
}

/* Casts the text columns in `e`. Each may be an enum, which only its own operators accept. */
static bool write_operand(const struct writer *w, struct expr *e)
{
    struct writer inner = *w;
    inner.casts_text = true;
    return write_expr(&inner, e);
}

/* Names a collation after the first operand of the comparison `e`, if the server may need one. The
 * comparison is bytewise, so any will do. An unconverted column may not accept one. */
static bool pin_collation(struct writer *w, const struct expr *e)
{
    if (!(w->casts_text || w->has_declared_types) || e->type != TYPE_BOOL || !mixes_collations(e))
        return true;

    uint32_t type = e->args[0]->type;
    bool is_text = type == TYPE_TEXT || type == TYPE_BPCHAR || type == TYPE_NAME;
    return is_text && put(w, " COLLATE \"default\"");
}

/* Writes argument `i` of CASE or COALESCE. A parameter is computed before the scan, so it must not
 * raise an error that an earlier argument would have avoided. */
static bool write_branch(const struct writer *w, const struct expr *e, uint32_t i)
{
    struct writer inner = *w;
    inner.is_guarded |= i > 0;
    return write_operand(&inner, e->args[i]);
}

static bool write_list(struct writer *w, struct expr *const *items, uint32_t count,
                       const char *separator)
{
    for (uint32_t i = 0; i < count; i++)
        if (!put(w, i ? separator : "") || !write_expr(w, items[i]))
            return false;
    return true;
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
    bool is_plain = kind_of(left->type) == PLAIN && kind_of(right->type) == PLAIN;
    bool is_bytewise = !is_plain && e->op == EXPR_FUNC && is_ordering(oper->name) &&
                       kind_of(left->type) == STRING && kind_of(right->type) == STRING;
    bool is_match = e->op == EXPR_FUNC && classifies_letters(oper->name) &&
                    kind_of(left->type) == STRING && has_default_collation(e) &&
                    !mixes_collations(e);
    if (!is_plain && !is_bytewise && !is_match && !ignores_collation(oper->name))
        return false;

    bool needs_text = is_bytewise || is_match || strcmp(oper->name, "||") == 0;
    if (oper->left &&
        !(needs_text ? write_operand(w, left) : write_expr(w, left) && pin_collation(w, e)))
        return false;
    buf_printf(w->sql, "%s%s ", oper->left ? " " : "", oper->name);
    if (e->op == EXPR_ANY_ARRAY)
        return put(w, e->sub ? "ALL (" : "ANY (") && write_expr(w, right) && put(w, ")");
    if (needs_text)
        return write_operand(w, right) && put(w, is_bytewise ? " COLLATE \"C\"" : "");
    return write_compared(w, left, right);
}

static bool write_in(struct writer *w, const struct expr *e)
{
    if (!is_immutable(e->func) || !write_expr(w, e->args[0]) || !pin_collation(w, e))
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
    if (needs_collation(f) && mixes_collations(e))
        return false;

    fdw_deparse_name(w->sql, f->name);
    for (uint32_t i = 0; i < e->n_args; i++)
        if (!put(w, i ? ", " : "(") || !write_operand(w, e->args[i]))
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
    /* A choice between columns keeps their remote type, which may be an enum. */
    bool has_only_columns = true;
    for (uint32_t i = 0; i < e->n_args; i++)
        has_only_columns &= e->args[i]->op == EXPR_COLUMN;
    if (has_only_columns && !w->casts_text)
        return put(w, "COALESCE(") && write_list(w, e->args, e->n_args, ", ") && put(w, ")");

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
           (!e->agg->distinct || (fdw_deparse_is_key(type) && !mixes_collations(e)));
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
        return write_expr(w, e->args[0]) && put(w, e->sub ? " IS NOT NULL" : " IS NULL");
    case EXPR_BOOL_TEST:
        return write_expr(w, e->args[0]) && put(w, tests[e->sub]);
    case EXPR_DISTINCT:
        return is_immutable(e->func) && write_expr(w, e->args[0]) && pin_collation(w, e) &&
               put(w, e->sub ? " IS NOT DISTINCT FROM " : " IS DISTINCT FROM ") &&
               write_expr(w, e->args[1]);
    case EXPR_COALESCE:
        return write_coalesce(w, e);
    case EXPR_RELABEL:
        return write_expr(w, e->args[0]) && write_cast(w, e->type);
    default:
        return false;
    }
}

/* Returns whether `e` has one text column as an argument, and otherwise only values. */
static bool tests_one_column(const struct writer *w, const struct expr *e)
{
    uint32_t column_count = 0;
    for (uint32_t i = 0; i < e->n_args; i++) {
        const struct expr *arg = e->args[i];
        if (arg->op == EXPR_COLUMN && arg->type == TYPE_TEXT)
            column_count++;
        else if (!w->query->is_value(w->query->ctx, arg))
            return false;
    }
    return column_count == 1;
}

/* An index of the remote table can serve one side of an OR, but not if write_scanned_text hides the
 * column. An equality is therefore left to the remote type, and LIKE and IS NULL use a cast. */
static void expose_indexed_column(struct writer *w, const struct expr *e)
{
    if (!w->has_declared_types || !w->query->rel || !tests_one_column(w, e))
        return;

    bool has_operator = e->op == EXPR_FUNC || (e->op == EXPR_ANY_ARRAY && !e->sub);
    const struct oper_info *oper = has_operator && e->oper ? oper_info(e->oper) : NULL;
    const char *name = oper ? oper->name : "";
    if (strcmp(name, "=") == 0 || (e->op == EXPR_IN && !e->sub))
        w->has_declared_types = false;
    else if (strcmp(name, "~~") == 0 || e->op == EXPR_IS_NULL)
        w->casts_text = true;
}

static bool write_expr(struct writer *w, struct expr *e)
{
    while (e->op == EXPR_RELABEL && e->args[0]->type == e->type)
        e = e->args[0];
    if (kind_of(e->type) == UNSAFE || w->depth == DEPTH_MAX)
        return false;
    if (e->op == EXPR_COLUMN)
        return write_column(w, e);
    if (e->op == EXPR_AGG)
        return write_aggregate(w, e);
    if (w->query->is_value(w->query->ctx, e))
        return write_value(w, e);

    struct writer inner = *w;
    inner.depth++;
    expose_indexed_column(&inner, e);
    return put(w, "(") && write_compound(&inner, e) && put(w, ")");
}

bool fdw_deparse_expr(const struct foreign_query *query, struct expr *e, struct foreign_text *out)
{
    /* The server could not group or join by such a string. */
    if (kind_of(e->type) == STRING && mixes_collations(e))
        return false;

    /* No row may reach a level with inputs, so its parameters must not fail either. */
    struct writer w = {query, out, &out->sql, .is_guarded = !query->rel};
    w.has_declared_types = !query->rel || has_computation(query, e);
    return write_expr(&w, e);
}

void fdw_deparse_value(const struct foreign_query *query, struct expr *e, struct foreign_text *out)
{
    write_value(&(struct writer){query, out, &out->sql}, e);
}

/* ---- assignments ---- */

static bool is_column(const struct expr *e, uint32_t index)
{
    return e->op == EXPR_COLUMN && e->index == index;
}

static bool is_case_result(const struct expr *e, uint32_t i)
{
    return i % 2 || i + 1 == e->n_args;
}

struct edit_search {
    uint32_t index;
    bool is_found;
};

static bool find_edit(const struct expr *e, void *arg, bool *stop)
{
    struct edit_search *search = arg;
    for (uint32_t i = 0; e->op == EXPR_FUNC && e->oper && e->type == TYPE_TEXT && i < e->n_args;
         i++) {
        const struct expr *operand = e->args[i];
        search->is_found |=
            is_column(operand->op == EXPR_RELABEL ? operand->args[0] : operand, search->index);
    }
    *stop = search->is_found;
    return true;
}

/* Returns whether `e` appends to the column, which is then hardly an enum. */
static bool edits_column(const struct expr *e, uint32_t index)
{
    struct edit_search search = {index};
    expr_walk(e, find_edit, &search);
    return search.is_found;
}

/* Writes a result of CASE without a type. Only a value and the assigned column can do without. */
static bool write_untyped(struct writer *w, struct expr *e, uint32_t index)
{
    if (is_column(e, index))
        return write_column(w, e);
    if (e->op == EXPR_CONST)
        return write_literal(w, e);
    return w->query->is_value(w->query->ctx, e) && !may_fail_early(e) && write_param(w, e);
}

/* The first branch gives the results the type of the remote column, without reading that. */
static bool write_assigned_case(struct writer *w, const struct expr *e, uint32_t index)
{
    const struct rel *rel = w->query->rel;
    put(w, "CASE WHEN false THEN (NULL::");
    fdw_deparse_table(w->sql, w->query->view, rel->object);
    put(w, ").");
    fdw_deparse_column(w->sql, cat_column_at(rel->object->relation, rel->columns[index].attnum));

    for (uint32_t i = 0; i < e->n_args; i++) {
        put(w, case_keyword(e, i));
        if (!(is_case_result(e, i) ? write_untyped(w, e->args[i], index) : write_branch(w, e, i)))
            return false;
    }
    return put(w, " END");
}

/* Writes a cast that gets the type of the remote column when the statement is sent. No index serves
 * an assigned value, so the columns in it can have exactly the text of a scan. */
static bool write_computed_text(struct writer *w, struct expr *e)
{
    w->scans_text = true;
    return put(w, FDW_CAST_START) && write_operand(w, e) && put(w, FDW_CAST_END);
}

/* Writes the new value of column `index`. A parameter takes the type of the remote column. That may
 * be an enum, which accepts a computed text only with a cast. */
static bool write_assigned(struct writer *w, struct expr *e, uint32_t index)
{
    if (w->query->is_value(w->query->ctx, e))
        return write_param(w, e);
    if (!has_computation(w->query, e))
        return write_expr(w, e);
    if (e->type != TYPE_TEXT && e->type != TYPE_VARCHAR) {
        w->has_declared_types = true;
        return write_expr(w, e);
    }

    if (e->op == EXPR_CASE && !e->sub) {
        for (uint32_t i = 0; i < e->n_args; i++)
            if (is_case_result(e, i) && edits_column(e->args[i], index))
                return write_expr(w, e);

        size_t sql_len = w->sql->len;
        uint32_t param_count = w->out->param_count;
        if (write_assigned_case(w, e, index))
            return true;
        w->sql->len = sql_len;
        w->out->param_count = param_count;
        return write_computed_text(w, e);
    }
    return edits_column(e, index) ? write_operand(w, e) : write_computed_text(w, e);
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
        if (!write_assigned(&(struct writer){query, out, &out->sql}, set[i], i))
            return false;
    }
    for (uint32_t i = 0; i < query->term_count; i++) {
        buf_put_text(&out->sql, i ? " AND " : " WHERE ");
        if (!fdw_deparse_expr(query, query->terms[i], out))
            return false;
    }
    return true;
}
