/* recovery_record.h: the part of the membership record that describes the Raft groups that were
 * recovered after losing their majority (membership.md, M14 to M18). The functions do no I/O.
 *
 * It is the last part of an encoded identity, and is absent if no group was ever recovered:
 *
 *     the set `unaware` (node_set_put) | u32 count | count x (u32 group | u16 epoch | u8 phase)
 */
#ifndef CAIRN_STORAGE_TABLET_RECOVERY_RECORD_H
#define CAIRN_STORAGE_TABLET_RECOVERY_RECORD_H

#include "base/cluster_version.h"
#include "storage/tablet/node_set.h"
#include "storage/tablet/place.h"

enum {
    RECOVERY_EPOCH_MAX = INT16_MAX,
    RECOVERY_INDEX_SHIFT = 48, /* The log of an epoch starts at the epoch shifted by this. */
};

enum recovery_phase {
    RECOVERY_NONE,
    RECOVERY_FENCING,  /* The nodes are learning of the new epoch. No replica may lead. */
    RECOVERY_STARTING, /* The group's only assigned node starts the new epoch. */
};

struct recovery_record {
    /* These two arrays are indexed by group ID. The epoch counts the group's recoveries. */
    uint16_t epochs[2 + PLACE_DATA_GROUPS_MAX];
    uint8_t phases[2 + PLACE_DATA_GROUPS_MAX];
    /* The nodes that may not know all epochs, and may therefore lead a group in an old one. */
    struct node_set unaware;
};

void recovery_record_put(struct buf *out, const struct recovery_record *record, uint32_t n_groups);
/* Decodes the rest of `in` into a zeroed record. Returns false if the input is malformed. */
bool recovery_record_take(struct buf_reader *in, struct recovery_record *record, uint32_t n_groups);
/* Returns whether the recovery of any group is still in progress. */
bool recovery_record_is_busy(const struct recovery_record *record, uint32_t n_groups);

#endif
