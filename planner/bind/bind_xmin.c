/* bind_xmin.c: recognizes the uses of xmin as a transaction ID, and rewrites or refuses them. */
#include "planner/bind/bind_xmin.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "planner/bind/binder.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/routine.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"
#include "types/func/row_version.h"

/* The number of casts and subqueries through which a value is followed to its source. */
enum { STEPS_MAX = 32 };

/* ---- where a value comes from ---- */

static bool is_call_with(const struct expr *e, uint32_t traits)
{
    return (e->op == EXPR_FUNC || e->op == EXPR_AGG) && func_has_trait(e->func, traits);
}

static struct expr *make_low_half(struct binder *b, struct expr *id)
{
    struct expr *args[] = {id, expr_const_int(b->arena, TYPE_INT8, UINT32_MAX)};
    struct expr *xid = expr_new(b->arena, EXPR_RELABEL, TYPE_XID, -1, 1);
    xid->args[0] = expr_call(b->arena, FN_INT8AND, TYPE_INT8, args, 2);
    return xid;
}

/* The call keeps the hidden column from counting as a plain one, which a view could write. */
struct expr *bind_xmin_of_writer(struct binder *b, struct expr *writer)
{
    return make_low_half(b, writer);
}

/* No cast of SQL turns a bigint into an xid. */
bool bind_xmin_is_stamp(const struct expr *e)
{
    return e->op == EXPR_RELABEL && e->type == TYPE_XID && e->args[0]->op == EXPR_FUNC &&
           e->args[0]->func == FN_INT8AND && e->args[0]->args[0]->op == EXPR_COLUMN;
}

/* Returns whether `e` only converts its first argument, or takes the lowest 32 bits of it. */
static bool is_cast(const struct expr *e)
{
    if (bind_xmin_is_stamp(e))
        return false;
    bool is_modulo = e->op == EXPR_FUNC && e->func == FN_INT8MOD;
    if (is_modulo || (e->op == EXPR_FUNC && e->func == FN_INT8AND))
        return e->args[1]->op == EXPR_CONST &&
               e->args[1]->value.u.i64 == (int64_t)UINT32_MAX + is_modulo;
    if (e->op == EXPR_FUNC)
        return e->n_args == 1 &&
               (e->form == EXPR_FORM_EXPLICIT_CAST || e->form == EXPR_FORM_IMPLICIT_CAST);
    return e->op == EXPR_RELABEL || e->op == EXPR_CAST_IO || e->op == EXPR_COERCE_LENGTH;
}

/* Returns the expression of another query for which `e` stands, or NULL. */
static const struct expr *find_definition(const struct binder *b, const struct expr *e)
{
    if (e->op == EXPR_OUTER)
        return e->extra;
    if (e->op == EXPR_SUBQUERY) {
        const struct sub_link *link = e->extra;
        return link->kind == PLAN_SUB_SCALAR ? link->query->targets[0].expr : NULL;
    }

    const struct rel *rel = e->op == EXPR_COLUMN ? bind_rel(b, e->rel) : NULL;
    if (!rel)
        return NULL;
    if (rel->kind == REL_FUNCTION)
        return !rel->func && e->index < rel->n_args ? rel->args[e->index] : NULL;

    const struct query *q = rel->kind == REL_CTE ? rel->cte->query : rel->query;
    if (q && q->set)
        q = q->arms[0];
    if (!q || e->index >= (q->in_with ? q->n_returning : q->n_targets))
        return NULL;
    return (q->in_with ? q->returning : q->targets)[e->index].expr;
}

/* Returns whether `e` is a field xmin of a routine's record, such as OLD.xmin. */
static bool is_field(const struct binder *b, const struct expr *e)
{
    bool is_candidate = e->op == EXPR_PARAM && e->type == TYPE_XID;
    const struct planner_variable *v =
        is_candidate ? variable_of_param(b->opt->variables, e->index) : NULL;
    if (!v || ast_count(v->names) != 2 || strcmp(ast_string_at(v->names, 1), "xmin") != 0)
        return false;

    const char *record = ast_string_at(v->names, 0);
    return strcmp(record, "old") == 0 || strcmp(record, "new") == 0;
}

struct source {
    const struct expr *xmin; /* The stamp, the digest or the field, or else NULL. */
    struct rel *table;       /* The table of a digest. */
    bool is_indirect;        /* The value is the output of a subquery. */
    bool is_real;            /* The value is a stamp. */
};

static struct source find_source(const struct binder *b, const struct expr *e)
{
    bool is_indirect = false;
    for (uint32_t step = 0; e && step < STEPS_MAX; step++) {
        if (e->op == EXPR_FUNC && e->func == FN_CAIRN_ROW_VERSION && e->extra)
            return (struct source){e, e->extra, is_indirect};
        if (bind_xmin_is_stamp(e))
            return (struct source){e, NULL, is_indirect, true};
        if (is_field(b, e)) /* The binder does not know the trigger's table. */
            return (struct source){
                e, NULL, is_indirect,
                !catalog_next_by_trait(b->view->catalog, TRAIT_NO_STAMPS, &(uint64_t){0})};

        is_indirect |= e->op == EXPR_COLUMN || e->op == EXPR_SUBQUERY;
        e = is_cast(e) ? e->args[0] : find_definition(b, e);
    }
    return (struct source){0};
}

static bool is_catalog_row(struct source source)
{
    return source.table && source.table->object->relation->system;
}

/* Returns whether the value stands for the ID of a transaction that is not known. */
static bool is_user_row(struct source source)
{
    return source.xmin && !source.is_real && !is_catalog_row(source);
}

struct id_search {
    const struct binder *b;
    uint32_t step_count;
    bool is_certain;  /* The value is computed from the transaction's ID. */
    bool is_possible; /* The value comes from a place where applications keep that ID. */
};

static bool visit_value(const struct expr *e, void *arg, bool *stop)
{
    struct id_search *search = arg;
    const struct binder *b = search->b;
    bool is_setting = e->op == EXPR_FUNC && (e->func == FN_CURRENT_SETTING_TEXT ||
                                             e->func == FN_CURRENT_SETTING_TEXT_BOOL);
    bool is_stored_value = e->op == EXPR_SUBQUERY || is_setting;
    search->is_certain |= is_call_with(e, TRAIT_OWN_XID);
    search->is_possible |=
        search->is_certain || (e->op == EXPR_FUNC && routine_is_caller(e->func)) ||
        (e->op == EXPR_PARAM && b->opt->variables) || (is_stored_value && !b->view_depth);

    const struct expr *definition = find_definition(b, e);
    if (definition && search->step_count++ < STEPS_MAX)
        expr_walk(definition, visit_value, search);
    *stop = search->is_certain;
    return e->op != EXPR_FUNC || e->func != FN_CAIRN_ROW_VERSION;
}

static struct id_search search_id(const struct binder *b, const struct expr *e)
{
    struct id_search search = {b};
    expr_walk(e, visit_value, &search);
    return search;
}

/* ---- whether a row is the transaction's own ---- */

static struct scope *find_owner(struct scope *s, const struct rel *table)
{
    for (; s; s = s->parent)
        for (uint32_t i = 0; i < s->n_rels; i++)
            if (s->rels[i].rel == table)
                return s;
    return NULL;
}

/* Returns the transaction's ID as a bigint. It is null if the transaction has none. */
static struct expr *make_full_id(struct binder *b)
{
    struct expr *call = expr_new(b->arena, EXPR_FUNC, TYPE_INT8, -1, 0);
    call->func = FN_TXID_CURRENT_IF_ASSIGNED;
    return call;
}

static struct expr *make_short_id(struct binder *b)
{
    return make_low_half(b, make_full_id(b));
}

static bool is_same_rel(const struct rel *a, const struct rel *b)
{
    return a && a->number == b->number;
}

/* Returns a condition that is true if the transaction has written the row, and null if there is no
 * row. Returns NULL where the row's key is not available. */
static struct expr *make_own_test(struct binder *b, struct scope *s, struct source source)
{
    struct rel *table = source.table;
    if (!table)
        return expr_oper(b->arena, oper_exact("=", TYPE_XID, TYPE_XID),
                         expr_clone(b->arena, source.xmin), make_short_id(b));

    struct scope *owner = source.is_indirect ? NULL : find_owner(s, table);
    struct expr *key = owner ? rel_attnum_expr(b, table, REL_KEY) : NULL;
    if (!key || table->object->relation->is_foreign || is_same_rel(b->xmin.conflicting, table))
        return NULL;

    const struct query *q = owner->query;
    bool is_target = q->command != PLAN_SELECT && q->target_rel == table->number;
    bool is_returned = is_target && owner->clause == CLAUSE_RETURNING;
    bool writes_row = q->command == PLAN_INSERT || (q->command == PLAN_UPDATE && !q->merge);
    if (is_same_rel(b->xmin.written, table) || (is_returned && writes_row))
        return expr_const_bool(b->arena, true);
    bool has_key = !is_returned || (q->command == PLAN_DELETE && !q->merge);
    if (!has_key || (is_target && q->command == PLAN_INSERT))
        return NULL;

    /* Above a grouping, only the whole test can be available to a subquery. */
    bool may_be_grouped = owner->clause == CLAUSE_SELECT || owner->clause == CLAUSE_HAVING ||
                          owner->clause == CLAUSE_ORDER;
    struct scope *level = may_be_grouped ? owner : s;
    struct expr *oid = rel_attnum_expr(b, table, REL_TABLEOID);
    struct expr *args[] = {oid ? scope_outer(b, level, owner, oid)
                               : expr_const_int(b->arena, TYPE_OID, table->object->oid),
                           scope_outer(b, level, owner, key)};
    return scope_outer(b, s, level, expr_call(b->arena, FN_IS_OWN_ROW, TYPE_BOOL, args, 2));
}

bool bind_xmin_determines(const struct binder *b, const struct expr *key, const struct expr *e)
{
    if (e->op != EXPR_FUNC || e->func != FN_IS_OWN_ROW || e->args[1]->op != EXPR_COLUMN)
        return false;

    const struct expr *xmin = key->op == EXPR_FUNC && key->func == FN_AGE_XID ? key->args[0] : key;
    return is_same_rel(find_source(b, xmin).table, bind_rel(b, e->args[1]->rel));
}

/* ---- the rewrites ---- */

static struct expr *make_case(struct binder *b, struct expr *condition, struct expr *then,
                              struct expr *otherwise)
{
    struct expr *e = expr_new(b->arena, EXPR_CASE, then->type, -1, 3);
    e->args[0] = condition;
    e->args[1] = then;
    e->args[2] = otherwise;
    return e;
}

/* The left side of an IN reaches its subquery as a parameter, together with its casts. */
static const struct expr *skip_outer(const struct expr *e)
{
    while (e->op == EXPR_OUTER && e->extra)
        e = e->extra;
    return e;
}

/* Returns a copy of `comparison` with `id` below the casts of its argument `side`. */
static struct expr *substitute(struct binder *b, const struct expr *comparison, int side,
                               struct expr *id)
{
    struct expr *copy = expr_clone(b->arena, comparison), **at = &copy->args[side];
    for (; is_cast(skip_outer(*at)); at = &(*at)->args[0])
        *at = expr_clone(b->arena, skip_outer(*at));
    *at = id;
    return copy;
}

/* Returns whether the casts of xmin in `e` would also convert an ID of 64 bits. */
static bool takes_full_id(const struct expr *e)
{
    const struct expr *first = NULL;
    for (e = skip_outer(e); is_cast(e); e = skip_outer(e->args[0])) {
        if (e->type == TYPE_INT4 || e->type == TYPE_OID || e->type == TYPE_XID)
            return false;
        first = e;
    }
    return first && first->op == EXPR_CAST_IO;
}

static struct expr *make_is_true(struct binder *b, struct expr *condition)
{
    struct expr *test = expr_new(b->arena, EXPR_BOOL_TEST, TYPE_BOOL, -1, 1);
    test->sub = EXPR_IS_TRUE;
    test->args[0] = condition;
    return test;
}

/* Rewrites an equality or its negation. The full ID matches too, because applications omit the
 * modulo as long as PostgreSQL's IDs fit into 32 bits. */
static struct expr *rewrite_equality(struct binder *b, const struct expr *written, int side,
                                     bool is_negated, struct expr *is_own)
{
    struct expr *let = expr_new(b->arena, EXPR_LET, TYPE_BOOL, -1, 2);
    struct expr *value = let->args[0] = written->args[!side];
    struct expr *comparison = expr_clone(b->arena, written);
    comparison->args[!side] = expr_new(b->arena, EXPR_BOUND, value->type, value->typmod, 0);
    comparison->args[!side]->index = let->index = EXPR_LET_CASE;

    struct expr *matches[] = {make_short_id(b), make_full_id(b)};
    uint32_t count = takes_full_id(written->args[side]) ? 2 : 1;
    for (uint32_t i = 0; i < count; i++) {
        matches[i] = substitute(b, comparison, side, matches[i]);
        if (written->op == EXPR_DISTINCT)
            matches[i] = expr_call(b->arena, written->func, TYPE_BOOL, matches[i]->args, 2);
        else if (is_negated)
            matches[i] = expr_not(b->arena, matches[i]);
    }

    if (written->op == EXPR_DISTINCT)
        is_own = make_is_true(b, is_own);
    let->args[1] = make_case(b, expr_or(b->arena, matches, count),
                             is_negated ? expr_not(b->arena, is_own) : is_own, comparison);
    return let;
}

/* Returns the test for an own row if a stamp is compared with a value that can be a full ID, or
 * else NULL. An upgraded cluster has IDs of over 32 bits from the start. */
static struct expr *compare_with_short_id(struct binder *b, const struct expr *written, int side)
{
    const struct expr *xmin = written->args[side];
    const struct oper_info *equals = oper_exact("=", xmin->type, xmin->type);
    if (!equals || !takes_full_id(xmin))
        return NULL;
    return expr_oper(b->arena, equals, expr_clone(b->arena, xmin),
                     substitute(b, written, side, make_short_id(b))->args[side]);
}

static bool is_zero(const struct expr *e)
{
    while (is_cast(e))
        e = e->args[0];
    return e->op == EXPR_CONST && e->type == TYPE_INT4 && !e->value.null && !e->value.u.i32;
}

/* Returns whether `e` is an age from which monitors warn of a wraparound. No row is that old. */
static bool is_wraparound_age(const struct expr *e)
{
    enum { AGE_MIN = 1000000 };
    while (is_cast(e))
        e = e->args[0];
    if (e->op != EXPR_CONST || e->value.null)
        return false;
    return (e->type == TYPE_INT4 && e->value.u.i32 >= AGE_MIN) ||
           (e->type == TYPE_INT8 && e->value.u.i64 >= AGE_MIN);
}

static bool is_age(const struct binder *b, const struct expr *e)
{
    return e->op == EXPR_FUNC && e->func == FN_AGE_XID && is_user_row(find_source(b, e->args[0]));
}

/* Replaces *age, which was counted as refused before its use was known, by 0 or 1. */
static void rewrite_age(struct binder *b, struct scope *s, struct expr **age)
{
    struct expr *is_own = make_own_test(b, s, find_source(b, (*age)->args[0]));
    if (!is_own)
        return;

    struct expr *is_older = expr_not(b->arena, is_own);
    *age = expr_call(b->arena, FN_INT4_BOOL, TYPE_INT4, &is_older, 1);
    (*age)->extra = is_own; /* This marks the call for bind_xmin_note_sort. */
    b->xmin.refused_count--;
}

static void refuse_order(struct binder *b, const struct expr *e)
{
    b->xmin.refused_count += is_user_row(find_source(b, e));
}

/* Returns the replacement of a binary operator, as far as its argument `side` needs one. */
static struct expr *rewrite_operator(struct binder *b, struct scope *s, struct expr *e, int side)
{
    const char *name = e->op == EXPR_DISTINCT ? "=" : oper_info(e->oper)->name;
    bool is_unequal = strcmp(name, "<>") == 0;
    bool is_equality = is_unequal || strcmp(name, "=") == 0;
    if (!is_equality && oper_strategy(e->oper) == STRATEGY_NONE && strcmp(name, "-") != 0)
        return e;

    if (e->type == TYPE_BOOL && is_zero(e->args[!side])) {
        if (is_age(b, e->args[side]))
            rewrite_age(b, s, &e->args[side]);
        return e;
    }
    if (e->type == TYPE_BOOL && is_wraparound_age(e->args[!side]) && is_age(b, e->args[side])) {
        rewrite_age(b, s, &e->args[side]);
        return e;
    }
    if (!is_equality) {
        refuse_order(b, e->args[side]);
        return e;
    }

    struct source source = find_source(b, e->args[side]);
    if (!source.xmin || find_source(b, e->args[!side]).table)
        return e;
    struct id_search id = search_id(b, e->args[!side]);
    struct expr *is_own = NULL;
    if (id.is_possible && source.is_real)
        is_own = compare_with_short_id(b, e, side);
    else if (id.is_possible && !source.is_indirect)
        is_own = make_own_test(b, s, source);
    if (is_own)
        return rewrite_equality(b, e, side, is_unequal || (e->op == EXPR_DISTINCT && !e->sub),
                                is_own);

    b->xmin.refused_count += id.is_certain && !source.is_real;
    return e;
}

/* Returns whether the call needs the order or the outcome of the transaction in its first
 * argument. */
static bool needs_real_id(const struct expr *e)
{
    return e->n_args && is_call_with(e, TRAIT_NEEDS_REAL_XID | TRAIT_MIN | TRAIT_MAX);
}

static void rewrite_comparison(struct binder *b, struct scope *s, struct expr **e)
{
    struct expr *written = *e;
    bool is_operator = written->op == EXPR_FUNC && written->n_args == 2 && oper_info(written->oper);
    if (is_operator || written->op == EXPR_DISTINCT)
        for (int side = 0; side < 2 && *e == written; side++)
            *e = rewrite_operator(b, s, written, side);
}

/* The two comparisons of a BETWEEN share one age, whose refusal neither may take back. */
static bool compares_age(const struct binder *b, const struct expr *e)
{
    return e->n_args == 2 && (is_age(b, e->args[0]) || is_age(b, e->args[1]));
}

static bool is_extreme_age(const struct binder *b, const struct expr *e)
{
    bool is_extreme = is_call_with(e, TRAIT_MIN | TRAIT_MAX);
    return is_extreme && e->n_args == 1 && is_age(b, e->args[0]);
}

void bind_xmin_rewrite(struct binder *b, struct scope *s, struct expr **e)
{
    struct expr *written = *e;
    b->xmin.is_used |= is_field(b, written);
    /* A definition that is stored or printed stays as it was written. */
    if (!b->xmin.is_used || b->records_refs || b->trace)
        return;

    if (written->op == EXPR_AND || written->op == EXPR_OR) { /* BETWEEN and rows are bound so. */
        for (uint32_t i = 0; i < written->n_args && !compute_over(1); i++)
            if (!compares_age(b, written->args[i]))
                rewrite_comparison(b, s, &written->args[i]);
    } else if (written->op == EXPR_IN || written->op == EXPR_ANY_ARRAY) {
        struct source source = find_source(b, written->args[0]);
        if (source.xmin && !source.is_real && search_id(b, written).is_certain)
            b->xmin.refused_count++;
    } else if (written->op == EXPR_FUNC && written->func == FN_AGE_XID &&
               is_catalog_row(find_source(b, written->args[0]))) {
        /* Schema browsers read the rows of the catalogs again if their age is 0. */
        *e = make_case(b, expr_null_test(b->arena, written->args[0], true),
                       expr_const_int(b->arena, TYPE_INT4, 0),
                       expr_const_null(b->arena, TYPE_INT4, -1));
    } else if (is_extreme_age(b, written)) {
        rewrite_age(b, s, &written->args[0]);
    } else if (needs_real_id(written)) {
        refuse_order(b, written->args[0]);
    } else {
        rewrite_comparison(b, s, e);
    }
}

void bind_xmin_note_sort(struct binder *b, const struct expr *e, bool is_descending)
{
    if (!b->xmin.is_used)
        return;

    /* The ascending order of the text only makes a result repeatable, in PostgreSQL too. */
    bool is_text = e->type == TYPE_TEXT || e->type == TYPE_VARCHAR;
    if (e->op == EXPR_FUNC && e->func == FN_INT4_BOOL && e->extra)
        b->xmin.refused_count++;
    else if (!is_text || is_descending)
        refuse_order(b, e);
}

void bind_xmin_output(struct binder *b, struct scope *s, uint32_t earlier_count,
                      struct expr **column)
{
    if (b->xmin.refused_count == earlier_count || b->records_refs || b->trace)
        return;

    bool is_result = !b->view_depth && !s->parent;
    if (is_result && is_age(b, *column))
        rewrite_age(b, s, column);
    if (!b->view_depth || expr_traits(*column) & EXPR_HAS_SRF)
        return;

    struct datum no_key = datum_bytes("", 0);
    struct expr *args[] = {expr_const_int(b->arena, TYPE_OID, 0),
                           expr_const(b->arena, TYPE_BYTEA, -1, &no_key)};
    struct expr *failure = expr_call(b->arena, FN_IS_OWN_ROW, TYPE_BOOL, args, 2);
    *column = make_case(b, failure, *column, expr_const_null(b->arena, (*column)->type, -1));
    b->xmin.refused_count = earlier_count;
}

int bind_xmin_check(const struct binder *b, struct err *err)
{
    if (!b->xmin.refused_count)
        return 0;

    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "this use of xmin as a transaction ID is not supported");
    err_detail(err, "Cairn does not store which transaction has written a committed row.");
    return err_hint(err,
                    "To find the rows of the current transaction, test age(xmin) = 0 where the "
                    "table is scanned. To find recent changes, use logical replication.");
}
