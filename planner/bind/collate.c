/* collate.c: derives the collations of expressions by the SQL standard's rules, as PostgreSQL
 * implements them.
 *
 * An explicit collation overrides a column's collation, which overrides the type's default. Two
 * collations of the same precedence must be equal.
 */
#include "planner/bind/collate.h"

#include <stdlib.h>
#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/database.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/collator_nested.h"
#include "types/type/extension.h"

/* The text columns of system catalogs have the collation "C", and those of system views do not. */
enum { OID_FIRST_SYSTEM_VIEW = 10000 };

static uint32_t own_collation(uint32_t type)
{
    const struct type_info *t = type_info(type);
    return t ? t->collation : 0;
}

static void set_state(struct expr *e, struct collate_state state)
{
    bool has_one = own_collation(e->type) && state.derivation > COLLATE_NONE;
    e->collation = has_one ? state.oid : own_collation(e->type);
    e->derivation = (uint8_t)(has_one ? state.derivation : COLLATE_NONE);
}

/* The collation "C" of the type name wins over a database's locale, also after a cast to text. */
static void imply_own_collation(const struct binder *b, struct expr *e)
{
    if (b->has_locale && e->derivation == COLLATE_NONE && e->collation == COLLATION_C)
        e->derivation = COLLATE_WEAK;
}

/* Gives `e` the collation `oid` that a column, field or domain was declared with. "C" may stem
 * from a name, so it is weak unless the caller knows better. */
static void declare(struct binder *b, struct expr *e, uint32_t oid)
{
    bool differs = oid && oid != own_collation(e->type);
    enum collate_derivation how =
        b->has_locale && oid == COLLATION_C ? COLLATE_WEAK : COLLATE_IMPLICIT;
    set_state(e, (struct collate_state){oid, differs ? how : COLLATE_NONE});
    imply_own_collation(b, e);
    b->collates |= e->derivation > COLLATE_NONE;
}

struct expr *collate_declared(struct binder *b, struct expr *value, uint32_t collation)
{
    if (!collation_is_icu(collation) && !(b->has_locale && collation) &&
        !collation_builtin_letters(b->view, collation))
        return value;
    value = expr_clone(b->arena, value);
    declare(b, value, collation);
    return value;
}

static const char *name_of(struct binder *b, uint32_t oid)
{
    struct collation c;
    return collation_get(b->view, oid, &c) ? arena_strdup(b->arena, c.name) : "?";
}

/* Returns true if a mismatch between collations `x` and `y` is tolerated. Expressions stored by
 * older versions may mix "C" and "POSIX", which sort identically. */
static bool is_mismatch_tolerated(const struct binder *b, uint32_t x, uint32_t y)
{
    return (b->view_depth || b->bound_table) && !collation_is_icu(x) && !collation_is_icu(y);
}

int collate_merge(struct binder *b, struct collate_state *state, const struct expr *e,
                  struct err *err)
{
    bool differs =
        e->collation != state->oid && !is_mismatch_tolerated(b, e->collation, state->oid);
    if (e->derivation > state->derivation) {
        *state = (struct collate_state){e->collation, e->derivation};
    } else if (differs && e->derivation == COLLATE_EXPLICIT) {
        err_set(err, ERR_COLLATION_MISMATCH,
                "collation mismatch between explicit collations \"%s\" and \"%s\"",
                name_of(b, state->oid), name_of(b, e->collation));
        return bind_expr_error(b, e, err);
    } else if (differs && e->derivation == COLLATE_IMPLICIT &&
               state->derivation == COLLATE_IMPLICIT) {
        *state = (struct collate_state){0, COLLATE_CONFLICT};
    }
    return 0;
}

static int report_undecided(struct binder *b, const struct expr *e, struct err *err)
{
    err_set(err, ERR_INDETERMINATE_COLLATION,
            "could not determine which collation to use for string comparison");
    err_hint(err, "Use the COLLATE clause to set the collation explicitly.");
    return bind_expr_error(b, e, err);
}

int collate_check_key(struct binder *b, const struct expr *e, struct err *err)
{
    if (e->derivation == COLLATE_UNDECIDED)
        return report_undecided(b, e, err);
    if (e->derivation != COLLATE_CONFLICT)
        return 0;
    err_set(err, ERR_COLLATION_MISMATCH, "collation mismatch between implicit collations");
    err_hint(err, "You can choose the collation by applying the COLLATE clause to one or both "
                  "expressions.");
    return bind_expr_error(b, e, err);
}

static void require_version(struct binder *b, uint32_t version, uint32_t collation)
{
    if (bind_stores(b) && b->opt->newest)
        bind_version_raise(b->opt->newest, version, "this use of collation", name_of(b, collation));
}

struct expr *collate_add_clause(struct binder *b, struct expr *e, uint32_t oid)
{
    struct expr *said = expr_new(b->arena, EXPR_RELABEL, e->type, e->typmod, 1);
    said->args[0] = e;
    said->rel = oid;
    set_state(said, (struct collate_state){oid, COLLATE_EXPLICIT});
    return said;
}

struct expr *collate_bytewise(struct binder *b, struct expr *e)
{
    return b->has_locale ? collate_add_clause(b, e, COLLATION_C) : e;
}

int collate_explicitly(struct binder *b, const struct ast_collate_clause *clause, struct expr **e,
                       struct err *err)
{
    uint32_t oid, n = ast_count(clause->name);
    bool is_untyped = (*e)->type == TYPE_UNKNOWN && !b->view_depth && !b->casts &&
                      ((*e)->op == EXPR_CONST || (*e)->op == EXPR_PARAM) &&
                      (!bind_stores(b) || (*e)->extra) &&
                      !variables_are_older(b->opt->variables, 0);
    if (!is_untyped && coerce_unknown_text(b, *e, e, err))
        return err->code;
    if (!is_untyped && !own_collation((*e)->type) && !b->view_depth && !b->bound_table) {
        err_set(err, ERR_DATATYPE_MISMATCH, "collations are not supported by type %s",
                type_name((*e)->type, b->arena));
        return bind_error(b, &clause->node, err);
    }
    if (collation_find(b->view, n > 1 ? ast_string_at(clause->name, n - 2) : NULL,
                       ast_string_at(clause->name, n - 1), &oid, err))
        return bind_error(b, &clause->node, err);
    if (collation_is_stored(oid))
        bind_use(b, oid, 0);
    if (collation_is_after_15(oid))
        require_version(b, KV_LEVEL_LIVE_DATA, oid);
    b->collates = true;
    if (collate_expr(b, *e, err))
        return err->code;
    *e = is_untyped ? *e : collate_add_clause(b, *e, oid);
    if (is_untyped) { /* collate_coerce_untyped adds the clause. */
        (*e)->collation = oid;
        (*e)->derivation = COLLATE_EXPLICIT;
    }
    return 0;
}

/* ---- columns ---- */

void collate_column(struct binder *b, const struct rel *rel, struct expr *column)
{
    const struct query *q = rel->kind == REL_SUBQUERY ? rel->query : NULL;
    const struct expr *from =
        q && column->index < q->n_targets ? q->targets[column->index].expr : NULL;
    struct collate_state args = {0};
    struct err seen_before;
    for (uint32_t i = 0; b->collates && rel->kind == REL_FUNCTION && i < rel->n_args; i++)
        (void)!collate_merge(b, &args, rel->args[i], &seen_before);
    uint32_t oid = rel->columns[column->index].collation;
    if (b->has_locale && rel->object && rel->object->oid < OID_FIRST_SYSTEM_VIEW)
        oid = COLLATION_C;
    if (from && from->derivation)
        oid = from->derivation > COLLATE_NONE ? from->collation : 0;
    declare(b, column, args.oid ? args.oid : oid);
    bool is_declared = from ? from->derivation > COLLATE_WEAK
                            : rel->object && rel->object->oid >= CATALOG_OID_FIRST;
    if (is_declared && column->derivation == COLLATE_WEAK &&
        own_collation(column->type) != COLLATION_C)
        column->derivation = COLLATE_IMPLICIT;
    if (from && (from->derivation == COLLATE_CONFLICT || from->derivation == COLLATE_UNDECIDED))
        set_state(column, (struct collate_state){0, COLLATE_UNDECIDED});
}

/* Returns the collation that was declared for the domain, variable or composite field that `e`
 * yields, or 0 if there is none. */
static uint32_t declared_collation(struct binder *b, const struct expr *e)
{
    const struct expr *whole = e->op == EXPR_FIELD ? e->args[0] : e;
    const struct planner_variable *v =
        whole->op == EXPR_PARAM ? variable_of_param(b->opt->variables, whole->index) : NULL;
    if (v && whole == e)
        return v->collation;
    if (v && e->index < v->n_fields && v->fields[e->index].collation)
        return v->fields[e->index].collation;
    if (e->op == EXPR_RELABEL && e->index) {
        const struct cat_object *domain = catalog_domain(b->view, e->index);
        uint32_t oid = domain ? domain->type->base.collation : 0;
        return oid == own_collation(e->type) ? 0 : oid;
    }
    if (e->op != EXPR_FIELD || !own_collation(e->type) || !type_is_named_row(e->args[0]->type))
        return 0;
    const struct cat_object *row = catalog_view_object(b->view, user_type_object(e->args[0]->type));
    for (uint32_t i = 0, at = 0; row && row->relation && i < row->relation->n_columns; i++)
        if (!row->relation->columns[i].dropped && at++ == e->index)
            return row->relation->columns[i].collation;
    return 0;
}

/* ---- converting strings to TYPE_COLLATED ---- */

const char *collate_letter_rules(const struct binder *b, uint32_t collation)
{
    if (collation == COLLATION_DEFAULT)
        return database_locale_of(b->view).rules.letters;
    if (collation_builtin_letters(b->view, collation))
        return collation_builtin_letters(b->view, collation);
    struct collation c;
    struct locale_rules rules;
    return collation_get(b->view, collation, &c) && locale_name_read_builtin(c.locale, &rules)
               ? rules.letters
               : NULL;
}

static bool orders_rows(uint32_t collation)
{
    return collation == COLLATION_DATABASE || collation == COLLATION_FIELDS;
}

static struct expr *make_call(struct binder *b, uint32_t func, uint32_t type, struct expr *arg,
                              uint32_t collation, uint32_t n_args)
{
    char icu_rules[COLLATOR_RULES_MAX];
    const char *rules = collation_is_icu(collation) ? NULL : collate_letter_rules(b, collation);
    struct expr *e = expr_new(b->arena, EXPR_FUNC, type, -1, n_args);
    collation_rules(b->view, collation, icu_rules);
    rules = rules ? collation_add_library(b->view, rules, b->arena) : icu_rules;
    struct datum value = datum_bytes(rules, (uint32_t)strlen(rules));
    e->func = func;
    e->args[0] = arg;
    e->args[1] = expr_const(b->arena, TYPE_TEXT, -1, &value);
    e->position = arg->position;
    e->derivation = COLLATE_NONE;
    if (orders_rows(collation))
        collate_row_describe(b, &e, 1, collation);
    return e;
}

const struct expr *collate_peel(const struct expr *e, uint32_t *collation)
{
    bool is_key = e->op == EXPR_FUNC && e->func == FN_CAIRN_COLLATED && e->n_args == 2;
    *collation = is_key ? e->index : 0;
    return is_key && e->index ? e->args[0] : e;
}

struct expr *collate_bare(struct expr *text)
{
    while (text->op == EXPR_RELABEL && collator_takes(text->args[0]->type) &&
           (text->type == TYPE_BPCHAR) == (text->args[0]->type == TYPE_BPCHAR))
        text = text->args[0];
    return text;
}

int collate_wrap(struct binder *b, struct expr **e, uint32_t collation, struct err *err)
{
    bool is_nested = orders_rows(collation) || type_is_folded_text((*e)->type)
                         ? collator_nested_takes((*e)->type)
                         : collator_nested_is_string_array((*e)->type);
    struct expr *text = is_nested ? *e : collate_bare(*e);
    if (!is_nested && !collator_takes(text->type)) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "comparing values of type %s under collation \"%s\" is not supported",
                type_name(text->type, b->arena), name_of(b, collation));
        return bind_expr_error(b, *e, err);
    }
    if (is_nested && !orders_rows(collation))
        require_version(
            b, type_is_folded_text((*e)->type) ? COLLATION_REACH_LEVEL : KV_LEVEL_LIVE_DATA,
            collation);
    *e = make_call(b, FN_CAIRN_COLLATED, TYPE_COLLATED, text, collation, 2);
    (*e)->index = collation;
    return 0;
}

static bool matters(const struct binder *b, uint32_t collation, bool equality_only)
{
    return equality_only ? collation_is_nondeterministic(b->view, collation)
                         : collation_is_icu(collation);
}

/* Returns true if one of the operands is not a string, and the text keeps ignoring their waived
 * collation. */
static bool stay_unwrapped(struct binder *b, struct expr *const *operands, uint32_t n,
                           uint32_t collation)
{
    for (uint32_t i = 0; !orders_rows(collation) && i < n; i++) {
        uint32_t type = collate_bare(operands[i])->type;
        bool is_nested = type_is_folded_text(type) || collator_nested_is_string_array(type);
        if (is_nested ? bind_must_keep_results(b) : !collator_takes(type))
            return collate_is_waived(b, operands, n, collation);
    }
    return false;
}

/* Returns whether an anonymous row may contain strings. */
static bool has_text_fields(struct binder *b, struct expr *e)
{
    const struct expr *row = bind_record_origin(b, e);
    while (row->op == EXPR_RELABEL)
        row = row->args[0];
    if (row->type != TYPE_RECORD)
        return collation_of_order(b->view, row->type, 0) == COLLATION_DATABASE;
    bool has_text = row->op != EXPR_ROW;
    for (uint32_t i = 0; row->op == EXPR_ROW && i < row->n_args; i++) {
        const struct expr *field = row->args[i];
        has_text |= collator_takes(field->type) || collator_nested_takes(field->type);
    }
    return has_text;
}

/* Returns true if two rows are known to differ in their fields' types. Their plain comparison
 * reports that, which a comparison of keys cannot. */
static bool are_dissimilar(struct binder *b, struct expr *first, struct expr *second)
{
    struct target *x = NULL, *y = NULL;
    if (!type_is_record(first->type) || !type_is_record(second->type))
        return false;
    uint32_t n = bind_record_fields(b, first, &x), other = bind_record_fields(b, second, &y);
    for (uint32_t i = 0; i < n && i < other; i++)
        if (x[i].expr->type != y[i].expr->type)
            return true;
    return n && other && n != other;
}

static bool need_field_collations(struct binder *b, struct expr *const *operands, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (collate_row_is_nondeterministic(b, operands[i]))
            return n != 2 || !are_dissimilar(b, operands[0], operands[1]);
    return false;
}

static bool need_field_order(struct binder *b, struct expr *const *operands, uint32_t n)
{
    /* The server's own statements rely on the order of stored keys. */
    bool keeps_order = bind_must_keep_results(b) || b->view->is_trusted;
    for (uint32_t i = 0; !keeps_order && i < n; i++)
        if (collate_row_has_order(b, operands[i]))
            return n != 2 || !are_dissimilar(b, operands[0], operands[1]);
    return need_field_collations(b, operands, n);
}

uint32_t collate_equality_of(const struct binder *b, const struct expr *e)
{
    if (collate_row_is_nondeterministic(b, e))
        return COLLATION_FIELDS;
    return !type_is_folded_text(e->type) && matters(b, e->collation, true) ? e->collation : 0;
}

/* Returns the collation that orders operands whose merged collation is `collation`. */
static uint32_t order_of(struct binder *b, struct expr *const *operands, uint32_t n,
                         uint32_t collation)
{
    if (need_field_order(b, operands, n) && !database_locale_of(b->view).rules.order)
        return COLLATION_FIELDS;
    if (!b->has_locale || !n || (n == 2 && are_dissimilar(b, operands[0], operands[1])))
        return collation;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t type = operands[i]->type;
        if (collation_of_order(b->view, type, collation ? collation : own_collation(type)) !=
                COLLATION_DATABASE ||
            (type == TYPE_RECORD && !has_text_fields(b, operands[i])))
            return collation;
    }
    return COLLATION_DATABASE;
}

uint32_t collate_order_of(struct binder *b, struct expr *e)
{
    return order_of(b, &e, 1, e->collation);
}

int collate_key(struct binder *b, struct expr **e, bool equality_only, struct err *err)
{
    if (collate_expr(b, *e, err) || collate_check_key(b, *e, err))
        return err->code;
    uint32_t collation = equality_only ? collate_equality_of(b, *e) : collate_order_of(b, *e);
    if (!matters(b, collation, equality_only) || stay_unwrapped(b, e, 1, collation))
        return 0;
    return collate_wrap(b, e, collation, err);
}

struct expr *collate_text_of(struct binder *b, struct expr *value, const struct expr *like)
{
    struct expr *e = expr_call(b->arena, FN_CAIRN_COLLATED_TEXT, TYPE_TEXT, &value, 1);
    e->derivation = COLLATE_NONE;
    if (collation_is_nondeterministic(b->view, like->collation))
        e->collation = like->collation; /* The planner reads it, also below a relabeling. */
    if (collator_nested_takes(like->type)) {
        e->type = like->type;
        e->typmod = like->typmod;
    } else if (like->type != TYPE_TEXT || like->typmod != -1) {
        struct expr *text = e;
        e = expr_new(b->arena, EXPR_RELABEL, like->type, like->typmod, 1);
        e->args[0] = text;
    }
    e->position = like->position;
    set_state(e, (struct collate_state){like->collation, like->derivation});
    return e;
}

struct expr *collate_original(struct binder *b, struct expr *value, const struct expr *like)
{
    if (value->op == EXPR_FUNC && value->func == FN_CAIRN_COLLATED)
        return value->args[0];
    if (value->op != EXPR_CONST || value->value.null)
        return collator_is_string(like->type) ? collate_text_of(b, value, like) : NULL;
    struct datum original = value->value;
    original.u.bytes = collated_text(&value->value.u.bytes);
    bool is_text = like->type == TYPE_VARCHAR || like->type == TYPE_NAME;
    return expr_const(b->arena, is_text ? TYPE_TEXT : like->type, -1, &original);
}

static int wrap_args(struct binder *b, struct expr *e, uint32_t collation, struct err *err)
{
    for (uint32_t i = 0; i < e->n_args; i++)
        if (collate_wrap(b, &e->args[i], collation, err))
            return err->code;
    collate_row_describe(b, e->args, e->n_args, collation);
    return 0;
}

/* Converts the arguments of `e`, which are a value and an array to compare it with. */
static int wrap_with_items(struct binder *b, struct expr *e, uint32_t collation, struct err *err)
{
    e->args[1] =
        make_call(b, FN_CAIRN_COLLATED_ITEMS, TYPE_COLLATED_ARRAY, e->args[1], collation, 2);
    if (collate_wrap(b, e->args, collation, err))
        return err->code;
    collate_row_describe(b, e->args, 2, collation);
    return 0;
}

/* Rewrites an expression that returns one of its arguments, such as GREATEST or max, to choose
 * among TYPE_COLLATED values and convert the result back to a string. */
static int pick_collated(struct binder *b, struct expr *e, uint32_t collation, struct err *err)
{
    struct expr *inner = expr_clone(b->arena, e);
    inner->type = TYPE_COLLATED;
    inner->typmod = -1;
    set_state(inner, (struct collate_state){0});
    if (e->agg ? collate_wrap(b, inner->args, collation, err) : wrap_args(b, inner, collation, err))
        return err->code;
    /* The keys of these types lack the original value, so an index must not supply them. */
    for (uint32_t i = 0; i < (e->agg ? 1 : e->n_args); i++)
        if ((e->type == TYPE_BPCHAR && collation == COLLATION_DATABASE) || !collator_takes(e->type))
            inner->args[i]->index = 0;
    *e = *collate_text_of(b, inner, e);
    return 0;
}

/* ---- functions that depend on a collation ---- */

enum use { USE_NONE, USE_COMPARES, USE_SEARCHES, USE_FOLDS, USE_CASE, USE_PICKS, USE_HASHES };

static bool is_among(const char *name, const char *list)
{
    size_t len = strlen(name);
    for (const char *at = list; len && (at = strstr(at, name)); at += len)
        if ((at == list || at[-1] == ' ') && (at[len] == ' ' || !at[len]))
            return true;
    return false;
}

static enum use use_of(const struct func_info *f, const struct expr *e)
{
    if (e->oper && is_among(oper_info(e->oper)->name, "= <> < <= > >="))
        return USE_COMPARES;
    if (is_among(f->name, "texticlike texticnlike bpchariclike bpcharicnlike nameiclike "
                          "nameicnlike"))
        return USE_FOLDS;
    if (strstr(f->name, "regex") ||
        is_among(f->name, "textlike textnlike bpcharlike bpcharnlike namelike namenlike like "
                          "notlike strpos position replace split_part string_to_array "
                          "string_to_table starts_with"))
        return USE_SEARCHES;
    if (is_among(f->name, "lower upper initcap casefold") && e->type == TYPE_TEXT)
        return USE_CASE;
    if (f->kind == 'a' && is_among(f->name, "min max"))
        return USE_PICKS;
    return strcmp(f->name, "satisfies_hash_partition") == 0 ? USE_HASHES : USE_NONE;
}

static struct expr *change_case(struct binder *b, struct expr *text, uint32_t collation,
                                enum collator_case to)
{
    struct expr *e = make_call(b, FN_CAIRN_COLLATED_CASE, TYPE_TEXT, text, collation, 3);
    struct datum which = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)to};
    e->args[2] = expr_const(b->arena, TYPE_INT4, -1, &which);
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
    bool equates = is_among(name, "= <>");
    if (!matters(b, collation, equates) || (equates && type_is_folded_text(e->args[0]->type)))
        return 0;
    bool takes_items = e->op == EXPR_ANY_ARRAY && collator_takes(collate_bare(e->args[0])->type);
    if (!takes_items && stay_unwrapped(b, e->args, e->n_args, collation))
        return 0;
    take_operator(e, name);
    if (e->op != EXPR_ANY_ARRAY)
        return wrap_args(b, e, collation, err);
    return wrap_with_items(b, e, collation, err);
}

static int reject_nondeterministic(struct binder *b, const struct expr *e, const char *what,
                                   struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "nondeterministic collations are not supported for %s",
            what);
    return bind_expr_error(b, e, err);
}

/* Replaces a search by its counterpart for a nondeterministic collation, if it has one. */
static int search_collated(struct binder *b, struct expr *e, const char *name, uint32_t collation,
                           struct err *err)
{
    static const char *const searches[] = {"textlike bpcharlike namelike like",
                                           "textnlike bpcharnlike namenlike notlike",
                                           "strpos position",
                                           "replace",
                                           "split_part",
                                           "string_to_array"};
    bool is_waived = collate_is_waived(b, e->args, e->n_args, collation);
    if (is_waived && bind_must_keep_results(b))
        return 0;

    for (uint32_t i = 0; e->op == EXPR_FUNC && i < sizeof searches / sizeof *searches; i++) {
        if (!is_among(name, searches[i]) || extension_has(e->func))
            continue;
        const struct func_info *f = func_info(FN_CAIRN_COLLATED_LIKE + i);
        struct expr *call = make_call(b, f->oid, f->result, e->args[0], collation, f->n_args);
        for (uint32_t k = 2; k < f->n_args; k++)
            call->args[k] =
                k <= e->n_args ? e->args[k - 1] : expr_const_null(b->arena, TYPE_TEXT, -1);
        set_state(call, (struct collate_state){e->collation, e->derivation});
        *e = *call;
        require_version(b, KV_LEVEL_LIVE_DATA, collation);
        return 0;
    }
    return is_waived ? 0 : reject_nondeterministic(b, e, "patterns and substring searches", err);
}

static int apply_to_call(struct binder *b, struct expr *e, const struct func_info *f, enum use use,
                         uint32_t collation, struct err *err)
{
    bool loose = collation_is_nondeterministic(b->view, collation);
    struct expr was = *e;
    if (use == USE_COMPARES)
        return apply_comparison(b, e, collation, err);
    if (use == USE_PICKS) {
        if (stay_unwrapped(b, e->args, 1, collation))
            return 0;
        e->func = strcmp(f->name, "min") == 0 ? FN_CAIRN_COLLATED_MIN : FN_CAIRN_COLLATED_MAX;
        return pick_collated(b, e, collation, err);
    }
    if (loose && (use == USE_SEARCHES || use == USE_FOLDS))
        return search_collated(b, e, f->name, collation, err);
    if (use == USE_FOLDS && e->op == EXPR_FUNC) {
        for (uint32_t i = 0; i < e->n_args; i++)
            e->args[i] = change_case(b, e->args[i], collation, COLLATOR_LOWER);
        e->func = strstr(f->name, "nlike") ? FN_TEXTNLIKE : FN_TEXTLIKE;
        e->oper = 0;
    } else if (use == USE_CASE) {
        *e = *change_case(b, e->args[0], collation,
                          f->name[0] == 'l'   ? COLLATOR_LOWER
                          : f->name[0] == 'u' ? COLLATOR_UPPER
                          : f->name[0] == 'c' ? COLLATOR_FOLD
                                              : COLLATOR_TITLE);
        set_state(e, (struct collate_state){was.collation, was.derivation});
    }
    return 0;
}

/* Replaces the arguments of satisfies_hash_partition or of a row by their sort keys, so that
 * strings that are equal under a nondeterministic collation hash and compare alike. */
static int hash_keys(struct binder *b, struct expr *e, struct err *err)
{
    for (struct expr **arg = e->args; arg < e->args + e->n_args; arg++) {
        uint32_t collation = (*arg)->collation;
        if (!collation_is_nondeterministic(b->view, collation) ||
            (!collator_takes((*arg)->type) && collate_is_waived(b, arg, 1, collation)))
            continue;
        if (!collator_takes((*arg)->type))
            return reject_nondeterministic(b, e, "hashing arrays", err);
        *arg = make_call(b, FN_CAIRN_COLLATED_KEY, TYPE_BYTEA, *arg, collation, 2);
    }
    return 0;
}

static int answer_collation_for(struct binder *b, struct expr *e, struct err *err)
{
    const struct expr *arg = e->args[0];
    struct buf name = {0};
    if (!own_collation(arg->type) && arg->type != TYPE_UNKNOWN)
        return err_set(err, ERR_DATATYPE_MISMATCH, "collations are not supported by type %s",
                       type_name(arg->type, b->arena));
    bool known = collation_put_name(b->view, arg->collation, &name);
    struct datum value =
        known ? datum_bytes(name.data, (uint32_t)name.len) : datum_null(PHYS_BYTES);
    *e = *expr_const(b->arena, TYPE_TEXT, -1, &value);
    buf_done(&name);
    e->derivation = COLLATE_NONE;
    return 0;
}

static int apply_to_aggregate(struct binder *b, struct expr *e, struct err *err)
{
    for (uint32_t i = 0; i < e->agg->n_order; i++)
        if (collate_key(b, &e->agg->order[i].expr, false, err))
            return err->code;
    for (uint32_t i = 0; e->agg->distinct && i < e->n_args; i++) {
        const char *name = func_info(e->func)->name;
        /* dense_rank WITHIN GROUP counts distinct rows too. */
        if (e->args[i]->op == EXPR_ROW && e->args[i]->type == TYPE_RECORD &&
            strcmp(name, "count") == 0 && hash_keys(b, e->args[i], err))
            return err->code;
        uint32_t equality = collate_equality_of(b, e->args[i]);
        bool counts = strcmp(name, "count") == 0;
        if (!equality || is_among(name, "min max") || (equality == COLLATION_FIELDS && !counts))
            continue;
        if (!counts && collate_is_waived(b, &e->args[i], 1, e->args[i]->collation))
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
            return report_undecided(b, e, err);
        struct expr *both[] = {e->args[i], e->args[half + i]};
        pair.oid = order_of(b, both, 2, pair.derivation > COLLATE_NONE ? pair.oid : 0);
        if (!collation_is_icu(pair.oid) || stay_unwrapped(b, both, 2, pair.oid))
            continue;
        if (wrap_args(b, &(struct expr){.args = both, .n_args = 2}, pair.oid, err))
            return err->code;
        e->args[i] = both[0];
        e->args[half + i] = both[1];
    }
    return 0;
}

/* Returns true if `e` can be evaluated although the collations of its arguments conflict. That
 * holds for equality, which is the same under all deterministic collations. Foreign keys rely on
 * this. */
static bool needs_no_collation(const struct binder *b, const struct expr *e, enum use use)
{
    bool needs = e->op == EXPR_GREATEST || e->op == EXPR_LEAST ||
                 (use && (use != USE_COMPARES || !is_among(oper_info(e->oper)->name, "= <>")));
    for (uint32_t i = 0; i < e->n_args; i++)
        needs |=
            !e->args[i]->collation || collation_is_nondeterministic(b->view, e->args[i]->collation);
    return !needs;
}

/* ---- the locale of the database ---- */

struct expr *collate_compare(struct binder *b, const char *name, struct expr *left,
                             struct expr *right)
{
    struct err refused;
    struct expr *e =
        expr_oper(b->arena, oper_exact(name, TYPE_COLLATED, TYPE_COLLATED), left, right);
    return type_compares_alike(left->type, right->type) &&
                   !wrap_args(b, e, COLLATION_DATABASE, &refused)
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

static int apply_letters(struct binder *b, struct expr *e, const struct func_info *f, enum use use,
                         uint32_t collation, struct err *err)
{
    if (!own_collation(e->args[0]->type) ||
        !(collation_is_icu(collation) || collate_letter_rules(b, collation)))
        return 0;
    if (use == USE_CASE)
        return apply_to_call(b, e, f, use, collation, err);
    const struct oper_info *like =
        oper_exact(strstr(f->name, "nlike") ? "!~~" : "~~", TYPE_TEXT, TYPE_TEXT);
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
static int apply_to_support_call(struct binder *b, struct expr *e, const char *name,
                                 uint32_t collation, struct err *err)
{
    static const char *const operators[][2] = {
        {"<", "text_lt bpcharlt citext_lt array_lt jsonb_lt record_lt range_lt multirange_lt"},
        {"<=", "text_le bpcharle citext_le array_le jsonb_le record_le range_le multirange_le"},
        {">", "text_gt bpchargt citext_gt array_gt jsonb_gt record_gt range_gt multirange_gt"},
        {">=", "text_ge bpcharge citext_ge array_ge jsonb_ge record_ge range_ge multirange_ge"}};
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
        if (!is_among(name, operators[i][1]))
            continue;
        take_operator(e, operators[i][0]);
        return wrap_args(b, e, collation, err);
    }
    bool compares_names =
        is_among(name, "btnamecmp btnametextcmp bttextnamecmp") && !bind_must_keep_results(b);
    if (compares_names ||
        is_among(name, "bttextcmp bpcharcmp citext_cmp btarraycmp jsonb_cmp btrecordcmp "
                       "range_cmp multirange_cmp")) {
        e->func = FN_CAIRN_COLLATED_CMP;
        return wrap_args(b, e, collation, err);
    }
    if (strstr(name, "_smaller") || strstr(name, "_larger")) {
        e->func = strstr(name, "_smaller") ? FN_CAIRN_COLLATED_SMALLER : FN_CAIRN_COLLATED_LARGER;
        return pick_collated(b, e, collation, err);
    }
    return strcmp(name, "width_bucket") == 0 ? wrap_with_items(b, e, collation, err) : 0;
}

/* Rewrites a node whose arguments have no ICU collation of their own. `f` is the function that it
 * calls, or NULL. `collation` is 0 if the arguments have the collations of their types. */
static int apply_locale(struct binder *b, struct expr *e, const struct func_info *f,
                        uint32_t collation, struct err *err)
{
    bool picks = e->op == EXPR_GREATEST || e->op == EXPR_LEAST;
    if (!(f || picks) || !e->n_args || (e->oper && oper_strategy(e->oper) == STRATEGY_EQ) ||
        !(collator_takes(e->args[0]->type) || collator_nested_takes(e->args[0]->type)))
        return 0;
    enum use use = f ? use_of(f, e) : USE_NONE;
    if (use == USE_CASE || use == USE_FOLDS)
        return apply_letters(b, e, f, use, collation ? collation : COLLATION_DEFAULT, err);
    uint32_t order = order_of(b, e->args, e->n_args, collation);
    bool is_inequality = e->oper && strcmp(oper_info(e->oper)->name, "<>") == 0;
    if (!orders_rows(order) || is_inequality)
        return 0;
    if (!f)
        return pick_collated(b, e, order, err);
    if (use == USE_COMPARES || use == USE_PICKS)
        return apply_to_call(b, e, f, use, order, err);
    return e->op == EXPR_FUNC && !e->oper && e->n_args == 2
               ? apply_to_support_call(b, e, f->name, order, err)
               : 0;
}

/* ---- rewriting one node ---- */

/* Makes `e` return the strings of the TYPE_COLLATED elements that `call` returns. */
static void take_originals(struct binder *b, struct expr *e, struct expr *call)
{
    call->type = TYPE_COLLATED_ARRAY;
    set_state(call, (struct collate_state){0});
    e->func = FN_CAIRN_COLLATED_ORIGINALS;
    e->n_args = 1;
    e->args = arena_memdup(b->arena, &call, sizeof(struct expr *));
}

/* Converts the arrays and elements that `e` searches, so that it finds the elements that are equal
 * under a nondeterministic collation. */
static int search_items(struct binder *b, struct expr *e, const char *name, uint32_t collation,
                        struct err *err)
{
    struct expr *call = expr_clone(b->arena, e);
    for (struct expr **arg = call->args; arg < call->args + call->n_args; arg++) {
        if (array_element_type((*arg)->type))
            *arg = make_call(b, FN_CAIRN_COLLATED_ITEMS, TYPE_COLLATED_ARRAY, *arg, collation, 2);
        else if ((*arg)->type != TYPE_INT4 && collate_wrap(b, arg, collation, err))
            return err->code;
    }
    call->args[0]->index = collation;
    collate_row_describe(b, call->args, 2, collation);
    require_version(b, KV_LEVEL_LIVE_DATA, collation);
    if (is_among(name, "array_remove array_replace"))
        take_originals(b, e, call);
    else
        *e = *call;
    return 0;
}

/* Makes array_sort order TYPE_COLLATED values, and converts its result back. */
static int sort_collated(struct binder *b, struct expr *e, struct collate_state in, struct err *err)
{
    if (in.derivation > COLLATE_NONE && !in.oid)
        return report_undecided(b, e, err);
    uint32_t collation = order_of(b, e->args, 1, in.derivation > COLLATE_NONE ? in.oid : 0);
    if (!collation_is_icu(collation))
        return 0;
    struct expr *sorted = expr_clone(b->arena, e);
    sorted->args[0] =
        make_call(b, FN_CAIRN_COLLATED_ITEMS, TYPE_COLLATED_ARRAY, e->args[0], collation, 2);
    take_originals(b, e, sorted);
    return 0;
}

static bool is_array_search(const struct expr *e, const struct func_info *f)
{
    return f && e->op == EXPR_FUNC &&
           is_among(f->name, "arraycontains arraycontained arrayoverlap array_position "
                             "array_positions array_remove array_replace");
}

/* Rewrites a node that takes rows with a nondeterministic collation in a field. */
static int apply_to_fields(struct binder *b, struct expr *e, const struct func_info *f,
                           struct err *err)
{
    if (is_array_search(e, f))
        return search_items(b, e, f->name, COLLATION_FIELDS, err);
    if (e->op == EXPR_NULLIF || e->op == EXPR_DISTINCT || e->op == EXPR_IN) {
        take_operator(e, "=");
        return (e->op == EXPR_NULLIF ? pick_collated : wrap_args)(b, e, COLLATION_FIELDS, err);
    }
    bool equates = f && e->oper && is_among(oper_info(e->oper)->name, "= <>");
    return equates ? apply_comparison(b, e, COLLATION_FIELDS, err) : apply_locale(b, e, f, 0, err);
}

/* Returns whether apply_letters rewrites the ILIKE or ILIKE ANY in `e`. */
static bool folds_by_icu(const struct binder *b, const struct expr *e, uint32_t collation)
{
    return collation_is_icu(collation) && !matters(b, collation, true) &&
           (b->has_locale || (e->op == EXPR_ANY_ARRAY && !bind_must_keep_results(b)));
}

/* Returns whether `e` has the arguments of a call that apply_to_support_call rewrites. */
static bool may_compare_by_icu(const struct binder *b, const struct expr *e, uint32_t collation)
{
    if (!collation_is_icu(collation) || e->op != EXPR_FUNC || e->n_args != 2)
        return false;

    uint32_t type = e->args[0]->type;
    if (bind_must_keep_results(b))
        return b->has_locale && !matters(b, collation, true) && collator_takes(type);
    return collator_is_string(type) || collator_nested_is_string_array(type);
}

/* Makes a call such as texteq(a, b) the comparison that it implements, if collations matter. */
static void recognize_comparison(struct binder *b, struct expr *e, const struct func_info *f,
                                 uint32_t collation)
{
    static const char *const names[] = {"=", "<>", "<", "<=", ">", ">="};
    if (e->op != EXPR_FUNC || e->oper || e->n_args != 2 || bind_must_keep_results(b))
        return;
    if (!may_compare_by_icu(b, e, collation) && !need_field_collations(b, e->args, 2))
        return;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct oper_info *oper = oper_exact(names[i], f->args[0], f->args[1]);
        if (oper && oper->func == e->func)
            e->oper = oper->oid;
    }
}

/* Rewrites the node `e` if its result depends on a collation. `in` is the merged collation of its
 * arguments. */
static int apply(struct binder *b, struct expr *e, struct collate_state in, struct err *err)
{
    bool orders = e->op == EXPR_GREATEST || e->op == EXPR_LEAST;
    bool equates = e->op == EXPR_NULLIF || e->op == EXPR_DISTINCT || e->op == EXPR_IN;
    bool calls = e->op == EXPR_FUNC || e->op == EXPR_ANY_ARRAY || e->op == EXPR_SRF || e->agg;
    const struct func_info *f = calls ? func_info(e->func) : NULL;
    if (f)
        recognize_comparison(b, e, f, in.oid);

    enum use use = f && in.derivation > COLLATE_NONE ? use_of(f, e) : USE_NONE;
    if (e->agg && apply_to_aggregate(b, e, err))
        return err->code;
    if (f)
        collate_tag_arguments(b, e, f, in.derivation > COLLATE_NONE ? in.oid : COLLATION_DEFAULT);
    if (f && strcmp(f->name, "array_sort") == 0)
        return sort_collated(b, e, in, err);
    if ((f || orders || equates) && need_field_collations(b, e->args, e->n_args))
        return apply_to_fields(b, e, f, err);
    if (matters(b, in.oid, true) && is_array_search(e, f) &&
        (!collate_is_table_text(b) || collation_reach_of(b->view, in.oid) == REACH_ALL) &&
        collator_nested_is_string_array(e->args[0]->type) &&
        !stay_unwrapped(b, e->args, e->n_args, in.oid))
        return search_items(b, e, f->name, in.oid, err);
    /* mode must count the strings that are equal under the collation together. */
    if (e->agg && f && strcmp(f->name, "cairn_sorted_value") == 0 && matters(b, in.oid, true) &&
        !stay_unwrapped(b, e->args, 1, in.oid))
        return pick_collated(b, e, in.oid, err);
    if (in.derivation <= COLLATE_NONE &&
        (b->has_locale || ((f || orders) && need_field_order(b, e->args, e->n_args))))
        return apply_locale(b, e, f, 0, err);
    if (b->has_locale && in.oid && !collation_is_icu(in.oid))
        return apply_locale(b, e, f, in.oid, err);
    if (use == USE_FOLDS && folds_by_icu(b, e, in.oid))
        return apply_letters(b, e, f, use, in.oid, err);
    if (f && !use && may_compare_by_icu(b, e, in.oid))
        return apply_to_support_call(b, e, f->name, in.oid, err);
    if (in.derivation <= COLLATE_NONE || !(orders || equates || use))
        return 0;
    if (!in.oid)
        return needs_no_collation(b, e, use) ? 0 : report_undecided(b, e, err);
    if ((use == USE_CASE || use == USE_FOLDS) &&
        (collation_builtin_letters(b->view, in.oid) ||
         (!collation_is_icu(in.oid) && strcmp(f->name, "casefold") == 0)))
        return apply_letters(b, e, f, use, in.oid, err);
    if (!matters(b, in.oid, equates) || (equates && type_is_folded_text(e->args[0]->type)))
        return 0;
    if (use)
        return apply_to_call(b, e, f, use, in.oid, err);
    if (stay_unwrapped(b, e->args, e->n_args, in.oid))
        return 0;
    if (equates)
        take_operator(e, "=");
    return orders || e->op == EXPR_NULLIF ? pick_collated(b, e, in.oid, err)
                                          : wrap_args(b, e, in.oid, err);
}

/* ---- deriving collations ---- */

struct walk {
    struct binder *b;
    struct expr *e;
    const struct expr *let; /* The innermost EXPR_LET that encloses `e`, or NULL. */
    struct err *err;
};

static int derive(void *arg);

static int derive_child(const struct walk *w, struct expr *e, const struct expr *let)
{
    struct walk child = {w->b, e, let, w->err};
    if (!e || e->derivation)
        return 0;
    return bind_stack_low() ? bind_deeper(w->b, derive, &child, w->err) : derive(&child);
}

/* Returns true if the collation of argument `i` contributes to the collation of `e`. */
static bool is_input(const struct expr *e, uint32_t i)
{
    if (e->op == EXPR_CASE)
        return i % 2 || i + 1 == e->n_args;
    if (e->op == EXPR_LET)
        return i == 1;
    return e->op != EXPR_ROW && e->op != EXPR_ROW_COMPARE && e->op != EXPR_SUBQUERY &&
           e->op != EXPR_GROUPING;
}

static int derive_leaf(const struct walk *w)
{
    struct expr *e = w->e;
    struct collate_state from = {0};
    const struct rel *rel =
        e->op == EXPR_COLUMN && e->rel < w->b->n_rels ? w->b->rels[e->rel] : NULL;
    if (rel && e->index < rel->n_columns) {
        collate_column(w->b, rel, e);
        return 0;
    }
    if (e->op == EXPR_BOUND && w->let && w->let->index == e->index)
        from = (struct collate_state){w->let->args[0]->collation, w->let->args[0]->derivation};
    set_state(e, from);
    return 0;
}

static int derive(void *arg)
{
    const struct walk *w = arg;
    struct expr *e = w->e;
    struct collate_state in = {0};
    bool hashes = e->op == EXPR_FUNC && func_info(e->func) &&
                  strcmp(func_info(e->func)->name, "satisfies_hash_partition") == 0;
    if (e->op == EXPR_COLUMN || e->op == EXPR_BOUND)
        return derive_leaf(w);
    for (uint32_t i = 0; i < e->n_args; i++)
        if (derive_child(w, e->args[i], e->op == EXPR_LET && i ? e : w->let) ||
            (is_input(e, i) && !hashes && collate_merge(w->b, &in, e->args[i], w->err)))
            return w->err->code;
    if (e->agg && derive_child(w, e->agg->filter, w->let))
        return w->err->code;
    set_state(e, in);
    imply_own_collation(w->b, e);
    if (e->op == EXPR_SUBQUERY && own_collation(e->type))
        declare(w->b, e, ((const struct sub_link *)e->extra)->query->targets[0].expr->collation);
    if (declared_collation(w->b, e))
        declare(w->b, e, declared_collation(w->b, e));
    if (e->op == EXPR_FUNC && e->func == FN_PG_COLLATION_FOR)
        return answer_collation_for(w->b, e, w->err);
    if (e->op == EXPR_ROW_COMPARE)
        return apply_to_rows(w->b, e, w->err);
    return hashes ? hash_keys(w->b, e, w->err) : apply(w->b, e, in, w->err);
}

int collate_expr(struct binder *b, struct expr *e, struct err *err)
{
    if (!b->collates) {
        uint32_t declared = declared_collation(b, e);
        b->collates = (declared && declared != own_collation(e->type)) ||
                      (type_is_user(e->type) && collate_row_has_order(b, e)) ||
                      (type_is_user(e->type) && collate_row_is_nondeterministic(b, e)) ||
                      (e->op == EXPR_FUNC && e->func == FN_PG_COLLATION_FOR);
    }
    return b->collates ? derive_child(&(struct walk){.b = b, .err = err}, e, NULL) : 0;
}
