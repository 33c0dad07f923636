/* access_keys.c: access paths that first collect a set of table keys, similar to PostgreSQL's
 * bitmap scans. The results of inverted index searches are intersected, and the results of any
 * indexes for the arms of an OR are united. A condition on ctid gives keys without an index. */
#include <string.h>

#include "planner/bind/collate.h"
#include "planner/bind/leakproof.h"
#include "planner/catalog/index_kind.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/access/access_nearest.h"
#include "planner/opt/node/box_terms.h"
#include "planner/plan/plan_index.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/type_module.h"

enum { DEPTH_MAX = 6, PARTS_MAX = 64, UNIONS_MAX = 4 };

/* The assumed selectivity of an inverted index search. Statistics describe whole values, not their
 * elements or words. Without better information the search is assumed to be selective, since the
 * index was created for it. */
#define SHARE_UNKNOWN 0.005
/* The cost in microseconds of evaluating a searchable condition on one row. The first is for a
 * stored array or document, and the second for one that must be computed first. */
#define COST_TEST_COLUMN 0.15
#define COST_TEST_EXPRESSION 3.0

struct finder {
    struct planner *p;
    const struct search *s;
    uint32_t n_indexes;
    const struct cat_index **indexes; /* The inverted indexes that the query can use. */
    struct key_scans *out;
};

/* ---- one condition ---- */

/* Returns the name of the operator of `term`, commuted if necessary so that the index key is on its
 * left. Returns NULL if there is no such operator. */
static const char *name_operator(const struct expr *term, int key_side)
{
    const struct oper_info *oper = oper_info(term->oper);
    if (oper && key_side == 1)
        oper = oper_info(oper->commutator);
    return oper ? oper->name : NULL;
}

/* Returns whether the search would match every row. This happens if the operand yields no index
 * keys, such as '{}' or '%'. */
static bool finds_all(struct planner *p, const struct item_support *way, const struct psearch *s)
{
    const struct expr *operand = expr_bare(s->operand);
    struct item_search *items;
    struct err ignored;
    if (operand->op != EXPR_CONST || operand->value.null || s->each)
        return false;
    struct item_condition c = {
        .oper = s->oper, .type = s->operand->type, .operand = operand->value, .arena = p->arena};
    return way->search(&c, &items, &ignored) != 0 || items->kind == ITEM_EVERY;
}

static bool fit_operand(struct planner *p, struct psearch *s)
{
    const struct item_support *way = item_support_of(index_item_class(s->index, s->key));
    uint32_t type = s->subject->type;
    if (!item_support_has_operator(way, s->oper))
        return false;
    if (way == &item_support_scalar && s->each)
        return array_element_type(s->operand->type) == type;
    if (way == &item_support_scalar && s->operand->type != type)
        s->operand = fit_value(p, s->operand, type);
    return s->operand && !finds_all(p, way, s);
}

/* Returns whether `e` is the indexed expression. Folded text also matches its cast to text, which
 * has the same trigrams. */
static bool is_key(const struct psearch *s, const struct expr *e)
{
    const struct expr *key = expr_bare(s->subject);
    e = expr_bare(e);
    return expr_equal(e, key) ||
           (e->op == EXPR_RELABEL && type_is_folded_text(key->type) &&
            index_item_class(s->index, s->key) && expr_equal(e->args[0], key));
}

static bool is_ascii_constant(const struct expr *e)
{
    bool is_ascii = e->op == EXPR_CONST && e->type == TYPE_TEXT && !e->value.null;
    for (uint32_t i = 0; is_ascii && i < e->value.u.bytes.len; i++)
        is_ascii = view_data(&e->value.u.bytes)[i] < 0x80;
    return is_ascii;
}

/* Under a locale's case mapping, ILIKE has become lower(x) LIKE pattern. Returns x if each match
 * has the pattern's trigrams, and otherwise the operand itself. Trigrams use the simple case
 * mapping, from which ICU's differs beyond ASCII and in languages with a dotless i. */
static const struct expr *peel_case(struct planner *p, const struct expr *term, int side)
{
    const struct expr *e = term->args[side];
    if (side || e->op != EXPR_FUNC || e->func != FN_CAIRN_COLLATED_CASE ||
        !is_ascii_constant(e->args[1]) || e->args[2]->op != EXPR_CONST ||
        e->args[2]->value.u.i32 != COLLATOR_LOWER || strcmp(oper_info(term->oper)->name, "~~") != 0)
        return e;
    const struct bytes_view *text = &e->args[1]->value.u.bytes;
    const char *rules = arena_strndup(p->arena, (const char *)view_data(text), text->len);
    bool agrees = rules[0] == COLLATOR_ASCII[0] || rules[0] == COLLATOR_SIMPLE[0] ||
                  (p->b->has_locale && is_ascii_constant(term->args[1]) &&
                   !strcasestr(rules, "tr") && !strcasestr(rules, "az"));
    return agrees ? e->args[0] : e;
}

static struct psearch *search_box(struct finder *f, struct expr *call, const struct box_term *term,
                                  struct psearch s)
{
    struct planner *p = f->p;
    if (item_support_of(index_item_class(s.index, s.key))->space != term->space ||
        (term->distance && !is_known_before(p, term->distance)))
        return NULL;
    int side = is_key(&s, term->shapes[1]);
    if (!is_key(&s, term->shapes[side]) || !is_known_before(p, term->shapes[!side]))
        return NULL;
    s.oper = "&&";
    s.operand = term->shapes[!side];
    s.distance = term->distance;
    s.share = term_selectivity(p, call);
    f->out->row_cost += COST_TEST_COLUMN;
    return arena_memdup(p->arena, &s, sizeof s);
}

static struct psearch *search_key(struct finder *f, struct expr *term, const struct cat_index *x,
                                  uint32_t k)
{
    struct planner *p = f->p;
    struct psearch s = {.kind = PLAN_SEARCH_ITEMS,
                        .index = x,
                        .key = k,
                        .subject = index_trees(p, f->s->rel, x)->keys[k],
                        .each = term->op == EXPR_ANY_ARRAY};
    struct box_term box;
    if (box_term_read(term, &box))
        return search_box(f, term, &box, s);
    for (int side = 0; side < (s.each ? 1 : 2); side++) {
        s.operand = term->args[1 - side];
        s.oper = name_operator(term, side);
        if (!s.oper || !(is_key(&s, term->args[side]) || is_key(&s, peel_case(p, term, side))) ||
            !is_known_before(p, s.operand) || !fit_operand(p, &s))
            continue;
        s.share = term_selectivity(p, term);
        if (index_item_class(x, k) && (s.share < 0.3 || !rel_known(p, f->s->rel)->stats ||
                                       expr_bare(s.operand)->op != EXPR_CONST))
            s.share = s.share < SHARE_UNKNOWN ? s.share : SHARE_UNKNOWN;
        if (index_item_class(x, k))
            f->out->row_cost += x->keys[k].attnum ? COST_TEST_COLUMN : COST_TEST_EXPRESSION;
        return arena_memdup(p->arena, &s, sizeof s);
    }
    return NULL;
}

const struct index_paths index_paths_inverted = {.search_key = search_key,
                                                 .plan_nearest = nearest_plan_shapes};

static struct psearch *search_ctid(struct finder *f, const struct expr *term, int side)
{
    struct planner *p = f->p;
    struct psearch s = {
        .kind = PLAN_SEARCH_CTID, .operand = term->args[1 - side], .each = term->op != EXPR_FUNC};
    if (term->op == EXPR_IN) {
        s.operand = expr_new(p->arena, EXPR_ARRAY, TYPE_TID_ARRAY, -1, term->n_args - 1);
        s.operand->args = term->args + 1;
    }
    if (!is_scan_key(p, s.operand))
        return NULL;
    s.share = (s.each ? count_items(s.operand) : 1) / rel_known(p, f->s->rel)->rows;
    return arena_memdup(p->arena, &s, sizeof s);
}

static struct psearch *search_atom(struct finder *f, struct expr *term)
{
    int ctid_side = find_ctid_side(f->p, f->s->rel, term);
    if (ctid_side >= 0)
        return search_ctid(f, term, ctid_side);
    bool binary = (term->op == EXPR_FUNC || term->op == EXPR_ANY_ARRAY) && term->oper &&
                  term->n_args == 2 && !term->sub;
    bool is_searchable = binary || box_term_read(term, &(struct box_term){0});
    struct psearch *found = NULL;
    for (uint32_t i = 0; is_searchable && i < f->n_indexes; i++)
        for (uint32_t k = 0; !found && k < f->indexes[i]->n_keys; k++)
            found = index_paths_of(f->indexes[i])->search_key(f, term, f->indexes[i], k);
    return found;
}

static struct psearch *join_searches(struct planner *p, enum plan_search_kind kind,
                                     struct psearch **parts, uint32_t n)
{
    if (n <= 1)
        return n ? parts[0] : NULL;
    struct psearch *s = arena_new(p->arena, struct psearch);
    *s = (struct psearch){.kind = (uint8_t)kind, .n_parts = n, .parts = parts};
    s->share = kind == PLAN_SEARCH_AND ? 1 : 0;
    for (uint32_t i = 0; i < n; i++)
        s->share =
            kind == PLAN_SEARCH_AND ? s->share * parts[i]->share : s->share + parts[i]->share;
    return s;
}

/* Returns an inverted index search for `term`, or NULL if there is none. Clears *whole if the
 * search covers only part of the condition. */
static struct psearch *search_term(struct finder *f, struct expr *term, uint32_t depth, bool *whole)
{
    if (f->n_indexes == 0 || (term->op != EXPR_AND && term->op != EXPR_OR))
        return search_atom(f, term);
    if (depth == DEPTH_MAX || term->n_args > PARTS_MAX)
        return NULL;
    struct psearch **parts = arena_array(f->p->arena, struct psearch *, term->n_args);
    uint32_t n = 0;
    for (uint32_t i = 0; i < term->n_args; i++) {
        parts[n] = search_term(f, term->args[i], depth + 1, whole);
        if (!parts[n] && term->op == EXPR_OR)
            return NULL;
        *whole &= parts[n] != NULL;
        n += parts[n] != NULL;
    }
    return join_searches(f->p, term->op == EXPR_AND ? PLAN_SEARCH_AND : PLAN_SEARCH_OR, parts, n);
}

/* ---- nodes ---- */

struct pnode *make_key_scan(struct planner *p, const struct search *s, struct psearch *search,
                            struct pnode *child, const bool *applied, const bool *rechecked)
{
    struct pnode *n = node_new(p, PLAN_OP_KEY_SCAN, child, NULL);
    struct expr **rest = arena_array(p->arena, struct expr *, s->n_terms);
    uint32_t n_rest = 0;
    n->rel = s->rel;
    n->schema = s->rel->object->relation->schema;
    n->search = search;
    n->n_order = 0;
    n->terms = arena_array(p->arena, struct expr *, s->n_terms);
    choose_table_columns(p, n, s->rel);
    for (uint32_t t = 0; t < s->n_terms; t++) {
        struct expr *term = applied[t] ? freeze_index_condition(p, s->terms[t]) : s->terms[t];
        if (rechecked && rechecked[t] && (!n_rest || term_may_run_early(p->b, s->terms[t])))
            n->terms[n->n_terms++] = term;
        else
            rest[n_rest++] = term;
    }
    double all = rel_known(p, s->rel)->rows,
           rows = all * terms_selectivity(p, s->terms, s->n_terms);
    n->scanned = (search ? all * search->share : 0) + (child ? child->rows : 0);
    if (search && child && search->narrows_child)
        n->scanned = child->rows * search->share;
    n->rows = n->scanned = n->scanned < 1 ? 1 : n->scanned;
    node_price(p, n);
    n->startup = child ? child->cost : n->startup;
    struct pnode *out = node_filter(p, n, rest, n_rest);
    out->rows = rows < 1 ? 1 : rows < n->scanned ? rows : n->scanned;
    return out;
}

static struct pnode *plan_intersection(struct finder *f, bool *searched)
{
    const struct search *s = f->s;
    struct psearch **parts = arena_array(f->p->arena, struct psearch *, s->n_terms);
    bool *whole = arena_array(f->p->arena, bool, s->n_terms);
    uint32_t n = 0;
    for (uint32_t t = 0; t < s->n_terms && n < PARTS_MAX; t++) {
        whole[t] = true;
        parts[n] = search_term(f, s->terms[t], 0, &whole[t]);
        searched[t] = parts[n] != NULL;
        whole[t] &= searched[t];
        n += searched[t];
    }
    f->out->search = join_searches(f->p, PLAN_SEARCH_AND, parts, n);
    return n ? make_key_scan(f->p, s, f->out->search, NULL, searched, whole) : NULL;
}

/* Plans a scan for the table keys that match `arm`, one arm of the OR in term number `at`. The
 * other terms may narrow its key ranges. Returns NULL if no index helps. */
static struct pnode *plan_arm(struct finder *f, struct expr *arm, uint32_t at)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    split_terms(f->p->arena, arm, &terms, &n, &cap);
    uint32_t n_own = n;
    for (uint32_t t = 0; t < f->s->n_terms; t++)
        if (t != at)
            split_terms(f->p->arena, f->s->terms[t], &terms, &n, &cap);
    return plan_row_keys(f->p, f->s->rel, terms, n, n_own);
}

static struct pnode *plan_union(struct finder *f, uint32_t at)
{
    const struct expr *term = f->s->terms[at];
    struct psearch **parts = arena_array(f->p->arena, struct psearch *, term->n_args);
    struct pnode *child = NULL;
    uint32_t n = 0;
    for (uint32_t i = 0; i < term->n_args; i++) {
        bool whole = true;
        if ((parts[n] = search_term(f, term->args[i], 1, &whole))) {
            n++;
            continue;
        }
        struct pnode *keys = plan_arm(f, term->args[i], at);
        if (!keys)
            return NULL;
        if (child) {
            keys = node_new(f->p, PLAN_OP_APPEND, child, keys);
            keys->rows += keys->child[1]->rows;
            node_price(f->p, keys);
        }
        child = keys;
    }
    f->out->unions[at] = n ? NULL : child;

    bool *applied = arena_array(f->p->arena, bool, f->s->n_terms);
    applied[at] = true;
    struct psearch *search = join_searches(f->p, PLAN_SEARCH_OR, parts, n);
    return make_key_scan(f->p, f->s, search, child, applied, NULL);
}

static void find_indexes(struct finder *f)
{
    const struct search *s = f->s;
    const struct cat_relation *r = s->rel->object->relation;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        if (!index_paths_of(x)->search_key ||
            !index_serves(f->p, s->rel, x, s->terms, s->n_terms) || !index_trees(f->p, s->rel, x))
            continue;
        if (!f->indexes)
            f->indexes = arena_array(f->p->arena, const struct cat_index *, r->n_indexes);
        f->indexes[f->n_indexes++] = x;
    }
}

void plan_key_scans(struct planner *p, const struct search *s, struct key_scans *out)
{
    struct finder f = {.p = p, .s = s, .out = out};
    bool any_or = false, has_ctid = false;
    *out = (struct key_scans){0};
    for (uint32_t t = 0; t < s->n_terms; t++) {
        any_or |= s->terms[t]->op == EXPR_OR;
        has_ctid |= find_ctid_side(p, s->rel, s->terms[t]) >= 0;
    }
    if (s->n_terms)
        find_indexes(&f);
    if (!f.n_indexes && !has_ctid && !any_or)
        return;
    bool *searched = arena_array(p->arena, bool, s->n_terms);
    out->unions = arena_array(p->arena, struct pnode *, s->n_terms);
    out->nodes = arena_array(p->arena, struct pnode *, UNIONS_MAX + 1);
    if ((f.n_indexes || has_ctid) && (out->nodes[0] = plan_intersection(&f, searched)))
        out->n++;
    for (uint32_t t = 0, tried = 0; t < s->n_terms && tried < UNIONS_MAX; t++) {
        if (searched[t] || s->terms[t]->op != EXPR_OR || s->terms[t]->n_args > PARTS_MAX)
            continue;
        tried++;
        out->nodes[out->n] = plan_union(&f, t);
        out->n += out->nodes[out->n] != NULL;
    }
}
