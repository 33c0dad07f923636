/* zone_cache.h: the time zones that a node and its sessions have in use.
 *
 * Statements on any core hold plain pointers to zones, so a cache frees nothing before it is
 * destroyed. The node's cache is bounded all the same: it holds only zones of the system's time
 * zone database, each once, and it remembers no unknown names. Zones that a client defines, by an
 * offset or a POSIX rule, are stored in a cache of its session or in the memory of a statement.
 */
#ifndef CAIRN_SERVER_SQL_SESSION_ZONE_CACHE_H
#define CAIRN_SERVER_SQL_SESSION_ZONE_CACHE_H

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
/* Accepts NULL. */
void zone_cache_destroy(struct zone_cache *zones);

/* Returns the system's zone of that name, in any letter case, or NULL. Any core may call it. */
const struct tz *zone_cache_find(struct zone_cache *zones, const char *name, size_t len);
/* Finds or adds the zone of a POSIX rule. *out is NULL if the text is no such rule. Fails with
 * configuration_limit_exceeded (53400) if the cache has ZONE_CACHE_DEFINED_MAX of them already.
 * Only the cache's owner may call this function and the next. */
MUST_CHECK int zone_cache_define(struct zone_cache *zones, const char *rule, const struct tz **out,
                                 struct err *err);
/* Finds or adds the zone of a fixed offset, with the same limit. */
MUST_CHECK int zone_cache_define_fixed(struct zone_cache *zones, int32_t seconds_east,
                                       const struct tz **out, struct err *err);

#endif
