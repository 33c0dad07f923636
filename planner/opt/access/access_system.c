/* access_system.c: scans of system tables.
 *
 * The rows of a system table are generated from the catalog. An equality on an OID, a name or a
 * schema is passed to the generator, which then looks the objects up as if by an index. All
 * conditions stay in the scan's filter.
 */
#include <math.h>

#include "base/config/optimization.h"
#include "planner/catalog/system_table.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/node/estimate.h"

/* Assumed row counts for system tables. The catalog has no statistics, and a cached plan outlives
 * many catalog changes. A table that supports key lookups is assumed to be large, because a lookup
 * in a small table costs little more than a scan. */
enum { SYSTEM_ROWS = 200, KEYED_ROWS = 10000, SCHEMA_ROWS = 40, NAME_ROWS = 20, PART_ROWS = 5 };

static bool suits_key(enum system_key key, uint32_t type)
{
    if (key == SYSTEM_KEY_NAME)
        return type == TYPE_NAME || type_compares_alike(type, TYPE_TEXT);
    return type_compares_alike(type, TYPE_OID);
}

/* If `term` is `key column = value` and that key has no value yet, records the value in
 * n->catalog_keys and returns true. */
static bool read_key(struct planner *p, struct pnode *n, struct expr *term)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
        oper_strategy(term->oper) != STRATEGY_EQ)
        return false;
    for (int side = 0; side < 2; side++) {
        const struct expr *column = expr_bare(term->args[side]);
        struct expr *value = term->args[1 - side];
        if (column->op != EXPR_COLUMN || column->rel != n->rel->number)
            continue;
        enum system_key key =
            system_table_key(n->rel->object->oid, n->rel->columns[column->index].attnum);
        if (key == SYSTEM_KEY_NONE || n->catalog_keys[key] || !suits_key(key, value->type) ||
            !is_known_before(p, value))
            continue;
        n->catalog_keys[key] = value;
        return true;
    }
    return false;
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
    if (!rel || rel->kind != REL_TABLE || !rel->object->relation->system)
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
    uint32_t n_others = 0;
    for (uint32_t i = 0; i < n_terms; i++)
        if (!OPTIMIZATION(catalog_lookup) || !read_key(p, n, terms[i]))
            others[n_others++] = terms[i];
    if (n_others == n_terms)
        n->catalog_keys = NULL;
    n->scanned = count_generated_rows(n);
    /* Conditions next to a key lookup usually just describe the object being looked up, so assume
     * that at least half of the rows pass them. */
    double share = fmax(terms_selectivity(p, others, n_others), n->catalog_keys ? 0.5 : 0);
    n->rows = fmax(n->scanned * share, 1);
    node_price(p, n);
    return n;
}
