/* abbrev_set.h: the values of timezone_abbreviations. Each changes a few of the default ones. */
#ifndef CAIRN_TYPES_TYPE_DATETIME_ABBREV_SET_H
#define CAIRN_TYPES_TYPE_DATETIME_ABBREV_SET_H

#include "types/type/datetime/tz.h"

enum abbrev_set { ABBREV_SET_DEFAULT, ABBREV_SET_AUSTRALIA, ABBREV_SET_INDIA, ABBREV_SET_COUNT };

/* Returns the set with this name, or ABBREV_SET_COUNT if there is none. */
enum abbrev_set abbrev_set_named(const char *name);
/* Looks up an abbreviation, ignoring case. Returns false if the set does not have it. */
bool abbrev_set_find(enum abbrev_set set, const char *name, size_t len, int32_t *seconds_east,
                     bool *is_dst);
/* Returns the set's first abbreviation that sorts after `previous`, or NULL if there is none. */
const char *abbrev_set_next(enum abbrev_set set, const char *previous, struct tz_offset *out);

#endif
