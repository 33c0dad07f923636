/* zone_cache.c: loads time zones on first use and caches them. */
#include "server/session/zone_cache.h"

#include <stdlib.h>
#include <string.h>

#include "base/hashmap.h"
#include "base/lock.h"
#include "base/mem.h"
#include "base/runtime/env.h"
#include "base/runtime/task.h"
#include "types/type/datetime/tz.h"

enum { NAME_BYTES = 64 };

struct named_zone {
    const char *name; /* The name as it is spelled in the file system. */
    bool is_read;
    const struct tz *zone; /* NULL if the file is not a valid time zone file. */
};

struct zone_cache {
    struct zone_cache *node; /* The node's cache, which may be this one. */
    struct env *env;
    struct lock lock;
    struct arena arena;
    struct hashmap named;   /* Maps a lowercase zone name to its struct named_zone. */
    struct hashmap defined; /* Maps a POSIX rule or a fixed offset to its struct tz. */
    bool has_listing;       /* False in the simulator, which cannot list the files. */
};

static void copy_in_lower_case(const char *name, size_t len, char *out)
{
    for (size_t i = 0; i < len; i++)
        out[i] = (char)(name[i] >= 'A' && name[i] <= 'Z' ? name[i] - 'A' + 'a' : name[i]);
}

static struct named_zone *add_name(struct zone_cache *zones, const char *name, size_t len)
{
    struct named_zone *entry = arena_new(&zones->arena, struct named_zone);
    char *key = arena_alloc(&zones->arena, len + 1);
    entry->name = arena_strndup(&zones->arena, name, len);
    copy_in_lower_case(name, len, key);
    hashmap_put(&zones->named, key, len, entry);
    return entry;
}

/* The files are small and nearly always in the page cache, so the calling thread reads them. */
static bool read_file(struct env *env, const char *name, struct buf *out)
{
    struct task thread;
    enum fs_result result;
    struct err err;
    task_init_thread(&thread, env);
    return !env_zoneinfo(&thread, name, out, &result, &err) && result == FS_OK;
}

struct zone_cache *zone_cache_create_local(struct zone_cache *node, struct mem_account *account)
{
    struct zone_cache *zones = mem_zalloc(1, sizeof *zones);
    zones->node = node;
    lock_init(&zones->lock);
    arena_init(&zones->arena, account);
    hashmap_init(&zones->named);
    hashmap_init(&zones->defined);
    return zones;
}

struct zone_cache *zone_cache_create(struct env *env)
{
    struct zone_cache *zones = zone_cache_create_local(NULL, NULL);
    struct buf names = {0};
    zones->node = zones;
    zones->env = env;
    zones->has_listing = read_file(env, "", &names) && names.len;
    for (const char *name = buf_text(&names), *end; (end = strchr(name, '\n')); name = end + 1)
        add_name(zones, name, (size_t)(end - name));
    buf_done(&names);
    return zones;
}

void zone_cache_destroy(struct zone_cache *zones)
{
    if (!zones)
        return;
    hashmap_done(&zones->named);
    hashmap_done(&zones->defined);
    arena_done(&zones->arena);
    lock_done(&zones->lock);
    free(zones);
}

/* Adds a named zone if its file exists, when the zone files cannot be listed. The name must then
 * match the file name in letter case. */
static struct named_zone *add_unlisted(struct zone_cache *zones, const char *name, size_t len)
{
    char path[NAME_BYTES] = "";
    struct buf data = {0};
    memcpy(path, name, len);
    bool exists = !strstr(path, "//") && read_file(zones->env, path, &data);
    buf_done(&data);
    return exists ? add_name(zones, name, len) : NULL;
}

const struct tz *zone_cache_find(struct zone_cache *zones, const char *name, size_t len)
{
    struct zone_cache *node = zones->node;
    char key[NAME_BYTES];
    if (!len || len >= sizeof key)
        return NULL;
    copy_in_lower_case(name, len, key);
    lock_take(&node->lock);
    struct named_zone *entry = hashmap_get(&node->named, key, len);
    if (!entry && !node->has_listing)
        entry = add_unlisted(node, name, len);
    if (entry && !entry->is_read) {
        struct buf data = {0};
        entry->is_read = read_file(node->env, entry->name, &data);
        if (entry->is_read)
            entry->zone = tz_parse(entry->name, data.data, data.len, &node->arena);
        buf_done(&data);
    }
    const struct tz *zone = entry ? entry->zone : NULL;
    lock_give(&node->lock);
    return zone;
}

/* Finds or adds a client-defined zone. `rule` is a POSIX rule, or NULL for the fixed offset
 * `seconds_east`. */
static int define_zone(struct zone_cache *zones, const char *rule, int32_t seconds_east,
                       const struct tz **out, struct err *err)
{
    const void *key = rule ? (const void *)rule : (const uint32_t[]){0, (uint32_t)seconds_east};
    size_t key_len = rule ? strlen(rule) : 2 * sizeof(uint32_t);
    const struct tz *zone = hashmap_get(&zones->defined, key, key_len);
    if (!zone && zones->defined.count >= ZONE_CACHE_DEFINED_MAX) {
        err_set(err, ERR_CONFIGURATION_LIMIT_EXCEEDED,
                "the session has set more than %d different time zone offsets and rules",
                ZONE_CACHE_DEFINED_MAX);
        return err_hint(err, "Use AT TIME ZONE or the name of a zone, or open a new session.");
    }
    if (!zone) {
        lock_take(&zones->lock); /* The node's arena is shared with zone_cache_find. */
        zone =
            rule ? tz_posix(rule, key_len, &zones->arena) : tz_fixed(seconds_east, &zones->arena);
        if (zone)
            hashmap_put(&zones->defined, arena_memdup(&zones->arena, key, key_len), key_len,
                        (void *)zone);
        lock_give(&zones->lock);
    }
    *out = zone;
    return 0;
}

int zone_cache_define(struct zone_cache *zones, const char *rule, const struct tz **out,
                      struct err *err)
{
    *out = NULL;
    char upper[NAME_BYTES] = "";
    if (strlen(rule) >= sizeof upper)
        return 0;
    for (size_t i = 0; rule[i]; i++)
        upper[i] = (char)(rule[i] >= 'a' && rule[i] <= 'z' ? rule[i] - 'a' + 'A' : rule[i]);
    return define_zone(zones, upper, 0, out, err);
}

int zone_cache_define_fixed(struct zone_cache *zones, int32_t seconds_east, const struct tz **out,
                            struct err *err)
{
    return define_zone(zones, NULL, seconds_east, out, err);
}
