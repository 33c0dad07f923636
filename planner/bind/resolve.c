/* resolve.c: which of several candidates the argument types mean (PostgreSQL:
 * func_select_candidate), and operators by it. */
#include "planner/bind/resolve_int.h"

#include <stdio.h>
#include <string.h>

#include "planner/bind/bind_access.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/coerce_parent.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/catalog_type.h"
#include "types/type/array.h"
#include "types/type/module/range.h"

static bool is_preferred(uint32_t type, char category)
{
    const struct type_info *t = type_info(type);
    return t && t->preferred && t->category == category;
}

static char category_of(uint32_t type)
{
    if (type == TYPE_UNKNOWN)
        return 'X';
    const struct type_info *t = type_info(type);
    return t ? t->category : 'U';
}

/* anycompatible and its kin want one type that all arguments reach; the others one exact type. */
static bool is_compatible_family(uint32_t declared)
{
    return declared == TYPE_ANYCOMPATIBLE || declared == TYPE_ANYCOMPATIBLEARRAY ||
           declared == TYPE_ANYCOMPATIBLENONARRAY || declared == TYPE_ANYCOMPATIBLERANGE ||
           declared == TYPE_ANYCOMPATIBLEMULTIRANGE;
}

bool resolve_is_exact_family(uint32_t declared)
{
    return declared == TYPE_ANYELEMENT || declared == TYPE_ANYARRAY ||
           declared == TYPE_ANYNONARRAY || declared == TYPE_ANYRANGE ||
           declared == TYPE_ANYMULTIRANGE || declared == TYPE_ANYENUM;
}

static bool is_any_range(uint32_t declared)
{
    return declared == TYPE_ANYRANGE || declared == TYPE_ANYCOMPATIBLERANGE ||
           declared == TYPE_ANYMULTIRANGE || declared == TYPE_ANYCOMPATIBLEMULTIRANGE;
}

/* What a family of polymorphic types stands for; 0: only literals are given. */
struct family {
    uint32_t elem, range;
};

/* False: the actual types do not go together. */
static bool read_family(bool compatible, const uint32_t *declared, const uint32_t *actual,
                        uint32_t n, struct family *f)
{
    *f = (struct family){0};
    for (uint32_t i = 0; i < n; i++) {
        if (actual[i] == TYPE_UNKNOWN || !(compatible ? is_compatible_family(declared[i])
                                                      : resolve_is_exact_family(declared[i])))
            continue;
        uint32_t t = actual[i];
        if (declared[i] == TYPE_ANYARRAY && t == TYPE_ANYARRAY)
            continue;
        if (declared[i] == TYPE_ANYARRAY || declared[i] == TYPE_ANYCOMPATIBLEARRAY)
            t = array_element_type(t);
        if (is_any_range(declared[i])) {
            if (f->range && f->range != range_type_of(t).range)
                return false;
            f->range = range_type_of(t).range;
            t = range_type_of(t).subtype;
        }
        if (!t)
            return false;
        if (!f->elem ||
            (compatible && f->elem != t && !coerce_possible(t, f->elem, COERCE_IMPLICIT) &&
             coerce_possible(f->elem, t, COERCE_IMPLICIT)))
            f->elem = t;
        else if (f->elem != t && !(compatible && coerce_possible(t, f->elem, COERCE_IMPLICIT)))
            return false;
    }
    return !f->range || f->elem == range_type_of(f->range).subtype;
}

static bool fits(const struct binder *casts, const struct candidate *c, const uint32_t *types,
                 uint32_t n)
{
    struct family f;
    for (uint32_t i = 0; i < n; i++)
        if (!coerce_possible(types[i], c->types[i], COERCE_IMPLICIT) &&
            !(casts && coerce_find_user_cast(casts, types[i], c->types[i], COERCE_IMPLICIT, NULL)))
            return false;
    return read_family(true, c->types, types, n, &f) && read_family(false, c->types, types, n, &f);
}

/* Keeps the candidates with the highest score (if any scores). */
static void keep_best(struct choice *choice, const uint32_t *types, uint32_t n,
                      bool count_preferred)
{
    uint32_t best = 0, kept = 0;
    for (uint32_t c = 0; c < choice->n; c++) {
        uint32_t score = 0;
        for (uint32_t i = 0; i < n; i++) {
            if (types[i] == TYPE_UNKNOWN)
                continue;
            uint32_t want = candidate_declared(&choice->items[c])[i];
            score +=
                want == types[i] || (count_preferred && is_preferred(want, category_of(types[i])));
        }
        if (score > best || c == 0) {
            best = score;
            kept = 0;
        }
        if (score == best)
            choice->items[kept++] = choice->items[c];
    }
    choice->n = kept;
}

/* For the unknown at position i: the category its candidates agree on ('S' wins), or 0. */
static char slot_category(const struct choice *choice, uint32_t i, bool *preferred)
{
    char category = 0;
    bool conflict = false;
    *preferred = false;
    for (uint32_t c = 0; c < choice->n; c++) {
        uint32_t type = choice->items[c].types[i];
        char here = category_of(type);
        bool pref = is_preferred(candidate_declared(&choice->items[c])[i], here);
        if (category == 0) {
            category = here;
            *preferred = pref;
        } else if (here == category) {
            *preferred |= pref;
        } else if (here == 'S') {
            category = 'S';
            *preferred = pref;
        } else if (category != 'S') {
            conflict = true;
        }
    }
    return conflict && category != 'S' ? 0 : category;
}

static void choose_for_unknowns(struct choice *choice, const uint32_t *types, uint32_t n)
{
    char categories[ARGS_MAX];
    bool preferred[ARGS_MAX];
    for (uint32_t i = 0; i < n; i++) {
        if (types[i] != TYPE_UNKNOWN)
            continue;
        categories[i] = slot_category(choice, i, &preferred[i]);
        if (categories[i] == 0)
            return;
    }
    struct choice filtered;
    filtered.n = 0;
    for (uint32_t c = 0; c < choice->n; c++) {
        bool keep = true;
        for (uint32_t i = 0; i < n && keep; i++) {
            if (types[i] != TYPE_UNKNOWN)
                continue;
            uint32_t type = choice->items[c].types[i];
            char here = category_of(type);
            uint32_t declared = candidate_declared(&choice->items[c])[i];
            keep = here == categories[i] && (!preferred[i] || is_preferred(declared, here));
        }
        if (keep)
            filtered.items[filtered.n++] = choice->items[c];
    }
    if (filtered.n)
        *choice = filtered;
}

/* Last resort: all known arguments have one type; take the unknowns for that type too. */
static void choose_as_known(struct choice *choice, const uint32_t *types, uint32_t n)
{
    uint32_t known = TYPE_UNKNOWN;
    for (uint32_t i = 0; i < n; i++) {
        if (types[i] == TYPE_UNKNOWN)
            continue;
        if (known != TYPE_UNKNOWN && known != types[i])
            return;
        known = types[i];
    }
    if (known == TYPE_UNKNOWN)
        return;
    uint32_t found = 0, at = 0, as_known[ARGS_MAX];
    for (uint32_t i = 0; i < n; i++)
        as_known[i] = known;
    for (uint32_t c = 0; c < choice->n; c++) {
        if (fits(NULL, &choice->items[c], as_known, n)) {
            found++;
            at = c;
        }
    }
    if (found == 1) {
        choice->items[0] = choice->items[at];
        choice->n = 1;
    }
}

static bool fits_as_parents(const struct binder *b, const struct candidate *c,
                            const uint32_t *types, uint32_t n)
{
    uint32_t *converted = NULL;
    for (uint32_t i = 0; i < n; i++) {
        if (!coerce_parent_applies(b, types[i], c->types[i]))
            continue;
        converted = converted ? converted : arena_memdup(b->arena, types, n * sizeof *types);
        converted[i] = c->types[i];
    }
    return converted && fits(b, c, converted, n);
}

static void narrow_to_best(struct choice *choice, const uint32_t *types, uint32_t n)
{
    bool unknowns = false;
    for (uint32_t i = 0; i < n; i++)
        unknowns |= types[i] == TYPE_UNKNOWN;
    if (choice->n > 1)
        keep_best(choice, types, n, false);
    if (choice->n > 1)
        keep_best(choice, types, n, true);
    if (choice->n > 1 && unknowns)
        choose_for_unknowns(choice, types, n);
    if (choice->n > 1 && unknowns)
        choose_as_known(choice, types, n);
}

/* Narrows `choice` to one, or leaves 0 (none fits) or several (ambiguous). */
/* Returns `b` if the database may have casts of its own, and otherwise NULL. */
static const struct binder *find_casts(const struct binder *b)
{
    return b->casts || catalog_view_next(b->view, CLASS_CAST, &(uint64_t){0}) ? b : NULL;
}

void resolve_select(const struct binder *b, struct choice *choice, const uint32_t *types,
                    uint32_t n)
{
    const struct binder *casts = find_casts(b);
    bool has_row = false;
    for (uint32_t i = 0; i < n; i++)
        has_row |= type_is_named_row(types[i]);

    /* The first `direct` candidates need no conversion of a row to its parent's type. */
    uint32_t kept = 0, direct = 0;
    for (uint32_t c = 0; c < choice->n; c++) {
        struct candidate candidate = choice->items[c];
        if (fits(casts, &candidate, types, n)) {
            choice->items[kept++] = choice->items[direct];
            choice->items[direct++] = candidate;
        } else if (has_row && fits_as_parents(b, &candidate, types, n)) {
            choice->items[kept++] = candidate;
        }
    }
    choice->n = direct && b->view_depth ? direct : kept;

    size_t direct_bytes = direct * sizeof *choice->items;
    const struct candidate *preferred =
        direct && direct < choice->n ? arena_memdup(b->arena, choice->items, direct_bytes) : NULL;
    narrow_to_best(choice, types, n);
    if (choice->n == 1 || !preferred)
        return;

    /* No call that a released version resolves may become ambiguous. */
    memcpy(choice->items, preferred, direct_bytes);
    choice->n = direct;
    narrow_to_best(choice, types, n);
}

/* ---- operators ---- */

static const char *last_name(const struct ast_list *name)
{
    return ast_string_at(name, name->count - 1);
}

static const struct oper_info *exact_oper(const char *name, uint32_t left, uint32_t right)
{
    if (left == TYPE_UNKNOWN && right != TYPE_UNKNOWN)
        left = right;
    else if (right == TYPE_UNKNOWN && left != TYPE_UNKNOWN && left != 0)
        right = left;
    return oper_exact(name, left, right);
}

/* The extension intarray repeats the array operators @>, <@ and &&. Only a qualified name selects
 * its versions, so that creating the extension does not change what stored expressions mean. */
static bool needs_schema(const struct oper_info *o)
{
    return o->left == TYPE_INT4_ARRAY && o->right == TYPE_INT4_ARRAY && o->result == TYPE_BOOL;
}

static bool is_candidate(const struct binder *b, const struct oper_info *o, const char *schema)
{
    return needs_schema(o) ? schema && catalog_builtin_is_in(b->view, o->oid, schema)
                           : catalog_builtin_schema(b->view, o->oid) != 0;
}

static bool accepts_operands(const struct oper_info *o, uint32_t left, uint32_t right)
{
    return (!left || coerce_possible(left, o->left, COERCE_IMPLICIT)) &&
           coerce_possible(right, o->right, COERCE_IMPLICIT);
}

static const struct oper_info *choose_oper(struct binder *b, const char *schema, const char *name,
                                           uint32_t left, uint32_t right, bool *ambiguous)
{
    *ambiguous = false;
    const struct oper_info *exact = exact_oper(name, left, right);
    if (exact && is_candidate(b, exact, schema))
        return exact;
    struct choice choice_here, *choice = &choice_here;
    choice->n = 0;

    /* The types rule out most operators of extensions, which saves a catalog lookup for each. */
    bool has_only_builtin_casts =
        !find_casts(b) && !type_is_named_row(left) && !type_is_named_row(right);
    uint32_t first, count = oper_find(name, strlen(name), &first);
    for (uint32_t i = 0; i < count && choice->n < CANDIDATES_MAX; i++) {
        const struct oper_info *o = oper_by_name(first + i);
        if ((o->left == 0) != (left == 0) ||
            (has_only_builtin_casts && !accepts_operands(o, left, right)) ||
            !is_candidate(b, o, schema))
            continue;
        uint32_t *types = arena_array(b->arena, uint32_t, 2);
        types[0] = left ? o->left : o->right;
        types[1] = o->right;
        choice->items[choice->n++] = (struct candidate){.oper = o, .types = types};
    }
    const uint32_t given[2] = {left ? left : right, right};
    resolve_select(b, choice, given, left ? 2 : 1);
    *ambiguous = choice->n > 1;
    return choice->n == 1 ? choice->items[0].oper : NULL;
}

const struct oper_info *resolve_find_compiled_oper(struct binder *b, const char *name,
                                                   uint32_t left, uint32_t right)
{
    bool ambiguous;
    return choose_oper(b, NULL, name, left, right, &ambiguous);
}

static int report_no_oper(struct binder *b, const char *name, struct expr *left, struct expr *right,
                          bool ambiguous, const struct ast_node *at, struct err *err)
{
    const char *text = arena_printf(b->arena, "%s %s", name, type_name(right->type, b->arena));
    if (left)
        text = arena_printf(b->arena, "%s %s", type_name(left->type, b->arena), text);
    if (ambiguous) {
        err_set(err, ERR_AMBIGUOUS_FUNCTION, "operator is not unique: %s", text);
        err_hint(err, "Could not choose a best candidate operator. You might need to add explicit "
                      "type casts.");
    } else {
        err_set(err, ERR_UNDEFINED_FUNCTION, "operator does not exist: %s", text);
        err_hint(
            err,
            left ? "No operator matches the given name and argument types. You might need to add "
                   "explicit type casts."
                 : "No operator matches the given name and argument type. You might need to add an "
                   "explicit type cast.");
    }
    return bind_error(b, at, err);
}

/* What anyelement and its kin stand for, given the actual types. */
uint32_t resolve_polymorphic(const uint32_t *declared, struct expr *const *args, uint32_t n,
                             uint32_t result)
{
    uint32_t actual[ARGS_MAX];
    struct family f;
    for (uint32_t i = 0; i < n; i++)
        actual[i] = args[i]->type;
    (void)read_family(is_compatible_family(result), declared, actual, n, &f);
    uint32_t elem = f.elem;
    struct range_type range = range_type_of(f.range ? f.range : elem);
    if (!elem)
        return result == TYPE_ANYARRAY || result == TYPE_ANYCOMPATIBLEARRAY ? TYPE_TEXT_ARRAY
               : result == TYPE_ANYELEMENT || result == TYPE_ANYCOMPATIBLE  ? TYPE_TEXT
                                                                            : result;
    switch (result) {
    case TYPE_ANYELEMENT:
    case TYPE_ANYNONARRAY:
    case TYPE_ANYENUM:
    case TYPE_ANYCOMPATIBLE:
    case TYPE_ANYCOMPATIBLENONARRAY:
        return elem;
    case TYPE_ANYARRAY:
    case TYPE_ANYCOMPATIBLEARRAY:
        return type_info(elem) ? array_type_of(elem) : result;
    case TYPE_ANYRANGE:
    case TYPE_ANYCOMPATIBLERANGE:
        return range.range ? range.range : result;
    case TYPE_ANYMULTIRANGE:
    case TYPE_ANYCOMPATIBLEMULTIRANGE:
        return range.range ? range.multirange : result;
    default:
        return result;
    }
}

/* Arrays are equal where their items are; json has no equality. */
static int refuse_equality(struct binder *b, uint32_t type, const struct ast_node *at,
                           struct err *err)
{
    err_set(err, ERR_UNDEFINED_FUNCTION, "could not identify an equality operator for type %s",
            type_name(type, b->arena));
    return bind_error(b, at, err);
}

static int apply_oper(struct binder *b, const char *schema, const char *name, struct expr *left,
                      struct expr *right, const struct ast_node *at, struct expr **out,
                      struct err *err)
{
    if (strcmp(name, "!=") == 0)
        name = "<>";
    bool ambiguous;
    const struct oper_info *o =
        choose_oper(b, schema, name, left ? left->type : 0, right->type, &ambiguous);
    if (!o)
        return report_no_oper(b, name, left, right, ambiguous, at, err);
    bind_use_extension(b, o->oid);
    bind_version_use_oper(b, o);
    struct expr *given[2] = {left, right};
    const uint32_t declared[2] = {o->left, o->right};
    for (int i = left ? 0 : 1; i < 2; i++) {
        uint32_t want =
            resolve_polymorphic(declared, left ? given : given + 1, left ? 2 : 1, declared[i]);
        int rc = coerce_to(b, given[i], want, -1, COERCE_IMPLICIT, &given[i], err);
        if (rc)
            return rc;
    }
    if (o->left == TYPE_ANYARRAY && o->right == TYPE_ANYARRAY && given[1]->type == TYPE_JSON_ARRAY)
        return refuse_equality(b, TYPE_JSON, NULL, err);
    const struct func_info *func = func_info(o->func);
    if (!func || !func->kernel) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "operator %s for %s is not supported", name,
                type_name(right->type, b->arena));
        return bind_error(b, at, err);
    }
    if (!b->view->is_trusted)
        bind_access_call(b, o->func);
    *out = expr_oper(b->arena, o, given[0], given[1]);
    (*out)->type =
        resolve_polymorphic(declared, left ? given : given + 1, left ? 2 : 1, (*out)->type);
    if (at && b->opt->text)
        (*out)->position = (int32_t)at->at + 1;
    return 0;
}

int resolve_oper_name(struct binder *b, const char *name, struct expr *left, struct expr *right,
                      const struct ast_node *at, struct expr **out, struct err *err)
{
    return apply_oper(b, NULL, name, left, right, at, out, err);
}

static bool has_operator(struct binder *b, const char *schema, const char *name)
{
    uint32_t first, count = oper_find(name, strlen(name), &first);
    for (uint32_t i = 0; i < count; i++)
        if (catalog_builtin_is_in(b->view, oper_by_name(first + i)->oid, schema))
            return true;
    return false;
}

int resolve_compiled_oper(struct binder *b, const struct ast_list *name, struct expr *left,
                          struct expr *right, const struct ast_node *at, struct expr **out,
                          struct err *err)
{
    const char *schema = name->count > 1 ? ast_string_at(name, name->count - 2) : NULL;
    if (schema && !has_operator(b, schema, last_name(name))) {
        err_set(err, ERR_UNDEFINED_FUNCTION, "operator does not exist: %s.%s", schema,
                last_name(name));
        return bind_error(b, at, err);
    }
    return apply_oper(b, schema, last_name(name), left, right, at, out, err);
}

uint32_t resolve_right_type(struct binder *b, const struct ast_list *name, uint32_t left)
{
    bool ambiguous;
    if (left == TYPE_UNKNOWN)
        return TYPE_TEXT;
    const struct oper_info *o =
        choose_oper(b, NULL, last_name(name), left, TYPE_UNKNOWN, &ambiguous);
    bool is_other = o && o->right != o->left && !(type_info(o->right)->flags & TYPE_PSEUDO);
    return is_other ? o->right : left;
}

int resolve_equal(struct binder *b, uint32_t type, uint32_t *func, uint32_t *oper,
                  const struct ast_node *at, struct err *err)
{
    const struct opclass_info *c = opclass_default(403, type);
    const struct oper_info *o = c ? oper_info(c->eq) : oper_exact("=", type, type);
    if (!o || type == TYPE_JSON_ARRAY ||
        (type_is_user(type) && !catalog_type_is_ordered(b->view, type)))
        return refuse_equality(b, type, at, err);
    *func = o->func;
    if (oper)
        *oper = o->oid;
    return 0;
}
