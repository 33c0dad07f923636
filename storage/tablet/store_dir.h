/* store_dir.h: a store's directory: who may use it and whose it is.
 *
 *     LOCK       held by the running server
 *     IDENTITY   the file below, replaced as a whole
 *     RESERVE    room for the next IDENTITY: on a full disk it is given up for it
 *     KEYS, KEYS.copy   of an encrypted store (base/crypto/keyring.h)
 *     log/       segments of the write-ahead log (storage/wal)
 *     manifest/ sst/ state/   files of tablets, checkpoints of groups (storage/lsm)
 *     temp/      what statements have no memory for; emptied at every start (executor/spill.h)
 *
 *     IDENTITY (little endian)
 *      0  8 bytes "CAIRNSTO"     8  u32 format version         12  u32 crc32c of everything from 16
 *     16  u8[16] cluster id     32  u32 node id               36  u32 boot epoch
 *     40  u32 data groups       44  u32 nodes               48  u8 complete
  *     49  u32 version of the roster, u32 level of the cluster
 *         with a roster: u32 founders, the sets (node_set_put) aside, spare, leaving and gone, per
 *                   group the set of holders, u32 groups added, u32 closed, per added group the
 *                   set born, u8 replication factor
 *         per node: varint id, sized rpc address, sized sql address, sized http address;
 *                   with a roster: u64 nonce, u32 drained epoch, sized zone, varint generation,
 *                   first group, joined and removed version
 *         If there are regions or tablespaces, bit 1 of `complete` is set, and the section in
 *         tablespace_record.h follows. If a group has been recovered, the section in
 *         recovery_record.h comes last.
 *
 * The decoder also reads the layouts of earlier releases. Format 1 ends its head at offset 49, and
 * format 2 lacks the level. Added groups came with version 7, and zones and the replication factor
 * with 10. Version 11 added the generations and replaced a u64 by node_set_put for each set.
 *
 * The nodes and who holds which group are the roster (membership.md). As long as it is the one the
 * cluster was formed with, version 0, none is written.
 * Rosters travel and are logged in the same bytes; node id and boot epoch mean nothing there.
 *
 * The boot epoch counts the starts of this store. It is raised durably before the store says a word
 * to anybody, so that what an earlier boot promised is never taken for a promise of this one.
 *
 * Invariants
 * 1. Cluster id, node id and where a group was born, once written, never change; `complete`, the
 *    numbers of nodes and of data groups, the roster's version and the level never go back.
 * 2. IDENTITY is replaced atomically; a damaged one is DATA_CORRUPTED, never taken for a fresh
 *    store. A directory without IDENTITY but with a log is refused too.
 *
 * Fails: OBJECT_IN_USE (55006) when another server holds the lock; DATA_CORRUPTED; I/O errors.
 */
#ifndef CAIRN_STORAGE_TABLET_STORE_DIR_H
#define CAIRN_STORAGE_TABLET_STORE_DIR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/cluster_version.h"
#include "base/err.h"
#include "base/runtime/sync.h"
#include "storage/tablet/node_set.h"
#include "storage/tablet/place.h"
#include "storage/tablet/recovery_record.h"
#include "storage/tablet/tablespace_record.h"

struct env;
struct file;
struct task;

enum { STORE_NODES_MAX = NODE_SET_MAX, STORE_ADDRESS_MAX = 120, STORE_IDENTITY_VERSION = 3 };
enum { STORE_ZONE_MAX = 64 };
/* The boot epochs of a node have its generation above their low
 * STORE_BOOT_BITS bits (membership.md, M12). */
enum { STORE_BOOT_BITS = 20, STORE_GENERATION_MAX = 4095 };
/* The nodes that hold replicas all vote only while there are at most
 * this many of them. */
enum { STORE_VOTERS_MAX = 9 };

struct store_node {
    uint32_t id;
    char rpc[STORE_ADDRESS_MAX]; /* host:port; "" = unknown */
    char sql[STORE_ADDRESS_MAX];
    char http[STORE_ADDRESS_MAX];
    uint64_t nonce;         /* of the process that asked to join: it may ask twice */
    uint32_t drained_epoch; /* in this boot it shall lead nothing */
    char zone[STORE_ZONE_MAX]; /* Empty if the node has none (zone_map.h). */
    char region[REGION_NAME_SIZE]; /* Empty if the node has none (place_policy.h). */
    uint32_t generation;       /* How many nodes have had this number before. */
    uint32_t first_group;      /* Groups with a lower ID were born under a former holder. */
    /* The versions of the record that added and removed the node, or 0 if they are not recorded. */
    uint32_t joined_version, removed_version;
};

struct store_roster {
    uint32_t version;    /* 0: as the cluster was formed, and all below is zero */
    uint32_t n_founders; /* the groups began on these (place.h) */
    struct node_set aside;   /* count for no majority of nodes and serve no statements */
    struct node_set spare;   /* serve, but do not count; none of them is aside */
    struct node_set leaving; /* are to go */
    struct node_set gone;    /* until the number is reused; in no other set */
    struct node_set
        holders[1 + PLACE_DATA_GROUPS_MAX]; /* where the replicas of group i + 1 belong */
    uint32_t n_added;  /* the last groups: they were not there when the cluster was formed */
    uint32_t n_closed; /* the last of these: they take no tablets yet */
    struct node_set born[PLACE_DATA_GROUPS_MAX]; /* the first voters of each added group */
    uint8_t replication_factor; /* The replicas of each data group, or 0 for PLACE_REPLICAS. */
    struct recovery_record recovery;
    struct tablespace_record tablespaces;
};

struct store_identity {
    uint8_t cluster_id[16];
    uint32_t node_id;
    uint32_t boot_epoch;
    uint32_t n_data_groups;
    uint32_t n_nodes;
    uint32_t level; /* of the cluster; 0 if the record has none */
    bool complete; /* every node of the cluster was seen to hold it: the groups may start */
    struct store_node nodes[STORE_NODES_MAX]; /* ids 1..n_nodes in order */
    struct store_roster roster;
};

static inline uint32_t store_identity_generation(const struct store_identity *id)
{
    return id->nodes[id->node_id - 1].generation;
}

/* Returns the boot epoch that a store of this generation has before its first start. */
static inline uint32_t store_epoch_base(uint32_t generation)
{
    return generation << STORE_BOOT_BITS;
}

static inline struct node_set store_identity_known(const struct store_identity *id)
{
    return node_set_minus(node_set_upto(id->n_nodes), id->roster.gone);
}

static inline struct node_set store_identity_serving(const struct store_identity *id)
{
    return node_set_minus(store_identity_known(id), id->roster.aside);
}

static inline struct node_set store_identity_counted(const struct store_identity *id)
{
    /* In a large new cluster, only the first nodes of the system group vote. */
    if (!id->roster.version && id->n_nodes > STORE_VOTERS_MAX && !id->roster.n_founders)
        return node_set_upto(PLACE_REPLICAS);
    return node_set_minus(store_identity_serving(id), id->roster.spare);
}

/* Returns the nodes to which any replica is assigned. It is empty for version 0 of the record. */
static inline struct node_set store_identity_holding(const struct store_identity *id)
{
    struct node_set holding = NODE_SET_EMPTY;
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        holding = node_set_union(holding, id->roster.holders[i]);
    return holding;
}

static inline uint32_t store_identity_replication_factor(const struct store_identity *id)
{
    return id->roster.replication_factor ? id->roster.replication_factor : PLACE_REPLICAS;
}

/* Returns the nodes that have not been removed, and are not leaving. */
static inline struct node_set store_identity_staying(const struct store_identity *id)
{
    return node_set_minus(store_identity_known(id), id->roster.leaving);
}

/* Fills groups[1 + n_data_groups]: where each began. */
void store_identity_groups(const struct store_identity *id, struct store_group_config *groups);

struct store_dir {
    struct env *env;
    char path[200];
    struct file *lock;
    struct mutex writing; /* one change of the identity at a time */
    bool has_identity; /* false: a fresh store */
    struct store_identity identity;
};

/* Creates the directory (not its parents) when it is missing, locks it, reads the identity. */
int store_dir_open(struct task *task, const char *path, struct store_dir **out,
                   struct err *err) MUST_CHECK;
void store_dir_close(struct task *task, struct store_dir *dir);
/* Changes a copy of the identity (all zero in a fresh store) by `change`, writes it, takes it over:
 * durable when it returns 0, unchanged otherwise. All callers are on one core. */
int store_dir_update(struct task *task, struct store_dir *dir,
                     void (*change)(struct store_identity *identity, void *arg), void *arg,
                     struct err *err) MUST_CHECK;
/* Raises the boot epoch, durably. */
int store_dir_boot(struct task *task, struct store_dir *dir, struct err *err) MUST_CHECK;
/* Path of something inside. */
void store_dir_path(const struct store_dir *dir, const char *name, char *out, size_t size);

void store_identity_encode(const struct store_identity *identity, struct buf *out);
int store_identity_decode(const void *data, size_t len, struct store_identity *out,
                          struct err *err) MUST_CHECK;
/* Of an encoded identity, unchecked; 0 for anything without one. */
uint32_t store_identity_roster_version(const void *data, size_t len);
/* An address or its like, sized. One that does not fit makes the reader bad. */
void store_text_put(struct buf *out, const char *text);
void store_text_take(struct buf_reader *in, char *out, size_t size);
/* "0123..." of 16 bytes; out: 33 bytes. */
void store_cluster_text(const uint8_t cluster_id[16], char *out);

#endif
