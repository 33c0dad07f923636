/* collate_call.c: rewrites the calls and comparisons whose result depends on a collation.
 *
 * The table of functions says how each function depends on it (types/func/func_trait.h).
 */
#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/collate_int.h"
#include "planner/bind/stored_context.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"
#include "types/type/array.h"
#include "types/type/collator_nested.h"

/* ---- functions that depend on a collation ---- */

static const char *const comparison_names[] = {"=", "<>", "<", "<=", ">", ">="};
enum { COMPARISON_COUNT = sizeof comparison_names / sizeof *comparison_names };

static bool is_operator(const struct expr *e, const char *name)
{
    return e->oper && strcmp(oper_info(e->oper)->name, name) == 0;
}

static bool is_equality_operator(const struct expr *e)
{
    return is_operator(e, "=") || is_operator(e, "<>");
}

static bool is_greatest_or_least(const struct expr *e)
{
    return e->op == EXPR_GREATEST || e->op == EXPR_LEAST;
}

static bool is_equality_syntax(const struct expr *e)
{
    return e->op == EXPR_NULLIF || e->op == EXPR_DISTINCT || e->op == EXPR_IN;
}

static enum collation_use use_of(const struct func_info *f, const struct expr *e)
{
    for (size_t i = 0; f && i < COMPARISON_COUNT; i++)
        if (is_operator(e, comparison_names[i]))
            return USE_COMPARES;
    return f ? f->collation_use : USE_NONE;
}

static struct expr *change_case(struct binder *b, struct expr *text, uint32_t collation,
                                enum collator_case to)
{
    struct expr *e = collate_make_call(b, FN_CAIRN_COLLATED_CASE, TYPE_TEXT, text, collation, 3);
    e->args[2] = expr_const_int(b->arena, TYPE_INT4, (int32_t)to);
    return e;
}

static void take_operator(struct expr *e, const char *name)
{
    const struct oper_info *oper = oper_exact(name, TYPE_COLLATED, TYPE_COLLATED);
    e->func = oper->func;
    e->oper = e->oper ? oper->oid : 0;
}

static int apply_comparison(struct binder *b, struct expr *e, uint32_t collation, struct err *err)
{
    const char *name = oper_info(e->oper)->name;
    bool equates = is_equality_operator(e);
    if (!collate_matters(b, collation, equates) ||
        (equates && type_is_folded_text(e->args[0]->type)))
        return 0;
    take_operator(e, name);
    if (e->op != EXPR_ANY_ARRAY)
        return collate_wrap_args(b, e, collation, err);
    return collate_wrap_with_items(b, e, collation, err);
}

static int reject_nondeterministic(struct binder *b, const struct expr *e, const char *what,
                                   struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "nondeterministic collations are not supported for %s",
            what);
    return bind_expr_error(b, e, err);
}

/* Replaces a search by its counterpart for a nondeterministic collation, if it has one. */
static int search_collated(struct binder *b, struct expr *e, const struct func_info *search,
                           uint32_t collation, struct err *err)
{
    bool is_supported =
        e->op == EXPR_FUNC && search->collation_use == USE_SEARCHES && search->counterpart;
    if (!is_supported)
        return reject_nondeterministic(b, e, "patterns and substring searches", err);

    const struct func_info *f = func_info(search->counterpart);
    struct expr *call = collate_make_call(b, f->oid, f->result, e->args[0], collation, f->n_args);
    for (uint32_t i = 2; i < f->n_args; i++)
        call->args[i] = i <= e->n_args ? e->args[i - 1] : expr_const_null(b->arena, TYPE_TEXT, -1);
    collate_set_state(call, (struct collate_state){e->collation, e->derivation});
    *e = *call;
    return 0;
}

static int apply_to_call(struct binder *b, struct expr *e, const struct func_info *f,
                         enum collation_use use, uint32_t collation, struct err *err)
{
    bool loose = collation_is_nondeterministic(b->view, collation);
    struct expr was = *e;
    if (use == USE_COMPARES)
        return apply_comparison(b, e, collation, err);
    if (use == USE_PICKS) {
        e->func = f->counterpart;
        return collate_pick(b, e, collation, err);
    }
    if (loose && (use == USE_SEARCHES || use == USE_FOLDS))
        return search_collated(b, e, f, collation, err);
    if (use == USE_FOLDS && e->op == EXPR_FUNC) {
        for (uint32_t i = 0; i < e->n_args; i++)
            e->args[i] = change_case(b, e->args[i], collation, COLLATOR_LOWER);
        e->func = f->counterpart;
        e->oper = 0;
    } else if (use == USE_CASE) {
        *e = *change_case(b, e->args[0], collation, f->case_mapping);
        collate_set_state(e, (struct collate_state){was.collation, was.derivation});
    }
    return 0;
}

/* Replaces the arguments of satisfies_hash_partition or of a row by their sort keys, so that
 * strings that are equal under a nondeterministic collation hash and compare alike. */
static int hash_keys(struct binder *b, struct expr *e, struct err *err)
{
    for (struct expr **arg = e->args; arg < e->args + e->n_args; arg++) {
        uint32_t collation = (*arg)->collation;
        if (!collation_is_nondeterministic(b->view, collation))
            continue;
        if (!collator_takes((*arg)->type))
            return reject_nondeterministic(b, e, "hashing arrays", err);
        *arg = collate_make_call(b, FN_CAIRN_COLLATED_KEY, TYPE_BYTEA, *arg, collation, 2);
    }
    return 0;
}

static int apply_to_aggregate(struct binder *b, struct expr *e, struct err *err)
{
    for (uint32_t i = 0; i < e->agg->n_order; i++)
        if (collate_key(b, &e->agg->order[i].expr, false, err))
            return err->code;
    for (uint32_t i = 0; e->agg->distinct && i < e->n_args; i++) {
        bool counts = func_has_trait(e->func, TRAIT_COUNT);
        /* dense_rank WITHIN GROUP counts distinct rows too. */
        if (e->args[i]->op == EXPR_ROW && e->args[i]->type == TYPE_RECORD && counts &&
            hash_keys(b, e->args[i], err))
            return err->code;
        uint32_t equality = collate_equality_of(b, e->args[i]);
        if (!equality || func_has_trait(e->func, TRAIT_MIN | TRAIT_MAX) ||
            (equality == COLLATION_FIELDS && !counts))
            continue;
        if (!counts)
            return reject_nondeterministic(b, e, "DISTINCT in aggregates other than count", err);
        if (collate_key(b, &e->args[i], true, err))
            return err->code;
    }
    return 0;
}

static int apply_to_rows(struct binder *b, struct expr *e, struct err *err)
{
    for (uint32_t i = 0, half = e->n_args / 2; i < half; i++) {
        struct collate_state pair = {0};
        if (collate_merge(b, &pair, e->args[i], err) ||
            collate_merge(b, &pair, e->args[half + i], err))
            return err->code;
        if (pair.derivation > COLLATE_NONE && !pair.oid)
            return collate_report_undecided(b, e, err);
        struct expr *both[] = {e->args[i], e->args[half + i]};
        pair.oid =
            collate_order_of_operands(b, both, 2, pair.derivation > COLLATE_NONE ? pair.oid : 0);
        if (!collation_is_icu(pair.oid))
            continue;
        if (collate_wrap_args(b, &(struct expr){.args = both, .n_args = 2}, pair.oid, err))
            return err->code;
        e->args[i] = both[0];
        e->args[half + i] = both[1];
    }
    return 0;
}

/* Fails unless `e` can be evaluated although the collations of its arguments conflict. That holds
 * for equality, which is the same under all deterministic collations. Foreign keys rely on this. */
static int check_conflict(struct binder *b, const struct expr *e, struct err *err)
{
    bool needs_collation = !is_equality_syntax(e) && !is_equality_operator(e);
    for (uint32_t i = 0; i < e->n_args; i++)
        needs_collation |=
            !e->args[i]->collation || collation_is_nondeterministic(b->view, e->args[i]->collation);
    return needs_collation ? collate_report_undecided(b, e, err) : 0;
}

/* ---- the locale of the database ---- */

struct expr *collate_compare(struct binder *b, const char *name, struct expr *left,
                             struct expr *right)
{
    struct err refused;
    struct expr *e =
        expr_oper(b->arena, oper_exact(name, TYPE_COLLATED, TYPE_COLLATED), left, right);
    return type_compares_alike(left->type, right->type) &&
                   !collate_wrap_args(b, e, COLLATION_DATABASE, &refused)
               ? e
               : NULL;
}

/* Returns `value` converted through its text form. */
static struct expr *convert(struct binder *b, struct expr *value, uint32_t type)
{
    struct expr *e = expr_new(b->arena, EXPR_CAST_IO, type, -1, 1);
    e->args[0] = value;
    e->derivation = COLLATE_NONE;
    return e;
}

static int apply_letters(struct binder *b, struct expr *e, const struct func_info *f,
                         enum collation_use use, uint32_t collation, struct err *err)
{
    if (!collate_of_type(e->args[0]->type) ||
        !(collation_is_icu(collation) || collate_letter_rules(b, collation)))
        return 0;
    if (use == USE_CASE)
        return apply_to_call(b, e, f, use, collation, err);
    const struct oper_info *like =
        oper_exact(f->counterpart == FN_TEXTNLIKE ? "!~~" : "~~", TYPE_TEXT, TYPE_TEXT);
    bool has_array = e->op == EXPR_ANY_ARRAY;
    struct expr *pattern = has_array ? convert(b, e->args[1], TYPE_TEXT) : e->args[1];
    pattern = change_case(b, pattern, collation, COLLATOR_LOWER);
    e->args[0] = change_case(b, e->args[0], collation, COLLATOR_LOWER);
    e->args[1] = has_array ? convert(b, pattern, TYPE_TEXT_ARRAY) : pattern;
    e->func = like->func;
    e->oper = like->oid;
    return 0;
}

/* Rewrites a direct call of a function that compares its two arguments, such as text_lt. */
static int apply_to_support_call(struct binder *b, struct expr *e, const struct func_info *f,
                                 uint32_t collation, struct err *err)
{
    if (f->collation_use == USE_ORDERS) {
        e->func = f->counterpart;
        return collate_wrap_args(b, e, collation, err);
    }
    if (f->collation_use == USE_CHOOSES) {
        e->func = f->counterpart;
        return collate_pick(b, e, collation, err);
    }
    return f->collation_use == USE_BUCKETS ? collate_wrap_with_items(b, e, collation, err) : 0;
}

/* Rewrites a node whose arguments have no ICU collation of their own. `f` is the function that it
 * calls, or NULL. `collation` is 0 if the arguments have the collations of their types. */
static int apply_locale(struct binder *b, struct expr *e, const struct func_info *f,
                        uint32_t collation, struct err *err)
{
    bool picks = is_greatest_or_least(e);
    if (!(f || picks) || !e->n_args || (e->oper && oper_strategy(e->oper) == STRATEGY_EQ) ||
        !(collator_takes(e->args[0]->type) || collator_nested_takes(e->args[0]->type)))
        return 0;
    enum collation_use use = use_of(f, e);
    if (use == USE_CASE || use == USE_FOLDS)
        return apply_letters(b, e, f, use, collation ? collation : COLLATION_DEFAULT, err);
    uint32_t order = collate_order_of_operands(b, e->args, e->n_args, collation);
    if (!collate_orders_rows(order) || is_operator(e, "<>"))
        return 0;
    if (!f)
        return collate_pick(b, e, order, err);
    if (use == USE_COMPARES || use == USE_PICKS)
        return apply_to_call(b, e, f, use, order, err);
    return e->op == EXPR_FUNC && !e->oper && e->n_args == 2
               ? apply_to_support_call(b, e, f, order, err)
               : 0;
}

/* ---- rewriting one node ---- */

/* Makes `e` return the strings of the TYPE_COLLATED elements that `call` returns. */
static void take_originals(struct binder *b, struct expr *e, struct expr *call)
{
    call->type = TYPE_COLLATED_ARRAY;
    collate_set_state(call, (struct collate_state){0});
    e->func = FN_CAIRN_COLLATED_ORIGINALS;
    e->n_args = 1;
    e->args = arena_memdup(b->arena, &call, sizeof(struct expr *));
}

/* Converts the arrays and elements that `e` searches, so that it finds the elements that are equal
 * under a nondeterministic collation. */
static int search_items(struct binder *b, struct expr *e, const struct func_info *f,
                        uint32_t collation, struct err *err)
{
    struct expr *call = expr_clone(b->arena, e);
    for (struct expr **arg = call->args; arg < call->args + call->n_args; arg++) {
        if (array_element_type((*arg)->type))
            *arg = collate_make_call(b, FN_CAIRN_COLLATED_ITEMS, TYPE_COLLATED_ARRAY, *arg,
                                     collation, 2);
        else if ((*arg)->type != TYPE_INT4 && collate_wrap(b, arg, collation, err))
            return err->code;
    }
    call->args[0]->index = collation;
    collate_row_describe(b, call->args, 2, collation);
    if (f->collation_use == USE_EDITS_ITEMS)
        take_originals(b, e, call);
    else
        *e = *call;
    return 0;
}

/* Makes array_sort order TYPE_COLLATED values, and converts its result back. */
static int sort_collated(struct binder *b, struct expr *e, struct collate_state in, struct err *err)
{
    if (in.derivation > COLLATE_NONE && !in.oid)
        return collate_report_undecided(b, e, err);
    uint32_t collation =
        collate_order_of_operands(b, e->args, 1, in.derivation > COLLATE_NONE ? in.oid : 0);
    if (!collation_is_icu(collation))
        return 0;
    struct expr *sorted = expr_clone(b->arena, e);
    sorted->args[0] = collate_make_call(b, FN_CAIRN_COLLATED_ITEMS, TYPE_COLLATED_ARRAY, e->args[0],
                                        collation, 2);
    take_originals(b, e, sorted);
    return 0;
}

static bool is_array_search(const struct expr *e, const struct func_info *f)
{
    return f && e->op == EXPR_FUNC &&
           (f->collation_use == USE_FINDS_ITEMS || f->collation_use == USE_EDITS_ITEMS);
}

/* Rewrites a node that takes rows with a nondeterministic collation in a field. */
static int apply_to_fields(struct binder *b, struct expr *e, const struct func_info *f,
                           struct err *err)
{
    if (is_array_search(e, f))
        return search_items(b, e, f, COLLATION_FIELDS, err);
    if (is_equality_syntax(e)) {
        take_operator(e, "=");
        return (e->op == EXPR_NULLIF ? collate_pick : collate_wrap_args)(b, e, COLLATION_FIELDS,
                                                                         err);
    }
    bool equates = f && is_equality_operator(e);
    return equates ? apply_comparison(b, e, COLLATION_FIELDS, err) : apply_locale(b, e, f, 0, err);
}

/* Returns whether apply_letters rewrites the ILIKE or ILIKE ANY in `e`. */
static bool folds_by_icu(const struct binder *b, const struct expr *e, uint32_t collation)
{
    return collation_is_icu(collation) && !collate_matters(b, collation, true) &&
           (b->has_locale || e->op == EXPR_ANY_ARRAY);
}

/* Returns whether `e` has the arguments of a call that apply_to_support_call rewrites. */
static bool may_compare_by_icu(const struct expr *e, uint32_t collation)
{
    if (!collation_is_icu(collation) || e->op != EXPR_FUNC || e->n_args != 2)
        return false;

    uint32_t type = e->args[0]->type;
    return collator_is_string(type) || collator_nested_is_string_array(type);
}

/* Rewrites GREATEST, LEAST, NULLIF, IS DISTINCT FROM or IN. `collation` is 0 if the collations of
 * the arguments conflict. */
static int apply_to_syntax(struct binder *b, struct expr *e, uint32_t collation, struct err *err)
{
    if (!collation)
        return check_conflict(b, e, err);

    bool equates = is_equality_syntax(e);
    bool has_own_equality = equates && type_is_folded_text(e->args[0]->type);
    if (!collate_matters(b, collation, equates) || has_own_equality)
        return 0;

    if (equates)
        take_operator(e, "=");
    bool returns_argument = !equates || e->op == EXPR_NULLIF;
    return returns_argument ? collate_pick(b, e, collation, err)
                            : collate_wrap_args(b, e, collation, err);
}

/* Returns whether the call `e` of `f` changes or ignores case by the rules of `collation`. */
static bool maps_letters(const struct binder *b, const struct expr *e, const struct func_info *f,
                         uint32_t collation)
{
    if (f->collation_use == USE_FOLDS)
        return folds_by_icu(b, e, collation) || collation_builtin_letters(b->view, collation);
    if (f->collation_use != USE_CASE)
        return false;
    return collation_builtin_letters(b->view, collation) ||
           (!collation_is_icu(collation) && f->case_mapping == COLLATOR_FOLD);
}

/* Rewrites a call of `f`. `collation` is 0 if the collations of the arguments conflict. */
static int apply_to_function(struct binder *b, struct expr *e, const struct func_info *f,
                             uint32_t collation, struct err *err)
{
    enum collation_use use = use_of(f, e);
    bool requires_collation = use == USE_COMPARES || use == USE_SEARCHES || use == USE_FOLDS ||
                              use == USE_CASE || use == USE_PICKS;
    if (!requires_collation)
        return may_compare_by_icu(e, collation) ? apply_to_support_call(b, e, f, collation, err)
                                                : 0;

    if (!collation)
        return check_conflict(b, e, err);
    if (maps_letters(b, e, f, collation))
        return apply_letters(b, e, f, use, collation, err);
    return collation_is_icu(collation) ? apply_to_call(b, e, f, use, collation, err) : 0;
}

/* Returns whether a nondeterministic collation applies to the search of an array in `e`. */
static bool reaches_items(struct binder *b, struct expr *e, uint32_t collation)
{
    if (collate_is_table_text(b) && collation_reach_of(b->view, collation) != REACH_ALL)
        return false;
    return collator_nested_is_string_array(e->args[0]->type);
}

/* Chooses the collation for a node that calls `f`, or that compares by syntax if `f` is NULL. */
static int apply_to_operands(struct binder *b, struct expr *e, const struct func_info *f,
                             struct collate_state in, struct err *err)
{
    if (collate_fields_decide_equality(b, e->args, e->n_args))
        return apply_to_fields(b, e, f, err);

    /* These calls only test equality, which only a nondeterministic collation changes. */
    if (f && collate_matters(b, in.oid, true)) {
        if (is_array_search(e, f) && reaches_items(b, e, in.oid))
            return search_items(b, e, f, in.oid, err);
        if (e->agg && f->collation_use == USE_GROUPS)
            return collate_pick(b, e, in.oid, err);
    }

    /* Operands without a collation can still be ordered by the database's or by their fields'. */
    if (in.derivation <= COLLATE_NONE) {
        bool has_order = b->has_locale || (!is_equality_syntax(e) &&
                                           collate_fields_decide_order(b, e->args, e->n_args));
        return has_order ? apply_locale(b, e, f, 0, err) : 0;
    }
    if (b->has_locale && in.oid && !collation_is_icu(in.oid))
        return apply_locale(b, e, f, in.oid, err);

    return f ? apply_to_function(b, e, f, in.oid, err) : apply_to_syntax(b, e, in.oid, err);
}

/* Returns whether `f` is a function of citext that PostgreSQL defines in SQL. */
static bool is_citext_routine(const struct func_info *f)
{
    bool searches = f->collation_use == USE_SEARCHES && f->result != TYPE_BOOL;
    return (searches && type_is_folded_text(f->args[0])) ||
           f->oid == FN_TRANSLATE_CITEXT_CITEXT_TEXT;
}

/* Makes a direct call of a function such as texteq a use of its operator. */
static void take_equality_operator(struct expr *e, const struct func_info *f)
{
    for (size_t i = 0; f->n_args == 2 && i < 2; i++) {
        const struct oper_info *oper = oper_exact(comparison_names[i], f->args[0], f->args[1]);
        if (oper && oper->func == f->oid)
            e->oper = oper->oid;
    }
}

int collate_apply(struct binder *b, struct expr *e, struct collate_state in, struct err *err)
{
    if (e->op == EXPR_ROW_COMPARE)
        return apply_to_rows(b, e, err);
    if (is_greatest_or_least(e) || is_equality_syntax(e))
        return apply_to_operands(b, e, NULL, in, err);
    if (e->agg && apply_to_aggregate(b, e, err))
        return err->code;

    bool calls = e->op == EXPR_FUNC || e->op == EXPR_ANY_ARRAY || e->op == EXPR_SRF || e->agg;
    const struct func_info *f = calls ? func_info(e->func) : NULL;
    if (!f)
        return 0;
    if (f->collation_use == USE_HASHES)
        return hash_keys(b, e, err);
    if (f->collation_use == USE_SORTS_ITEMS)
        return sort_collated(b, e, in, err);

    bool is_direct_call = e->op == EXPR_FUNC && !e->oper;
    if (is_direct_call && in.derivation > COLLATE_NONE &&
        collation_is_nondeterministic(b->view, in.oid))
        take_equality_operator(e, f);

    /* A routine gets arguments whose collations conflict with the default collation. */
    if (in.derivation > COLLATE_NONE && !in.oid && is_citext_routine(f))
        in = (struct collate_state){0, COLLATE_NONE};

    collate_tag_arguments(b, e, f, in.derivation > COLLATE_NONE ? in.oid : COLLATION_DEFAULT);
    return apply_to_operands(b, e, f, in, err);
}
