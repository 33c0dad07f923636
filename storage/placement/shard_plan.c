/* shard_plan.c: finds a family from the keys of sampled transactions, and places its tablets. */
#include "storage/placement/shard_plan.h"

#include <stdlib.h>

#include "base/encoding/key_bucket.h"
#include "storage/tablet/place.h"

enum {
    /* More tablets than cores let a few busy keys be divided evenly. */
    TABLETS_PER_CORE = 2,
    TABLETS_MAX = 256,
    NO_BUCKET = KEY_BUCKETS,
};
/* At least this share of a member's requests has the main key. */
#define ALIGNED_SHARE_MIN 0.7
/* At most this share of the transactions may write in several groups. */
#define DISTRIBUTED_SHARE_MAX 0.3
/* Each tablet reserves this fraction of the average load. */
#define IDLE_TABLET_SHARE 0.1
/* If one tablet got more than this share of the requests, the set could as well move whole. */
#define HOT_TABLET_SHARE 0.6

struct candidate {
    bool is_in_set, is_member;
    double requests, aligned_requests, scattered_requests;
};

struct tablet {
    uint32_t index;
    double requests;
    struct load_use *uses;
};

struct sharding {
    struct load_model *m;
    const struct table_set *set;
    struct candidate *tables;
    uint16_t *main_buckets; /* It is indexed by sample. */
    struct tablet *tablets;
    uint32_t tablet_count;
    double requests, scattered_requests;
    double transactions, distributed_transactions;
};

static bool may_shard(const struct sharding *s, uint32_t table)
{
    const struct move_table *t = &s->m->view->tables[table];
    return s->tables[table].is_in_set && !t->is_fixed && t->bytes <= s->m->view->shard_bytes_max;
}

static bool has_key(const struct sharding *s, const struct load_use *use)
{
    return use->table != MOVE_NO_TABLE && s->tables[use->table].is_in_set &&
           s->m->view->tables[use->table].key_type &&
           !(use->flags & (KV_ACCESS_INDEX | KV_ACCESS_SCATTERS));
}

static const struct load_use *find_sample_end(const struct load_model *m,
                                              const struct load_use *first)
{
    const struct load_use *end = first;
    while (end < m->uses + m->use_count && end->sample == first->sample)
        end++;
    return end;
}

static uint16_t find_main_bucket(const struct sharding *s, const struct load_use *first,
                                 const struct load_use *end)
{
    uint16_t best = NO_BUCKET;
    double most = 0;
    for (const struct load_use *use = first; use < end; use++) {
        double requests = 0;
        for (const struct load_use *other = use; has_key(s, use) && other < end; other++)
            requests += has_key(s, other) && other->bucket == use->bucket ? other->requests : 0;
        best = requests > most ? use->bucket : best;
        most = requests > most ? requests : most;
    }
    return best;
}

/* A table without a key of its own gets its rows' buckets from its foreign key (H3). */
static bool is_aligned(const struct sharding *s, const struct load_use *use)
{
    uint16_t bucket = s->main_buckets[use->sample];
    const struct move_table *t = &s->m->view->tables[use->table];
    bool has_row_id = !t->key_type && use->flags & KV_ACCESS_WRITES;
    if (use->flags == (KV_ACCESS_INDEX | KV_ACCESS_WRITES))
        return !t->has_global_index;
    return !(use->flags & KV_ACCESS_SCATTERS) && (use->bucket == bucket || has_row_id);
}

static bool is_scattered_read(const struct sharding *s, const struct load_use *use)
{
    return !is_aligned(s, use) && !(use->flags & KV_ACCESS_WRITES) &&
           use->flags & (KV_ACCESS_INDEX | KV_ACCESS_SCATTERS);
}

static void count_alignment(struct sharding *s)
{
    const struct load_model *m = s->m;
    const struct load_use *end = m->uses;
    for (const struct load_use *use = m->uses; use < m->uses + m->use_count; use++) {
        if (use == end) {
            end = find_sample_end(m, use);
            s->main_buckets[use->sample] = find_main_bucket(s, use, end);
        }
        if (use->table == MOVE_NO_TABLE)
            continue;
        s->tables[use->table].requests += use->requests;
        s->tables[use->table].aligned_requests += is_aligned(s, use) ? use->requests : 0;
        s->tables[use->table].scattered_requests += is_scattered_read(s, use) ? use->requests : 0;
    }
}

static bool follows_main_key(const struct sharding *s, uint32_t table)
{
    const struct candidate *c = &s->tables[table];
    return may_shard(s, table) && s->m->view->tables[table].key_type && c->requests > 0 &&
           c->aligned_requests >= ALIGNED_SHARE_MIN * c->requests;
}

/* Returns the root for the busiest table that follows the main key. It is the root of that table's
 * family, or else the topmost table that its foreign keys lead to, as in H4. */
static uint32_t choose_root(const struct sharding *s)
{
    const struct move_table *tables = s->m->view->tables;
    uint32_t root = MOVE_NO_TABLE;
    for (const uint32_t *t = s->set->tables; t < s->set->tables + s->set->table_count; t++)
        if (follows_main_key(s, *t) &&
            (root == MOVE_NO_TABLE || s->tables[*t].requests > s->tables[root].requests))
            root = *t;
    for (uint32_t depth = 0; root != MOVE_NO_TABLE && depth < s->set->table_count; depth++) {
        if (tables[root].root != MOVE_NO_TABLE)
            return tables[root].root;
        if (tables[root].parent == MOVE_NO_TABLE || !may_shard(s, tables[root].parent))
            break;
        root = tables[root].parent;
    }
    return root;
}

static bool should_join(const struct sharding *s, uint32_t table, uint32_t root)
{
    const struct move_table *tables = s->m->view->tables;
    const struct move_table *t = &tables[table];
    if (t->root != MOVE_NO_TABLE)
        return t->root == root;
    if (t->parent != MOVE_NO_TABLE && s->tables[t->parent].is_member)
        return true;
    return follows_main_key(s, table) && t->key_type == tables[root].key_type;
}

/* Lists the members, and returns whether all of them may be copied now. */
static bool list_members(struct sharding *s, uint32_t root, struct shard_plan *out)
{
    out->tables = arena_array(s->m->arena, uint32_t, s->set->table_count);
    out->tables[out->table_count++] = root;
    s->tables[root].is_member = true;
    for (uint32_t known_count = 0; known_count < out->table_count;) {
        known_count = out->table_count;
        for (const uint32_t *t = s->set->tables; t < s->set->tables + s->set->table_count; t++) {
            if (s->tables[*t].is_member || !should_join(s, *t, root))
                continue;
            s->tables[*t].is_member = true;
            out->tables[out->table_count++] = *t;
        }
    }
    for (uint32_t i = 0; i < out->table_count; i++)
        if (!may_shard(s, out->tables[i]) || s->m->view->tables[out->tables[i]].has_moved)
            return false;
    return true;
}

/* Assigns a sample's uses of the members to tablets. Returns whether it has any. */
static bool assign_sample(struct sharding *s, struct load_use *first, const struct load_use *end,
                          bool *is_distributed)
{
    bool has_member = false;
    for (struct load_use *use = first; use < end; use++) {
        bool is_member = use->table != MOVE_NO_TABLE && s->tables[use->table].is_member;
        bool is_local = is_member && is_aligned(s, use);
        *is_distributed |= !is_local && use->flags & KV_ACCESS_WRITES;
        if (!is_member)
            continue;
        bool is_scattered = is_scattered_read(s, use);
        uint32_t bucket = is_local ? s->main_buckets[use->sample] : use->bucket;
        struct tablet *tablet = &s->tablets[is_scattered || bucket == NO_BUCKET
                                                ? use->sample % s->tablet_count
                                                : key_bucket_shard(bucket, s->tablet_count)];
        use->next = tablet->uses;
        tablet->uses = use;
        tablet->requests += use->requests;
        s->requests += use->requests;
        s->scattered_requests += is_scattered ? use->requests : 0;
        has_member = true;
    }
    return has_member;
}

static void assign_uses(struct sharding *s)
{
    struct load_model *m = s->m;
    for (uint32_t at = 0; at < m->use_count;) {
        const struct load_use *end = find_sample_end(m, &m->uses[at]);
        double weight = m->view->samples[m->uses[at].sample].weight;
        bool is_distributed = false;
        if (assign_sample(s, &m->uses[at], end, &is_distributed)) {
            s->transactions += weight;
            s->distributed_transactions += is_distributed ? weight : 0;
        }
        at = (uint32_t)(end - m->uses);
    }
}

static int compare_tablets(const void *left, const void *right)
{
    const struct tablet *a = left;
    const struct tablet *b = right;
    if (a->requests != b->requests)
        return a->requests > b->requests ? -1 : 1;
    return a->index < b->index ? -1 : 1;
}

/* Places the busiest tablets first, and returns the number of groups that get any. */
static uint32_t place_tablets(struct sharding *s, double factor, uint32_t group_end,
                              uint32_t *groups)
{
    struct load_model *m = s->m;
    double reserve = IDLE_TABLET_SHARE * s->requests * m->unit_cpu / s->tablet_count;
    bool *is_used = arena_array(m->arena, bool, group_end);
    uint32_t group_count = 0;
    for (uint32_t i = 0; i < s->tablet_count; i++) {
        s->tablets[i].index = i;
        load_model_charge(m, s->tablets[i].uses, 0, -1);
    }
    qsort(s->tablets, s->tablet_count, sizeof *s->tablets, compare_tablets);
    for (const struct tablet *t = s->tablets; t < s->tablets + s->tablet_count; t++) {
        uint32_t group = load_model_choose_group(m, t->uses, 0, factor, group_end);
        if (!group)
            return 0;
        load_model_charge(m, t->uses, group, factor);
        load_model_add_cpu(m, load_model_leader_core(m, group), reserve);
        groups[t->index] = group;
        group_count += !is_used[group];
        is_used[group] = true;
    }
    return group_count;
}

static uint32_t count_tablets(const struct load_model *m, uint32_t root, uint32_t group_end)
{
    uint32_t width = move_view_count_groups(m->view, group_end);
    uint32_t count =
        TABLETS_PER_CORE * (width < m->usable_core_count ? width : m->usable_core_count);
    uint32_t present = m->view->tables[root].tablet_count;
    count = count < TABLETS_MAX ? count : TABLETS_MAX;
    return count > present ? count : present;
}

bool shard_plan_make(struct load_model *m, const struct table_set *set, double factor,
                     uint32_t group_end, struct shard_plan *out)
{
    struct sharding s = {.m = m,
                         .set = set,
                         .tables = arena_array(m->arena, struct candidate, m->view->table_count),
                         .main_buckets = arena_array(m->arena, uint16_t, m->view->sample_count)};
    *out = (struct shard_plan){0};
    for (uint32_t i = 0; i < set->table_count; i++)
        s.tables[set->tables[i]].is_in_set = true;
    count_alignment(&s);
    uint32_t root = choose_root(&s);
    if (root == MOVE_NO_TABLE || !list_members(&s, root, out))
        return false;
    out->tablet_count = s.tablet_count = count_tablets(m, root, group_end);
    out->groups = arena_array(m->arena, uint32_t, s.tablet_count);
    s.tablets = arena_array(m->arena, struct tablet, s.tablet_count);
    assign_uses(&s);
    if (s.requests <= 0 || s.distributed_transactions > DISTRIBUTED_SHARE_MAX * s.transactions)
        return false;
    for (uint32_t i = 0; i < s.tablet_count; i++)
        if (s.tablets[i].requests > HOT_TABLET_SHARE * s.requests)
            return false;
    /* A commit in several groups costs about twice as much, and a scan visits every tablet. */
    factor += s.distributed_transactions / s.transactions +
              s.scattered_requests / s.requests * (s.tablet_count - 1);
    uint32_t group_count = place_tablets(&s, factor, group_end, out->groups);
    for (uint32_t i = 0; i < out->table_count; i++)
        if (group_count <= m->view->tables[out->tables[i]].group_count)
            return false;
    return true;
}

/* ---- joining an existing family ---- */

/* Returns the root of a sharded family that follows the main key, or MOVE_NO_TABLE. */
static uint32_t find_sharded_root(const struct sharding *s, const struct table_set *set)
{
    const struct move_table *tables = s->m->view->tables;
    for (const uint32_t *t = set->tables; t < set->tables + set->table_count; t++) {
        uint32_t root = tables[*t].root;
        if (root != MOVE_NO_TABLE && tables[root].tablet_count > 1 && !tables[root].is_fixed &&
            follows_main_key(s, *t))
            return root;
    }
    return MOVE_NO_TABLE;
}

/* The scans of all tablets must cost less than the commits in two groups do now. */
static bool should_follow(const struct sharding *s, uint32_t table, const struct move_table *root)
{
    const struct move_table *t = &s->m->view->tables[table];
    const struct candidate *c = &s->tables[table];
    return t->root == MOVE_NO_TABLE && t->tablet_count == 1 && !t->has_moved &&
           t->key_type == root->key_type && follows_main_key(s, table) &&
           c->scattered_requests * (root->tablet_count - 1) < c->requests;
}

struct shard_plan *shard_plan_extend(struct load_model *m, const struct table_sets *sets)
{
    struct sharding s = {.m = m,
                         .tables = arena_array(m->arena, struct candidate, m->view->table_count),
                         .main_buckets = arena_array(m->arena, uint16_t, m->view->sample_count)};
    struct shard_plan *plans = arena_array(m->arena, struct shard_plan, sets->count);
    for (uint32_t i = 0; i < m->view->table_count; i++)
        s.tables[i].is_in_set = true;
    count_alignment(&s);
    for (uint32_t i = 0; i < sets->count; i++) {
        const struct table_set *set = &sets->sets[i];
        struct shard_plan *out = &plans[i];
        uint32_t root = find_sharded_root(&s, set);
        if (root == MOVE_NO_TABLE)
            continue;
        out->tables = arena_array(m->arena, uint32_t, set->table_count);
        out->tables[out->table_count++] = root;
        out->tablet_count = m->view->tables[root].tablet_count;
        for (const uint32_t *t = set->tables; t < set->tables + set->table_count; t++)
            if (should_follow(&s, *t, &m->view->tables[root]))
                out->tables[out->table_count++] = *t;
    }
    return plans;
}
