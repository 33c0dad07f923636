/* access_system.c: scans of system tables.
 *
 * The rows of a system table are generated from the catalog. A condition on an OID, a name or a
 * schema is passed to the generator, which then looks the objects up as if by an index. All
 * conditions stay in the scan's filter.
 *
 * The object key is an OID or an array of OIDs. The name key is a name[], or a text[] with one LIKE
 * pattern. A scan has at most one of the two keys, and that key's column is its first output.
 */
#include <math.h>
#include <string.h>

#include "base/config/optimization.h"
#include "planner/catalog/system_table.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/node/estimate.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/collator_tag.h"

/* Assumed row counts for system tables. The catalog has no statistics, and a cached plan outlives
 * many catalog changes. A table that supports key lookups is assumed to be large, because a lookup
 * in a small table costs little more than a scan. */
enum { SYSTEM_ROWS = 200, KEYED_ROWS = 10000, SCHEMA_ROWS = 40, NAME_ROWS = 20, PART_ROWS = 5 };

enum { PARAMETER_VALUES = 5 };

/* What a condition says about one column of the table. */
struct condition {
    const struct expr *column;
    struct expr *value; /* It has the form that the key of the column needs. */
    uint32_t n_values;
    bool is_pattern;
    uint32_t term; /* The position of the condition among the scan's terms. */
};

static bool is_textual(uint32_t type)
{
    return type == TYPE_NAME || type_compares_alike(type, TYPE_TEXT);
}

static bool suits_column(const struct expr *column, uint32_t type)
{
    return column->type == TYPE_NAME ? is_textual(type) : type_compares_alike(type, TYPE_OID);
}

/* Returns the column of the scanned table that `e` reads unchanged, or NULL. */
static const struct expr *find_column(const struct pnode *n, const struct expr *e)
{
    e = expr_bare(e);
    if (e->op == EXPR_FUNC && (e->func == FN_TEXT_NAME || e->func == FN_VARCHAR_NAME))
        e = expr_bare(e->args[0]);
    return e->op == EXPR_COLUMN && e->rel == n->rel->number ? e : NULL;
}

static enum system_key key_of(const struct pnode *n, const struct expr *column)
{
    return system_table_key(n->rel->object->oid, n->rel->columns[column->index].attnum);
}

static struct expr *make_array(struct planner *p, uint32_t element, struct expr **values,
                               uint32_t n)
{
    struct expr *array = expr_new(p->arena, EXPR_ARRAY, array_type_of(element), -1, n);
    for (uint32_t i = 0; i < n; i++) {
        array->args[i] = expr_new(p->arena, EXPR_RELABEL, element, -1, 1);
        array->args[i]->args[0] = values[i];
    }
    return array;
}

/* Returns the name in a constant regular expression of the form ^(name)$, which psql and pg_dump
 * send, or NULL. */
static struct expr *read_regex(struct planner *p, const struct expr *e)
{
    e = expr_bare(e);
    if (e->op != EXPR_CONST || e->value.null)
        return NULL;
    const struct bytes_view *bytes = &e->value.u.bytes;
    uint32_t skipped = collator_tag_length(view_data(bytes), bytes->len);
    const char *text =
        arena_strndup(p->arena, (const char *)view_data(bytes) + skipped, bytes->len - skipped);
    if (strncmp(text, "^(", 2) != 0)
        return NULL;
    size_t len = strcspn(text + 2, "\\^$.|?*+()[]{}");
    struct datum name = datum_bytes(text + 2, (uint32_t)len);
    return strcmp(text + 2 + len, ")$") == 0 ? expr_const(p->arena, TYPE_TEXT, -1, &name) : NULL;
}

static bool is_equality(const struct expr *term)
{
    return term->oper && !term->sub && oper_strategy(term->oper) == STRATEGY_EQ;
}

/* If `term` says that a column has one of some values, appends them to `values`. Returns false if
 * it does not, or if c->column is already another column. */
static bool read_values(struct planner *p, const struct pnode *n, const struct expr *term,
                        struct expr **values, struct condition *c)
{
    bool is_regex = term->op == EXPR_FUNC && term->func == FN_NAMEREGEXEQ;
    if (!is_regex && !((term->op == EXPR_FUNC || term->op == EXPR_IN) && is_equality(term)))
        return false;
    uint32_t side = term->op == EXPR_FUNC && !is_regex && !find_column(n, term->args[0]);
    const struct expr *column = find_column(n, term->args[side]);
    if (!column || (c->column && c->column->index != column->index))
        return false;
    c->column = column;
    for (uint32_t i = 0; i < term->n_args; i++) {
        if (i == side)
            continue;
        struct expr *value = is_regex ? read_regex(p, term->args[i]) : term->args[i];
        if (!value || !suits_column(column, value->type))
            return false;
        values[c->n_values++] = value;
    }
    return true;
}

static bool read_alternatives(struct planner *p, const struct pnode *n, struct expr *term,
                              struct condition *c)
{
    struct expr **arms = term->op == EXPR_OR ? term->args : &term;
    uint32_t n_arms = term->op == EXPR_OR ? term->n_args : 1, room = 1;
    for (uint32_t i = 0; i < n_arms; i++)
        room += arms[i]->n_args;
    struct expr **values = arena_array(p->arena, struct expr *, room);
    for (uint32_t i = 0; i < n_arms; i++)
        if (!read_values(p, n, arms[i], values, c))
            return false;
    if (!c->column)
        return false;
    if (key_of(n, c->column) == SYSTEM_KEY_NAME)
        c->value = make_array(p, TYPE_NAME, values, c->n_values);
    else
        c->value = c->n_values > 1 ? make_array(p, TYPE_OID, values, c->n_values) : values[0];
    return true;
}

static bool read_array(struct planner *p, const struct pnode *n, const struct expr *term,
                       struct condition *c)
{
    c->column = find_column(n, term->args[0]);
    c->value = term->args[1];
    c->n_values = PARAMETER_VALUES;
    if (!is_equality(term) || !c->column ||
        !suits_column(c->column, array_element_type(c->value->type)))
        return false;
    if (c->column->type == TYPE_NAME) {
        c->value = expr_new(p->arena, EXPR_CAST_ARRAY, array_type_of(TYPE_NAME), -1, 1);
        c->value->args[0] = term->args[1];
    }
    return true;
}

static bool read_pattern(struct planner *p, const struct pnode *n, const struct expr *term,
                         struct condition *c)
{
    const struct expr *pattern = expr_bare(term->args[1]);
    if (pattern->op == EXPR_CONST && !pattern->value.null && pattern->value.u.bytes.len &&
        strchr("%_", *view_data(&pattern->value.u.bytes)))
        return false;
    c->column = find_column(n, term->args[0]);
    c->value = make_array(p, TYPE_TEXT, term->args + 1, 1);
    c->n_values = 1;
    c->is_pattern = true;
    return c->column && key_of(n, c->column) == SYSTEM_KEY_NAME &&
           !(expr_traits(pattern) & EXPR_HAS_OUTER);
}

/* Returns the key that `term` gives a value for, and describes the term in *c. */
static enum system_key read_condition(struct planner *p, const struct pnode *n, struct expr *term,
                                      struct condition *c)
{
    bool is_like =
        term->op == EXPR_FUNC && (term->func == FN_NAMELIKE || term->func == FN_TEXTLIKE);
    bool is_read = is_like                      ? read_pattern(p, n, term, c)
                   : term->op == EXPR_ANY_ARRAY ? read_array(p, n, term, c)
                                                : read_alternatives(p, n, term, c);
    if (!is_read || !is_known_before(p, c->value))
        return SYSTEM_KEY_NONE;
    enum system_key key = key_of(n, c->column);
    const struct expr *value = expr_bare(c->value);
    /* A condition such as typrelid = 0 holds for many objects. */
    bool is_zero = key == SYSTEM_KEY_OBJECT && c->n_values == 1 && value->op == EXPR_CONST &&
                   !value->value.null && !value->value.u.i64;
    bool takes_lists = key != SYSTEM_KEY_SCHEMA && system_table_has_keys(n->rel->object->oid);
    return is_zero || (c->n_values > 1 && !takes_lists) ? SYSTEM_KEY_NONE : key;
}

/* Sets best[key] to the condition with the fewest values for each key that the scan should use. */
static void choose_conditions(struct planner *p, const struct pnode *n, struct condition *best)
{
    for (uint32_t i = 0; OPTIMIZATION(catalog_lookup) && i < n->n_terms; i++) {
        struct condition c = {.term = i};
        enum system_key key = read_condition(p, n, n->terms[i], &c);
        if (key != SYSTEM_KEY_NONE && (!best[key].value || best[key].is_pattern ||
                                       (!c.is_pattern && c.n_values < best[key].n_values)))
            best[key] = c;
    }
    if (best[SYSTEM_KEY_OBJECT].value)
        best[SYSTEM_KEY_NAME] = (struct condition){0};
}

static void move_to_front(struct pnode *n, const struct expr *column)
{
    for (uint32_t i = 1; i < n->n_outs; i++) {
        struct expr *out = n->outs[i];
        uint32_t id = n->ids[i];
        if (out->index != column->index)
            continue;
        n->outs[i] = n->outs[0];
        n->ids[i] = n->ids[0];
        n->outs[0] = out;
        n->ids[0] = id;
    }
}

static double count_rows_per_key(uint32_t table_oid, enum system_key key)
{
    if (key == SYSTEM_KEY_OBJECT)
        return system_table_lists_parts(table_oid) ? PART_ROWS : 1;
    if (key == SYSTEM_KEY_NAME)
        return table_oid == CLASS_NAMESPACE ? 1 : NAME_ROWS;
    return SCHEMA_ROWS;
}

static double count_generated_rows(const struct pnode *n)
{
    struct expr *const *keys = n->catalog_keys;
    uint32_t table_oid = n->rel->object->oid;
    enum {
        PG_ENUM = 3501
    }; /* Unlike the tables that it is joined with, it has no built-in rows. */
    if (!keys && table_oid == PG_ENUM)
        return SCHEMA_ROWS;
    if (!keys)
        return system_table_has_keys(table_oid) ? KEYED_ROWS : SYSTEM_ROWS;
    if (keys[SYSTEM_KEY_OBJECT] || (keys[SYSTEM_KEY_NAME] && keys[SYSTEM_KEY_SCHEMA]))
        return count_rows_per_key(table_oid, SYSTEM_KEY_OBJECT);
    return count_rows_per_key(table_oid,
                              keys[SYSTEM_KEY_NAME] ? SYSTEM_KEY_NAME : SYSTEM_KEY_SCHEMA);
}

double system_key_distinct(const struct planner *p, const struct expr *e)
{
    e = expr_bare(e);
    const struct rel *rel = e->op == EXPR_COLUMN ? bind_rel(p->b, e->rel) : NULL;
    if (!rel || rel->kind != REL_TABLE || !rel->object->relation->system ||
        !system_table_has_keys(rel->object->oid))
        return 0;
    enum system_key key = system_table_key(rel->object->oid, rel->columns[e->index].attnum);
    return key == SYSTEM_KEY_NONE ? 0 : KEYED_ROWS / count_rows_per_key(rel->object->oid, key);
}

struct pnode *plan_system_scan(struct planner *p, struct rel *rel, struct expr **terms,
                               uint32_t n_terms)
{
    struct pnode *n = node_new(p, PLAN_OP_CATALOG_SCAN, NULL, NULL);
    n->rel = rel;
    n->ids = arena_array(p->arena, uint32_t, rel->n_columns + 1);
    n->outs = arena_array(p->arena, struct expr *, rel->n_columns + 1);
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        bool is_used = p->used[rel->number][i / 64] >> (i % 64) & 1;
        /* If no column is used, output the first one so that the rows can still be counted. */
        if (!is_used && (n->n_outs || i + 1 < rel->n_columns))
            continue;
        const struct rel_column *c = &rel->columns[is_used ? i : 0];
        n->ids[n->n_ids++] = (uint32_t)c->attnum;
        n->outs[n->n_outs++] =
            expr_column(p->arena, rel->number, is_used ? i : 0, c->type, c->typmod);
    }
    n->terms = terms;
    n->n_terms = n_terms;
    n->catalog_keys = arena_array(p->arena, struct expr *, SYSTEM_KEY_COUNT);
    struct expr **others = arena_array(p->arena, struct expr *, n_terms + 1);
    struct condition best[SYSTEM_KEY_COUNT] = {0};
    uint32_t n_others = 0, n_values = 1;
    choose_conditions(p, n, best);
    for (uint32_t i = 0; i < n_terms; i++) {
        int key = SYSTEM_KEY_OBJECT;
        while (key < SYSTEM_KEY_COUNT && (!best[key].value || best[key].term != i))
            key++;
        if (key == SYSTEM_KEY_COUNT) {
            others[n_others++] = terms[i];
            continue;
        }
        n->catalog_keys[key] = best[key].value;
        n_values *= best[key].n_values;
        if (key != SYSTEM_KEY_SCHEMA)
            move_to_front(n, best[key].column);
    }
    if (n_others == n_terms)
        n->catalog_keys = NULL;
    n->scanned = fmin(count_generated_rows(n) * n_values, KEYED_ROWS);
    /* Conditions next to a key lookup usually just describe the object being looked up, so assume
     * that at least half of the rows pass them. */
    double share = fmax(terms_selectivity(p, others, n_others), n->catalog_keys ? 0.5 : 0);
    n->rows = fmax(n->scanned * share, 1);
    node_price(p, n);
    return n;
}
