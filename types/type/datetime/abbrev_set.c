/* abbrev_set.c: the differences between PostgreSQL's sets of time zone abbreviations. */
#include "types/type/datetime/abbrev_set.h"

#include <string.h>
#include <strings.h>

static const struct {
    const char *name;
    struct tz_offset changes[7]; /* The list ends with a zeroed entry. */
} sets[ABBREV_SET_COUNT] = {
    [ABBREV_SET_DEFAULT] = {"Default", {{0}}},
    [ABBREV_SET_AUSTRALIA] = {"Australia",
                              {{34200, false, "cst"},
                               {36000, false, "east"},
                               {36000, false, "est"},
                               {34200, false, "sast"},
                               {34200, false, "sat"},
                               {28800, false, "wst"}}},
    [ABBREV_SET_INDIA] = {"India", {{19800, false, "ist"}}},
};

enum abbrev_set abbrev_set_named(const char *name)
{
    enum abbrev_set set = 0;
    while (set < ABBREV_SET_COUNT && strcasecmp(sets[set].name, name) != 0)
        set++;
    return set;
}

bool abbrev_set_find(enum abbrev_set set, const char *name, size_t len, int32_t *seconds_east,
                     bool *is_dst)
{
    for (const struct tz_offset *change = sets[set].changes; change->abbrev; change++) {
        if (strlen(change->abbrev) == len && strncasecmp(change->abbrev, name, len) == 0) {
            *seconds_east = change->seconds;
            *is_dst = change->dst;
            return true;
        }
    }
    return tz_abbrev(name, len, seconds_east, is_dst);
}

const char *abbrev_set_next(enum abbrev_set set, const char *previous, struct tz_offset *out)
{
    const char *next;
    uint32_t i = 0;
    while ((next = tz_abbrev_nth(i, out)) && strcmp(next, previous) <= 0)
        i++;
    for (const struct tz_offset *change = sets[set].changes; change->abbrev; change++) {
        if (strcmp(change->abbrev, previous) > 0 && (!next || strcmp(change->abbrev, next) <= 0)) {
            *out = *change;
            next = change->abbrev;
        }
    }
    return next;
}
