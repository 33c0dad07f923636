/* wal_int.h: the log's inside, shared by wal.c (appending, writing), wal_read.c, wal_group.c
 * (index) and wal_recover.c.
 *
 * Everything below `lock` is guarded by it; `io` fields belong to the lane's job (one runs at a
 * time), or to recovery before the lane starts.
 *
 *     wal_append -> current chunk -> (lane) pwrite + sync per chunk -> durable, answers
 *
 * A chunk is a stretch of one segment that is not yet written. Positions are final when encoded.
 */
#ifndef CAIRN_STORAGE_WAL_WAL_INT_H
#define CAIRN_STORAGE_WAL_WAL_INT_H

#include "base/crypto/keyring.h"
#include "base/hashmap.h"
#include "base/list.h"
#include "base/lock.h"
#include "storage/wal/wal.h"
#include "storage/wal/wal_format.h"

struct wal_segment {
    struct list_node link; /* wal->segments, ascending id */
    uint64_t id;
    uint64_t size_bytes; /* of the file */
    uint64_t end_offset; /* behind the last record */
    uint64_t filled_to;  /* the lane's: zeros were written ahead of the records up to here */
    uint64_t live;       /* slots and group states that lie here */
    uint64_t freed_in;   /* the batch with the write that last made one of them superfluous */
    uint32_t readers;
    bool sealed;
    struct file *file; /* NULL until the lane made it */
};

struct wal_slot {
    wal_pos pos;
    uint32_t body_bytes;
    uint32_t cache_seq; /* place in wal->cache, if the item there still is this entry's */
};

struct wal_group {
    uint64_t id;
    struct wal_state state;
    wal_pos state_pos; /* of the record that says so; 0 = none yet */
    wal_pos last_pos;  /* newest record of the group: the next one's `previous` */
    raft_index first;  /* index of the first slot */
    raft_term last_term;
    /* Of all entries it ever took the last by (term, index): where its log ended, whatever became
     * of it since. */
    raft_term end_term;
    raft_index end_index;
    bool end_lost; /* later ones may have been in a damaged stretch */
    wal_pos damaged_at; /* found by recovery; 0 = nowhere */
    struct wal_slot *slots; /* ring, cap a power of two */
    size_t head, count, cap;
    /* recovery only */
    uint8_t quarantine;
    bool is_frozen;   /* damaged: entries behind are not taken */
    wal_pos seen_pos; /* last record applied, in old positions */
};

struct wal_cached {
    struct raft_entry *entry; /* NULL: a hole */
    uint64_t group;
    wal_pos pos;
};

struct wal_chunk {
    struct list_node link;
    uint64_t segment;
    uint64_t offset; /* of data[0] in the segment */
    struct buf data;
};

struct wal {
    struct env *env;
    char *dir;
    struct wal_config config;
    struct lane *lane;
    struct keyring *keys; /* NULL: entries are written as they are */
    uint64_t short_chunks; /* the lane's: so many were written since the last long one */

    struct lock lock;
    struct intmap groups;         /* id -> struct wal_group */
    struct list segments;         /* struct wal_segment */
    struct wal_chunk *free_chunk; /* kept for its memory; may be NULL */
    struct list chunks;           /* to be written, oldest first; the last one takes appends */
    uint64_t pending_bytes;
    struct wal_write *writes_head, **writes_tail;
    bool lane_busy; /* a drain job is posted or running */
    bool stopped;   /* invariant 2 */
    bool fatal_reported;
    bool disk_full;
    uint64_t tail_segment; /* where the next record goes */
    uint64_t tail_offset;
    uint64_t tail_limit; /* usable bytes of the tail segment */
    wal_pos durable;
    uint64_t batch; /* the one that is being gathered */
    uint64_t batch_durable;
    wal_pos marked;           /* end of the log when the last closing marker was appended */
    wal_pos idle_seen;        /* end of the log at the last idle tick */
    uint32_t spares_ready;    /* named, allocated files */
    uint32_t spares_taken;    /* of those: promised to segments not yet made */
    uint32_t spares_wanted;   /* a write waits for this many */
    uint32_t spares_denied;   /* the disk had room for some, not for this many; 0: nothing known */
    mono_ns denied_until;     /* after that it is tried again */
    uint64_t long_promises;   /* how often wal_expect has counted on several */
    uint64_t spare_first;     /* names spare-<n> in use: [first, first + ready) */
    struct wal_cached *cache; /* ring of cache_cap */
    uint32_t cache_head, cache_tail, cache_cap;
    uint64_t cached_bytes;
    size_t slot_bytes;
    struct record_run run;
    struct buf sealed;    /* the body of the entry that is being appended */
    uint64_t renew_below; /* segments before it are to go, and not to be used again */
    bool wipes_spares;    /* the lane is asked to */
    uint64_t small_segment; /* the one that wal_shrink began; 0 = none */
    struct wal_stats stats;
    struct wal_recovery recovery;
    /* The core that will start the lane when it is idle, or NULL. It owns `held_start`, and gives
     * it up without the lock. */
    _Atomic(struct core *) holding_core;
    struct core_defer held_start;
};

/* ---- wal_group.c: the index (under the lock) ---- */
struct wal_group *wal_group_find(struct wal *wal, uint64_t id);
struct wal_group *wal_group_need(struct wal *wal, uint64_t id);
void wal_group_remove(struct wal *wal, struct wal_group *g);
void wal_group_free(struct wal_group *g);
static inline raft_index wal_group_last(const struct wal_group *g)
{
    return g->count ? g->first + g->count - 1 : g->state.truncated_index;
}
static inline struct wal_slot *wal_group_slot(const struct wal_group *g, raft_index index)
{
    return &g->slots[(g->head + (index - g->first)) & (g->cap - 1)];
}
static inline bool wal_group_has(const struct wal_group *g, raft_index index)
{
    return g->count && index >= g->first && index < g->first + g->count;
}
/* Entry `index` now lies at pos; truncates the suffix from it on unless it is a copy of one
 * that stays. */
void wal_group_put(struct wal *wal, struct wal_group *g, raft_index index, raft_term term,
                   wal_pos pos, uint32_t body_bytes, bool copied);
void wal_group_note_end(struct wal_group *g, raft_term term, raft_index index);
/* A STATE or RESET record of what the group's state is now. */
void wal_group_write_state(struct wal *wal, struct wal_group *g, uint8_t type);
/* Recovery: slots from `index` on, or up to before `index`, exist: holes (pos 0) where nothing
 * is known yet. */
void wal_group_extend_front(struct wal *wal, struct wal_group *g, raft_index index);
void wal_group_extend_back(struct wal *wal, struct wal_group *g, raft_index index);
/* Recovery: the group's newest record lies at pos. */
void wal_group_need_last(struct wal *wal, uint64_t id, wal_pos pos);
void wal_group_drop_prefix(struct wal *wal, struct wal_group *g, raft_index upto);
void wal_group_drop_suffix(struct wal *wal, struct wal_group *g, raft_index from);
void wal_group_state_at(struct wal *wal, struct wal_group *g, wal_pos pos);
struct wal_segment *wal_segment_find(struct wal *wal, uint64_t id);
struct wal_segment *wal_segment_add(struct wal *wal, uint64_t id, uint64_t size_bytes);
void wal_cache_put(struct wal *wal, struct wal_group *g, struct wal_slot *slot,
                   struct raft_entry *entry, wal_pos pos);
struct raft_entry *wal_cache_get(struct wal *wal, const struct wal_group *g,
                                 const struct wal_slot *slot);
void wal_cache_trim(struct wal *wal, uint64_t bytes_max);

/* ---- wal.c ---- */
/* Encodes one record at the tail (which must have room or be able to move on) and returns its
 * position. */
wal_pos wal_encode(struct wal *wal, struct wal_rec *rec, struct wal_group *g);
void wal_start_lane_job(struct wal *wal);
bool wal_is_short_now(const struct wal *wal); /* under the lock */
void wal_path(const struct wal *wal, const char *name, char *out, size_t size);
void wal_segment_path(const struct wal *wal, uint64_t id, char *out, size_t size);
void wal_spare_path(const struct wal *wal, uint64_t n, char *out, size_t size);
/* Makes allocated spare files until `want` are there. 53100 is not an error but sets
 * wal->disk_full. */
int wal_make_spares(struct task *task, struct wal *wal, uint32_t want, struct err *err) MUST_CHECK;

/* Under the lock. False: there is no spare yet. */
bool wal_begin_segment(struct wal *wal, uint64_t size_bytes);
/* Under the lock. Nothing much was appended since wal_shrink. */
bool wal_is_shrinking(const struct wal *wal);

/* ---- wal_seal.c ---- */
/* Under the lock. The record's body is good until the next call. */
struct wal_rec wal_entry_record(struct wal *wal, uint8_t type, uint64_t group,
                                const struct raft_entry *entry);
int wal_record_entry(struct env *env, const struct wal_rec *rec, struct raft_entry **out,
                     struct err *err) MUST_CHECK;
static inline uint64_t wal_entry_size(const struct wal *wal, const struct raft_entry *entry)
{
    return wal_rec_size((uint64_t)entry->size_bytes + (wal->keys ? KEYRING_RECORD_BYTES : 0));
}
/* On the lane: what the spares held as segments goes, if that was asked for. */
int wal_wipe_spares(struct task *task, struct wal *wal, struct err *err) MUST_CHECK;

/* ---- wal_recover.c ---- */
int wal_recover(struct task *task, struct wal *wal, struct err *err) MUST_CHECK;

/* ---- wal_read.c ---- */
/* The record at pos of a segment the caller holds a reader on; *out has one reference. */
int wal_read_entry(struct task *task, struct wal *wal, struct wal_segment *seg, wal_pos pos,
                   uint64_t group, raft_index index, uint32_t body_bytes, struct raft_entry **out,
                   struct err *err) MUST_CHECK;

#endif
