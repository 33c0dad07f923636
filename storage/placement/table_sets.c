/* table_sets.c: finds related tables with a union-find structure. */
#include "storage/placement/table_sets.h"

#include "base/hashmap.h"

enum {
    USED_PER_TIE = 20,
    WRITTEN_PER_TIE = 2,
    WRITTEN_TOGETHER_MIN = 20, /* Fewer samples than this may be chance. */
    LOOKUP_SCHEMAS = 3,
    LOOKUP_USES_PER_WRITE = 50,
};

struct table_facts {
    uint32_t leader; /* The next table toward the representative of its set. */
    uint32_t sample_count, written_count;
    uint32_t last_sample; /* The last sample that was counted, plus 1. */
    uint32_t other_schema_count;
    uint64_t other_schemas[LOOKUP_SCHEMAS];
};

struct edge {
    uint32_t a, b;
    uint32_t used_count, written_count;
    bool has_foreign_key;
};

struct finder {
    const struct load_model *m;
    struct table_facts *tables;
    struct intmap edges;
};

static struct edge *find_edge(struct finder *f, uint32_t a, uint32_t b)
{
    uint64_t key = a < b ? (uint64_t)a << 32 | b : (uint64_t)b << 32 | a;
    struct edge *edge = intmap_get(&f->edges, key);
    if (!edge) {
        edge = arena_new(f->m->arena, struct edge);
        *edge = (struct edge){.a = a, .b = b};
        intmap_put(&f->edges, key, edge);
    }
    return edge;
}

static bool writes_table(const struct load_use *first, const struct load_use *end, uint32_t table)
{
    for (const struct load_use *use = first; use < end; use++)
        if (use->table == table && use->flags & KV_ACCESS_WRITES)
            return true;
    return false;
}

/* Each table is paired with one of them, which is a written one if possible. */
static void count_sample(struct finder *f, const struct load_use *first, const struct load_use *end)
{
    uint32_t anchor = MOVE_NO_TABLE;
    bool is_anchor_written = false;
    for (const struct load_use *use = first; use < end && !is_anchor_written; use++) {
        if (use->table == MOVE_NO_TABLE)
            continue;
        anchor = use->table;
        is_anchor_written = use->flags & KV_ACCESS_WRITES;
    }
    for (const struct load_use *use = first; use < end; use++) {
        if (use->table == MOVE_NO_TABLE || f->tables[use->table].last_sample == use->sample + 1)
            continue;
        struct table_facts *t = &f->tables[use->table];
        bool is_written = writes_table(use, end, use->table);
        t->last_sample = use->sample + 1;
        t->sample_count++;
        t->written_count += is_written;
        if (use->table == anchor)
            continue;
        struct edge *edge = find_edge(f, anchor, use->table);
        edge->used_count++;
        edge->written_count += is_written;
    }
}

static bool is_tied(const struct finder *f, const struct edge *edge, enum table_tie tie)
{
    uint32_t a = f->tables[edge->a].sample_count;
    uint32_t b = f->tables[edge->b].sample_count;
    uint32_t fewer = a < b ? a : b;
    if (tie == TIE_WRITES)
        return edge->written_count >= WRITTEN_TOGETHER_MIN &&
               edge->written_count * WRITTEN_PER_TIE >= fewer;
    return edge->has_foreign_key || edge->used_count * USED_PER_TIE >= fewer;
}

static void note_other_schema(struct finder *f, uint32_t table, uint32_t other)
{
    const struct move_table *tables = f->m->view->tables;
    struct table_facts *t = &f->tables[table];
    bool is_known = tables[other].schema == tables[table].schema;
    for (uint32_t i = 0; i < t->other_schema_count; i++)
        is_known |= t->other_schemas[i] == tables[other].schema;
    if (!is_known && t->other_schema_count < LOOKUP_SCHEMAS)
        t->other_schemas[t->other_schema_count++] = tables[other].schema;
}

static void find_edges(struct finder *f)
{
    const struct load_model *m = f->m;
    for (uint32_t first = 0, end = 0; first < m->use_count; first = end) {
        while (end < m->use_count && m->uses[end].sample == m->uses[first].sample)
            end++;
        count_sample(f, m->uses + first, m->uses + end);
    }
    for (uint32_t i = 0; i < m->view->foreign_key_count; i++) {
        const struct move_foreign_key *key = &m->view->foreign_keys[i];
        find_edge(f, key->child, key->parent)->has_foreign_key = true;
    }
    for (size_t i = 0; i < f->edges.entry_count; i++) {
        const struct edge *edge = f->edges.entries[i].value;
        if (!is_tied(f, edge, TIE_USE))
            continue;
        note_other_schema(f, edge->a, edge->b);
        note_other_schema(f, edge->b, edge->a);
    }
}

static bool is_lookup(const struct table_facts *t)
{
    return t->other_schema_count == LOOKUP_SCHEMAS &&
           t->written_count * LOOKUP_USES_PER_WRITE <= t->sample_count;
}

static uint32_t find_leader(struct finder *f, uint32_t table)
{
    while (f->tables[table].leader != table)
        table = f->tables[table].leader = f->tables[f->tables[table].leader].leader;
    return table;
}

/* The table with the lowest index represents a set. */
static void unite(struct finder *f, uint32_t a, uint32_t b)
{
    a = find_leader(f, a);
    b = find_leader(f, b);
    f->tables[a > b ? a : b].leader = a > b ? b : a;
}

static void unite_by_edges(struct finder *f, enum table_tie tie)
{
    const struct move_table *tables = f->m->view->tables;
    for (size_t i = 0; i < f->edges.entry_count; i++) {
        const struct edge *edge = f->edges.entries[i].value;
        bool is_shared = tables[edge->a].schema != tables[edge->b].schema &&
                         (is_lookup(&f->tables[edge->a]) || is_lookup(&f->tables[edge->b]));
        if (!is_shared && is_tied(f, edge, tie))
            unite(f, edge->a, edge->b);
    }
}

static void unite_by_schema(struct finder *f)
{
    const struct move_view *v = f->m->view;
    struct intmap schemas = {0};
    for (uint32_t i = 0; i < v->table_count; i++) {
        const struct move_table *other = intmap_put(&schemas, v->tables[i].schema, &v->tables[i]);
        if (other)
            unite(f, i, (uint32_t)(other - v->tables));
    }
    intmap_done(&schemas);
}

static struct table_sets list_sets(struct finder *f)
{
    struct arena *arena = f->m->arena;
    uint32_t table_count = f->m->view->table_count;
    struct table_sets out = {.sets = arena_array(arena, struct table_set, table_count + 1),
                             .set_of_table = arena_array(arena, uint32_t, table_count + 1)};
    uint32_t *members = arena_array(arena, uint32_t, table_count + 1);
    for (uint32_t i = 0; i < table_count; i++) {
        uint32_t leader = find_leader(f, i);
        out.set_of_table[i] = leader == i ? out.count++ : out.set_of_table[leader];
        out.sets[out.set_of_table[i]].table_count++;
    }
    for (struct table_set *set = out.sets; set < out.sets + out.count; set++) {
        set->tables = members;
        members += set->table_count;
        set->table_count = 0;
    }
    for (uint32_t i = 0; i < table_count; i++) {
        struct table_set *set = &out.sets[out.set_of_table[i]];
        set->tables[set->table_count++] = i;
        if (f->tables[i].sample_count > set->sample_count)
            set->sample_count = f->tables[i].sample_count;
    }
    return out;
}

void table_sets_find(const struct load_model *m, struct table_sets by_tie[TIE_COUNT])
{
    const struct move_view *v = m->view;
    struct finder f = {.m = m,
                       .tables = arena_array(m->arena, struct table_facts, v->table_count + 1)};
    for (uint32_t i = 0; i < v->table_count; i++)
        f.tables[i].leader = i;
    for (uint32_t i = 0; i < v->table_count; i++)
        if (v->tables[i].root != MOVE_NO_TABLE)
            unite(&f, i, v->tables[i].root);
    find_edges(&f);
    unite_by_edges(&f, TIE_WRITES);
    by_tie[TIE_WRITES] = list_sets(&f);
    unite_by_edges(&f, TIE_USE);
    by_tie[TIE_USE] = list_sets(&f);
    unite_by_schema(&f);
    by_tie[TIE_SCHEMA] = list_sets(&f);
    intmap_done(&f.edges);
}
