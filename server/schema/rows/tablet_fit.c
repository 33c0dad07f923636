/* tablet_fit.c: compares local tablets with the catalog. */
#include "server/schema/rows/tablet_fit.h"

#include "planner/catalog/physical.h"
#include "raft/raft.h"
#include "storage/kv_temp.h"

int tablet_list_read(struct task *task, struct sql_node *node, struct arena *arena,
                     struct tablet_list *out, struct err *err)
{
    return store_status(task, node->store, arena, &out->groups, &out->n, err);
}

static const struct store_tablet_status *find_tablet(const struct store_group_status *g,
                                                     uint64_t storage, uint32_t shard)
{
    uint32_t lo = 0, hi = g->n_tablets; /* The tablets are sorted by physical table ID and shard. */
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        const struct store_tablet_status *t = &g->tablets[mid];
        if (t->storage < storage || (t->storage == storage && t->shard < shard))
            lo = mid + 1;
        else
            hi = mid;
    }
    const struct store_tablet_status *t = &g->tablets[lo];
    return lo < g->n_tablets && t->storage == storage && t->shard == shard ? t : NULL;
}

static enum fit_trust trust_in(const struct store_group_status *g)
{
    return !g->current ? TRUST_NONE : g->role == RAFT_LEADER ? TRUST_LEADER : TRUST_FOLLOWER;
}

struct tablet_fit tablet_fit_of(const struct tablet_list *all, const struct kv_schema *schema)
{
    struct tablet_fit fit = {.trust = TRUST_LEADER, .newest = schema->version};
    for (size_t i = 0; i < all->n && !kv_is_temp(schema->id); i++) {
        const struct store_group_status *g = &all->groups[i];
        for (uint32_t shard = 0; shard < schema->n_shards; shard++) {
            if (schema->groups[shard] != g->group_id)
                continue;
            const struct store_tablet_status *t = find_tablet(g, schema->id, shard);
            if (t && t->version == schema->version)
                continue;
            fit.missing |= !t;
            fit.other |= t != NULL;
            if (trust_in(g) < fit.trust)
                fit.trust = trust_in(g);
            if (t && t->version > fit.newest)
                fit.newest = t->version;
        }
    }
    return fit;
}

static bool has_its_key(const struct cat_relation *r, const struct cat_index *x,
                        struct arena *arena)
{
    struct phys_part *parts;
    uint32_t n = phys_key(r, x, arena, &parts);
    bool same = n == x->schema->n_key;
    for (uint32_t k = 0; k < n && same; k++)
        same = x->schema->columns[x->schema->key[k].column].id == parts[k].column_id;
    return same;
}

bool tablet_index_fits(const struct tablet_list *all, const struct cat_relation *r,
                       const struct cat_index *x, struct arena *arena, enum fit_trust *trust)
{
    struct tablet_fit fit = tablet_fit_of(all, x->schema);
    if (fit.trust < *trust)
        *trust = fit.trust;
    return !fit.missing && !fit.other && has_its_key(r, x, arena);
}

bool tablet_table_fits(const struct tablet_list *all, const struct cat_relation *r,
                       struct arena *arena, enum fit_trust *trust)
{
    struct tablet_fit fit = tablet_fit_of(all, r->schema);
    bool fits = !fit.missing && !fit.other;
    *trust = fit.trust;
    for (uint32_t i = phys_primary(r) ? 1 : 0; i < r->n_indexes; i++)
        fits &= tablet_index_fits(all, r, &r->indexes[i], arena, trust);
    return fits;
}
