/* tablespace_record.h: the part of the membership record that describes tablespaces.
 *
 * A tablespace occupies a *slot*, and a data group belongs to one slot for life. Slot 0 is the
 * default tablespace. Dropping a tablespace frees its slot, and the next new tablespace takes it
 * over with its empty groups.
 *
 *     per node: sized region | u8 slots | per slot from 1 on: u32 tablespace, policy |
 *     per data group: u8 slot, set of read-only replicas (node_set_put)
 */
#ifndef CAIRN_STORAGE_TABLET_TABLESPACE_RECORD_H
#define CAIRN_STORAGE_TABLET_TABLESPACE_RECORD_H

#include "storage/tablet/node_set.h"
#include "storage/tablet/place.h"
#include "storage/tablet/place_policy.h"

struct store_identity;

struct tablespace_slot {
    uint32_t tablespace; /* It is TABLESPACE_DROPPED if the slot is free. */
    struct place_policy policy;
};

/* A zeroed record has only the default tablespace. */
struct tablespace_record {
    uint8_t last_slot;
    struct tablespace_slot slots[1 + TABLESPACES_MAX];
    /* These are indexed by group ID. */
    uint8_t slot_of[2 + PLACE_DATA_GROUPS_MAX];
    struct node_set readers[2 + PLACE_DATA_GROUPS_MAX];
};

/* Returns the first slot that has the tablespace, or -1. */
int tablespace_record_find(const struct tablespace_record *record, uint32_t tablespace);
/* Returns the number of data groups in the slot, including those that accept no tablets yet. */
uint32_t tablespace_record_count_groups(const struct store_identity *id, uint32_t slot);

/* Returns whether the identity has anything that the section would store. */
bool tablespace_record_is_needed(const struct store_identity *id);
void tablespace_record_put(struct buf *out, const struct store_identity *id);
/* Reads the section into an identity whose nodes and holders have been read. Returns false if it is
 * invalid. */
bool tablespace_record_take(struct buf_reader *in, struct store_identity *id);

#endif
