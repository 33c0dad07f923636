/* reference_set.h: the reference tables that a node knows (storage/kv_reference.h). The set decides
 * only which leases the node asks for and looks for, so an outdated one is harmless. Any core may
 * call these functions. */
#ifndef CAIRN_STORAGE_TXN_GROUP_REFERENCE_SET_H
#define CAIRN_STORAGE_TXN_GROUP_REFERENCE_SET_H

#include <stdatomic.h>

#include "base/buf.h"
#include "base/lock.h"

/* A reference table, and one of the groups that store it. */
struct reference {
    uint64_t table;
    uint32_t group;
};

struct reference_set {
    _Atomic bool is_used; /* Whether the set has members. */
    struct lock lock;
    struct buf members; /* An array of struct reference, sorted by group and table. */
};

/* `set` must be zeroed. */
void reference_set_init(struct reference_set *set);
void reference_set_done(struct reference_set *set);
/* Replaces the members with an array of struct reference, which may be unsorted and repetitive. */
void reference_set_replace(struct reference_set *set, struct buf *take_members);
bool reference_set_has(struct reference_set *set, uint32_t group, uint64_t table);
/* Appends the IDs of the group's reference tables to an array of uint64_t. */
void reference_set_list(struct reference_set *set, uint32_t group, struct buf *out);

#endif
