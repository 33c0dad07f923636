/* value_needs.c: collects the names of the needed columns, and derives the unread ones. */
#include "planner/opt/node/value_needs.h"

#include "base/config/optimization.h"
#include "base/encoding/row_inherit.h"
#include "base/hash.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/relation_part.h"

enum { NAME_BITS = 4096 };

struct value_needs {
    uint64_t names[2][NAME_BITS / 64]; /* A Bloom filter of the needed columns. */
    const struct rel **tables;
    uint32_t table_count, table_capacity;
};

static void add_name(struct value_needs *needs, const char *name)
{
    uint64_t hash = hash_bytes(name, strlen(name), 0);
    bit_set(needs->names[0], hash % NAME_BITS);
    bit_set(needs->names[1], hash / NAME_BITS % NAME_BITS);
}

static bool has_name(const struct value_needs *needs, const char *name)
{
    uint64_t hash = hash_bytes(name, strlen(name), 0);
    return bit_get(needs->names[0], hash % NAME_BITS) &&
           bit_get(needs->names[1], hash / NAME_BITS % NAME_BITS);
}

/* Returns the column's name in the catalog, which an alias does not change. */
static const char *get_name(const struct rel *rel, uint32_t index)
{
    const struct rel_column *column = &rel->columns[index];
    const struct cat_column *stored =
        column->attnum > 0 ? cat_column_at(rel->object->relation, column->attnum) : NULL;
    if (stored && stored->name)
        return stored->name;
    return column->name ? column->name : "";
}

static bool is_table(const struct rel *rel)
{
    return rel && rel->object && rel->object->relation;
}

static bool may_lock_rows(const struct planner *p, const struct query *q)
{
    bool may_lock =
        q->conflict || q->n_ctes || (q->command != PLAN_SELECT && q->command != PLAN_INSERT);
    for (uint32_t r = 0; r < p->b->n_rels && q->command == PLAN_SELECT; r++)
        may_lock |= p->b->rels[r]->lock != KV_LOCK_NONE;
    return may_lock;
}

void value_needs_begin(struct planner *p, const struct query *q)
{
    /* A routine could change a row before the statement writes it. Only whole rows reveal that. */
    if (!p->opt->may_leave_unread || !may_lock_rows(p, q) || !OPTIMIZATION(unread_values) ||
        (p->statement_traits & EXPR_SEES_WRITES))
        return;
    p->value_needs = arena_new(p->arena, struct value_needs);
    for (uint32_t r = 0; r < p->b->n_rels; r++) {
        const struct rel *rel = p->b->rels[r];
        for (uint32_t i = 0; is_table(rel) && i < rel->n_columns; i++)
            if (p->known[r].named_columns >> i % 64 & 1)
                add_name(p->value_needs, get_name(rel, i));
    }
}

static bool add_column(const struct expr *e, void *arg, bool *stop)
{
    struct planner *p = arg;
    const struct rel *rel = e->op == EXPR_COLUMN ? bind_rel(p->b, e->rel) : NULL;
    if (is_table(rel))
        add_name(p->value_needs, get_name(rel, e->index));
    return true;
}

void value_needs_add_expr(struct planner *p, const struct expr *e)
{
    if (p->value_needs)
        expr_walk(e, add_column, p);
}

void value_needs_add_all(struct planner *p)
{
    p->value_needs = NULL;
}

static bool may_change(const struct rel *rel, struct expr *const *set, uint32_t index)
{
    return set &&
           (set[index] ||
            cat_column_at(rel->object->relation, rel->columns[index].attnum)->generated_expr);
}

static bool may_change_index(const struct rel *rel, struct expr *const *set,
                             const struct cat_index *index)
{
    for (uint32_t i = 0; i < rel->n_visible; i++)
        if (may_change(rel, set, i) && index_uses(index, rel->columns[i].attnum))
            return true;
    return false;
}

/* The executor computes no entries for an index with programs if its inputs are unchanged. */
static bool may_skip_index(const struct cat_index *index)
{
    return index->valid && !index->unique && !index->primary && !index->keys->oper &&
           (index->form == INDEX_INVERTED || index->form == INDEX_VECTOR || index->predicate ||
            index_has_expressions(index));
}

static bool is_in_foreign_key(const struct cat_relation *r, int32_t attnum)
{
    for (uint32_t i = 0; i < r->n_constraints; i++)
        for (uint32_t k = 0;
             r->constraints[i].kind == CONTYPE_FOREIGN && k < r->constraints[i].n_columns; k++)
            if (r->constraints[i].columns[k] == attnum)
                return true;
    return false;
}

void value_needs_add_table(struct planner *p, const struct rel *rel, uint8_t command,
                           struct expr *const *set)
{
    struct value_needs *needs = p->value_needs;
    const struct cat_relation *r = rel->object->relation;
    if (!needs)
        return;
    for (uint32_t x = 0; x < r->n_indexes; x++) {
        const struct cat_index *index = &r->indexes[x];
        bool changes = may_change_index(rel, set, index);
        if (changes && index->primary)
            value_needs_add_all(p); /* The row is inserted under its new key. */
        if (!changes && command != PLAN_DELETE && may_skip_index(index))
            continue;
        for (uint32_t i = 0; i < rel->n_visible; i++)
            if (index_uses(index, rel->columns[i].attnum))
                add_name(needs, get_name(rel, i));
    }
    for (uint32_t i = 0; i < rel->n_visible; i++) {
        int32_t attnum = rel->columns[i].attnum;
        if (may_change(rel, set, i) || is_in_foreign_key(r, attnum) ||
            attnum == r->distribution_column)
            add_name(needs, get_name(rel, i));
    }
    if (!r->schema)
        return;
    needs->tables = bind_grow(p->b, needs->tables, needs->table_count, &needs->table_capacity,
                              sizeof(struct rel *));
    needs->tables[needs->table_count++] = arena_memdup(p->arena, rel, sizeof *rel);
}

uint64_t value_needs_find_unread(const struct planner *p, const struct kv_schema *schema)
{
    const struct value_needs *needs = p->value_needs;
    const struct rel *rel = NULL;
    uint64_t unread = 0, needed = 0;
    for (uint32_t i = 0; needs && !rel && schema->id == schema->home && i < needs->table_count; i++)
        if (needs->tables[i]->object->relation->schema->id == schema->id)
            rel = needs->tables[i];
    for (uint32_t i = 0; rel && i < rel->n_visible; i++) {
        const struct rel_column *column = &rel->columns[i];
        if (type_storage(column->type, column->typmod).kind != PHYS_BYTES)
            continue;
        /* Operators convert between the forms of a numeric, so it cannot be a placeholder. */
        if (column->type == TYPE_NUMERIC || has_name(needs, get_name(rel, i)))
            needed |= row_column_bit((uint32_t)column->attnum);
        else
            unread |= row_column_bit((uint32_t)column->attnum);
    }
    return unread & ~needed;
}
