/* custom_settings.h: an immutable map from the names of custom settings to their values.
 *
 * A trigger may set a new name for each row, while savepoints and routines keep earlier snapshots.
 * The map is therefore a persistent AA tree: a change copies one path and shares all other nodes.
 * Names are ordered without regard to case. NULL is the empty map. Any core may hold a reference.
 */
#ifndef CAIRN_SERVER_SESSION_CUSTOM_SETTINGS_H
#define CAIRN_SERVER_SESSION_CUSTOM_SETTINGS_H

#include <stdint.h>

struct custom_settings;

struct session_custom {
    const char *name, *value;
    uint8_t source; /* enum setting_source */
};

struct custom_settings *custom_settings_ref(struct custom_settings *map);
void custom_settings_unref(struct custom_settings *map);
/* Replaces the reference *map by one to a map that also has a copy of `setting`. An existing name
 * keeps its spelling. */
void custom_settings_put(struct custom_settings **map, struct session_custom setting);

uint32_t custom_settings_count(const struct custom_settings *map);
/* Returns the memory of the map, including what it shares with others. */
uint64_t custom_settings_bytes(const struct custom_settings *map);
/* Returns the setting with this name, or NULL. */
const struct session_custom *custom_settings_find(const struct custom_settings *map,
                                                  const char *name);
/* Returns the setting that has `index` others before it, or NULL. */
const struct session_custom *custom_settings_at(const struct custom_settings *map, uint32_t index);
/* Returns the first setting whose name follows `name`, or NULL. */
const struct session_custom *custom_settings_next(const struct custom_settings *map,
                                                  const char *name);
/* Calls `visit` for each name that `map` has and `other` lacks, and skips shared nodes. Stops
 * and returns false when `visit` returns false. */
bool custom_settings_each_added(const struct custom_settings *map,
                                const struct custom_settings *other,
                                bool (*visit)(void *arg, const char *name), void *arg);

#endif
