/* place_policy.h: the placement policy of a tablespace, which says in which regions the replicas
 * and the leaders of its Raft groups belong. The functions do no I/O.
 *
 * A region is a set of nodes that were started with the same --region. Zones of different regions
 * are different zones, even if they have the same name. region_rules.h applies a policy to nodes.
 *
 *     policy   u8 survive | list regions | list leaders | list read regions
 *     list     u8 count | sized name, for each region
 *
 * A zeroed policy is only its first byte.
 */
#ifndef CAIRN_STORAGE_TABLET_PLACE_POLICY_H
#define CAIRN_STORAGE_TABLET_PLACE_POLICY_H

#include <stdint.h>

#include "base/err.h"

struct buf;
struct buf_reader;

enum {
    REGION_NAME_SIZE = 64, /* It includes the terminating zero. */
    REGION_LIST_MAX = 5,
    /* The ID of the default tablespace. It has the system group, and no policy of its own. */
    TABLESPACE_DEFAULT = 0,
    /* What store_group_tablespace returns for a group whose tablespace has been dropped. */
    TABLESPACE_DROPPED = 1,
    TABLESPACES_MAX = 63,     /* Those with a policy that can exist at the same time. */
    TABLESPACE_GROUPS_MIN = 3 /* The data groups of a new tablespace. */
};

struct region_list {
    uint8_t count;
    char names[REGION_LIST_MAX][REGION_NAME_SIZE];
};

/* The numbers are stored. */
enum place_survival {
    SURVIVE_ZONE = 1, /* All replicas are in the first region, and fewer than half in each zone. */
    SURVIVE_REGION,   /* Fewer than half of the replicas are in each region. */
};

/* A zeroed policy restricts nothing: the groups are placed like those of the default tablespace. */
struct place_policy {
    enum place_survival survive;
    /* The only regions that may hold voting replicas. Those that the policy does not need take
     * replicas while the others lack live nodes. */
    struct region_list regions;
    /* Leaders go to the first of these that has a live replica. If it is empty, `regions` is used.
     */
    struct region_list leaders;
    /* Each of these gets a read-only replica, unless it has a voting one. */
    struct region_list read_regions;
};

/* Parses names that are separated by commas, with optional spaces. An empty text is an empty list.
 * Fails with invalid_parameter_value (22023), and names `option`, if a name is invalid or repeated
 * or if there are too many. */
int region_list_parse(const char *text, const char *option, struct region_list *out,
                      struct err *err) MUST_CHECK;
/* Appends the names, separated by commas. */
void region_list_print(const struct region_list *list, struct buf *out);
/* Returns the position of the region in the list, or -1. */
int region_list_find(const struct region_list *list, const char *name);

/* Builds a policy from the texts of the options, which may be NULL. If all are, the policy is
 * zeroed. The default of `survive` is "zone". Fails with invalid_parameter_value (22023) if an
 * option is invalid or contradicts another one. It does not look at the nodes. */
int place_policy_parse(const char *regions, const char *leaders, const char *survive,
                       const char *read_regions, struct place_policy *out,
                       struct err *err) MUST_CHECK;
bool place_policy_equal(const struct place_policy *a, const struct place_policy *b);
/* Returns "zone" or "region". */
const char *place_survival_name(enum place_survival survive);

void place_policy_put(struct buf *out, const struct place_policy *policy);
/* Marks the reader as bad unless it has a policy that place_policy_parse would accept. */
void place_policy_take(struct buf_reader *in, struct place_policy *out);

#endif
