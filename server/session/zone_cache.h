/* zone_cache.h: caches the time zones that a node and its sessions use.
 *
 * Statements on any core hold plain pointers to zones, so a cache frees nothing until it is
 * destroyed. The node's cache is still bounded, because it holds each zone of the system's time
 * zone database at most once and does not remember unknown names. Zones that a client defines by an
 * offset or a POSIX rule are stored in its session's cache or in a statement's memory.
 */
#ifndef CAIRN_SERVER_SESSION_ZONE_CACHE_H
#define CAIRN_SERVER_SESSION_ZONE_CACHE_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

enum { ZONE_CACHE_DEFINED_MAX = 4096 };

struct env;
struct mem_account;
struct tz;
struct zone_cache;

/* Creates the node's cache and reads the names of the system's zones. */
struct zone_cache *zone_cache_create(struct env *env);
/* Creates a session's cache, which takes named zones from the node's. */
struct zone_cache *zone_cache_create_local(struct zone_cache *node, struct mem_account *account);
/* Frees a cache and all its zones. `zones` may be NULL. */
void zone_cache_destroy(struct zone_cache *zones);

/* Returns the system's zone of that name, in any letter case, or NULL. Any core may call it. */
const struct tz *zone_cache_find(struct zone_cache *zones, const char *name, size_t len);
/* Finds or adds the zone for a POSIX rule. Sets *out to NULL if the text is not a valid rule. Fails
 * with configuration_limit_exceeded (53400) if the cache already has ZONE_CACHE_DEFINED_MAX
 * client-defined zones. Only the cache's owner may call it. */
MUST_CHECK int zone_cache_define(struct zone_cache *zones, const char *rule, const struct tz **out,
                                 struct err *err);
/* Finds or adds the zone for a fixed UTC offset. Fails with configuration_limit_exceeded (53400) if
 * the cache already has ZONE_CACHE_DEFINED_MAX client-defined zones. Only the cache's owner may
 * call it. */
MUST_CHECK int zone_cache_define_fixed(struct zone_cache *zones, int32_t seconds_east,
                                       const struct tz **out, struct err *err);

#endif
