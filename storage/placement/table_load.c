/* table_load.c: smoothed request rates of tables. */
#include "storage/placement/table_load.h"

#include <stdlib.h>

#include "base/mem.h"

enum {
    WARM_PER_HOT = 8,
    WARM_PER_CORE = 20,
    SMOOTHING =
        /* The request rate is averaged over about this many measurement rounds, so that one late
         * response does not make a busy table look idle. */
    4
};

struct table_rate {
    uint64_t requests; /* The number of requests in the current measurement round. */
    double per_second;
    double cpu_share; /* See table_load_count_cpu. */
    /* `hot_since` is when the table's request rate rose above the limit, or 0 if it is not above
     * it. `warm_at` is when the rate was last too high for the table to count as cold, or 0 if
     * never. */
    mono_ns hot_since, warm_at;
};

void table_load_reset(struct table_load_map *map)
{
    for (size_t i = 0; i < map->tables.entry_count; i++)
        free(map->tables.entries[i].value);
    intmap_done(&map->tables);
    *map = (struct table_load_map){0};
}

static struct table_rate *find_rate(struct table_load_map *map, uint64_t table)
{
    struct table_rate *t = intmap_get(&map->tables, table);
    if (!t) {
        t = mem_zalloc(1, sizeof *t);
        intmap_put(&map->tables, table, t);
    }
    return t;
}

void table_load_count(struct table_load_map *map, uint64_t table, uint64_t requests)
{
    find_rate(map, table)->requests += requests;
}

void table_load_count_cpu(struct table_load_map *map, uint64_t table, double share)
{
    find_rate(map, table)->cpu_share += share;
}

static void update_rate(struct table_rate *t, double limit, double seconds, mono_ns now)
{
    t->per_second += ((double)t->requests / seconds - t->per_second) / SMOOTHING;
    t->requests = 0;
    if ((limit > 0 && t->per_second * WARM_PER_HOT > limit) || t->cpu_share * WARM_PER_CORE > 1)
        t->warm_at = now;
    t->cpu_share = 0;
    if (limit <= 0 || t->per_second <= limit)
        t->hot_since = 0;
    else if (!t->hot_since)
        t->hot_since = now;
}

static bool is_remembered(const struct table_load_map *map, const struct table_rate *t)
{
    bool may_cool = map->limits.cold_ns != TABLE_LOAD_NEVER;
    return t->per_second >= 1 ||
           (may_cool && t->warm_at && map->round_at - t->warm_at < map->limits.cold_ns);
}

void table_load_end_round(struct table_load_map *map, const struct table_load_limits *limits,
                          mono_ns now)
{
    /* The counts of the first round cover an unknown interval, so they give no rate. */
    bool is_first = !map->began_at;
    if (!is_first && now <= map->round_at)
        return;
    double seconds = (double)(now - map->round_at) / 1e9;
    map->limits = *limits;
    map->round_at = now;
    map->began_at = is_first ? now : map->began_at;
    for (size_t i = 0; i < map->tables.entry_count; i++) {
        struct intmap_entry entry = map->tables.entries[i];
        if (!entry.value)
            continue;
        if (!is_first)
            update_rate(entry.value, (double)limits->per_second, seconds, now);
        if (!is_remembered(map, entry.value))
            free(intmap_remove(&map->tables, entry.key));
    }
}

enum heat table_load_of(const struct table_load_map *map, uint64_t table)
{
    const struct table_rate *t = intmap_get(&map->tables, table);
    if (t && t->hot_since && map->round_at - t->hot_since >= map->limits.hot_ns)
        return TABLE_LOAD_HOT;
    mono_ns warm_at = t && t->warm_at ? t->warm_at : map->began_at;
    return map->round_at > warm_at && map->round_at - warm_at >= map->limits.cold_ns
               ? TABLE_LOAD_COLD
               : TABLE_LOAD_NORMAL;
}

enum heat table_load_recent(const struct table_load_map *map, uint64_t table, uint64_t seconds)
{
    const uint64_t second_ns = 1000000000;
    const struct table_rate *t = intmap_get(&map->tables, table);
    if ((map->round_at - map->began_at) / second_ns < seconds || (t && t->hot_since))
        return TABLE_LOAD_HOT;
    bool was_warm = t && t->warm_at && (map->round_at - t->warm_at) / second_ns < seconds;
    return was_warm ? TABLE_LOAD_NORMAL : TABLE_LOAD_COLD;
}

uint32_t table_load_overload(const struct table_load_map *map, uint64_t table)
{
    const struct table_rate *t = intmap_get(&map->tables, table);
    if (table_load_of(map, table) != TABLE_LOAD_HOT)
        return 0;
    double times = t->per_second / (double)map->limits.per_second;
    return times < UINT32_MAX ? (uint32_t)times : UINT32_MAX;
}
