#include "storage/placement/table_load.h"

#include <stdlib.h>

#include "base/mem.h"

enum { WARM_PER_HOT = 8, SMOOTHING = 4 /* rounds: one answer that is late breaks no streak */ };

struct table_heat {
    uint64_t requests; /* of this round */
    double per_second;
    mono_ns hot_since, warm_at; /* 0: it is not, was not */
};

void heat_forget(struct heat_map *map)
{
    for (size_t i = 0; i < map->tables.entry_count; i++)
        free(map->tables.entries[i].value);
    intmap_done(&map->tables);
    *map = (struct heat_map){0};
}

void heat_count(struct heat_map *map, uint64_t table, uint64_t requests)
{
    struct table_heat *t = intmap_get(&map->tables, table);
    if (!t) {
        t = mem_zalloc(1, sizeof *t);
        intmap_put(&map->tables, table, t);
    }
    t->requests += requests;
}

static void judge(struct table_heat *t, double limit, double seconds, mono_ns now)
{
    t->per_second += ((double)t->requests / seconds - t->per_second) / SMOOTHING;
    t->requests = 0;
    if (limit > 0 && t->per_second * WARM_PER_HOT > limit)
        t->warm_at = now;
    if (limit <= 0 || t->per_second <= limit)
        t->hot_since = 0;
    else if (!t->hot_since)
        t->hot_since = now;
}

static bool is_remembered(const struct heat_map *map, const struct table_heat *t)
{
    bool may_cool = map->limits.cold_ns != HEAT_NEVER;
    return t->per_second >= 1 ||
           (may_cool && t->warm_at && map->round_at - t->warm_at < map->limits.cold_ns);
}

void heat_end_round(struct heat_map *map, const struct heat_limits *limits, mono_ns now)
{
    bool is_first = !map->began_at; /* its counts are of nobody knows how long */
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
            judge(entry.value, (double)limits->per_second, seconds, now);
        if (!is_remembered(map, entry.value))
            free(intmap_remove(&map->tables, entry.key));
    }
}

enum heat heat_of(const struct heat_map *map, uint64_t table)
{
    const struct table_heat *t = intmap_get(&map->tables, table);
    if (t && t->hot_since && map->round_at - t->hot_since >= map->limits.hot_ns)
        return HEAT_HOT;
    mono_ns warm_at = t && t->warm_at ? t->warm_at : map->began_at;
    return map->round_at > warm_at && map->round_at - warm_at >= map->limits.cold_ns ? HEAT_COLD
                                                                                     : HEAT_MILD;
}
