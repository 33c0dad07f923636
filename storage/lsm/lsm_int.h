/* lsm_int.h: the inside of storage/lsm.
 *
 *     lsm.c          tablet: life, writes, freezing, snapshots       lsm_node.c   node: files,
 *                                                                    budget, slots
 *     lsm_flush.c    frozen memtables -> run                         lsm_pick.c   what to compact
 *                                                                    (pure)
 *     lsm_compact.c  runs -> run                                     lsm_merge.c  merging rows of
 *                                                                    files
 *     lsm_get.c      points                                          lsm_scan*.c  scans
 *     lsm_files.c    files out and in
 *     lsm_history.c  all versions, for backups                       lsm_ingest.c  files of another
 *                                                                    tablet
 *
 * Counted objects: memtable, lsm_version (the set of runs), lsm_file (one sst and its
 * description), lsm_schema, lsm_snapshot (pins the others). All counts are atomic: readers let go
 * on any core.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_INT_H
#define CAIRN_STORAGE_LSM_LSM_INT_H

#include "base/hashmap.h"
#include "base/lock.h"
#include "base/runtime/core.h"
#include "base/runtime/sync.h"
#include "storage/lsm/lsm.h"
#include "storage/lsm/lsm_carry.h"
#include "storage/lsm/lsm_count.h"
#include "storage/lsm/lsm_gc.h"
#include "storage/lsm/lsm_set.h"
#include "storage/lsm/manifest_int.h"
#include "storage/lsm/memtable.h"
#include "storage/sst/sst_file.h"

struct lsm_schema {
    _Atomic uint32_t refs;
    struct arena arena;
    struct kv_schema *schema;
    struct sst_key_schema *keys;
    struct buf bytes; /* encoded */
};

/* One sst on this node's disk. It is removed when the manifest and all of these have let go. */
struct lsm_stored {
    uint32_t refs; /* under node->lock */
    struct sst_file *sst;
};

/* ... as one tablet has it, shared by every version that names it. */
struct lsm_file {
    struct lsm_node *node;
    uint32_t refs;             /* under node->lock */
    struct manifest_file meta; /* keys are own memory */
    struct lsm_stored *stored;
    struct sst_file *sst; /* stored->sst, unless it is stamped */
    /* The rows that a trim of this epoch has found to be foreign. The tree's core owns these. */
    uint64_t foreign_rows, trim_epoch;
};

struct lsm_run {
    uint64_t id; /* greater = newer; 0 = the last run */
    uint64_t rows, bytes;
    size_t n_files;
    struct lsm_file **files; /* ascending keys, disjoint */
};

struct lsm_version {
    _Atomic uint32_t refs;
    struct lsm_node *node;
    size_t n_runs;
    struct lsm_run *runs; /* newest first */
    uint64_t rows, bytes; /* The totals of all files. Rows include old versions and tombstones. */
    uint64_t live_keys;   /* The sum of the keys that each file has and does not delete. */
    hlc_time max_ts;
    /* The deleted keys that scans have skipped and the tablet has not yet collected. */
    _Atomic uint64_t skipped_keys;
    _Atomic uint64_t memtable_work; /* Their other work that a flush would save, in that unit. */
    _Atomic uint64_t cache_id; /* It names the entries of lsm_span_cache.h, or is 0. */
    _Atomic(struct deleted_ranges *) deleted_ranges; /* See deleted_ranges.h. It may be NULL. */
    struct lsm_readers *readers;                     /* See lsm_readers.h. */
};

struct lsm_snapshot {
    _Atomic uint32_t refs;
    struct lsm_node *node;
    struct lsm_version *version;
    struct lsm_schema *schema;
    struct manifest_file *listed; /* lsm_snapshot_files, made on demand */
    size_t n_listed;
    hlc_time horizon; /* The tablet's horizon when the snapshot was taken. */
    bool has_pending; /* The manifest lacked some of its files and tombstones (lsm_pending.h). */
    size_t n_mems;
    struct memtable *mems[]; /* newest first */
};

enum { LSM_FROZEN_MAX = 64 };

/* The state of lsm_trim.c. */
struct lsm_trim {
    bool is_wanted, is_running;
    uint32_t waiter_count; /* So many fibers wait for the running compaction to end. */
    uint64_t index;        /* The kept keys have not changed since this log entry. */
    uint64_t epoch;        /* It counts the requests. */
    mono_ns retry_at_ns;
};

struct lsm {
    _Atomic uint32_t refs; /* the owner, posted messages, background fibers */
    struct lsm_node *node;
    struct core *core;
    struct tablet_id id;
    uint32_t group;
    struct lsm_schema *schema;
    struct memtable *mem;
    struct memtable *frozen[LSM_FROZEN_MAX]; /* oldest first */
    size_t n_frozen;
    struct lsm_version *version;
    struct lsm_readers *readers; /* Those that the next version will serve. */
    uint64_t flushed;
    uint64_t run_floor; /* runs to come are numbered above it */
    uint64_t mend_run, flushed_mending; /* lsm_repair.c: newest run that will go, what is in it */
    bool schema_stored; /* the manifest has tablet and schema as they are now */
    _Atomic hlc_time horizon;
    _Atomic bool dropped;
    bool closing;
    bool held; /* no freezing */
    _Atomic bool freeze_deferred; /* The memtable is to be frozen when the hold ends. */
    bool flushing, compacting;
    bool purge_wanted;     /* All runs are to be merged once the frozen memtables are flushed. */
    uint64_t skipped_keys; /* The deleted keys that scans have skipped since the last purge. */
    uint64_t skipped_at_flush; /* The value of skipped_keys when scans last caused a flush. */
    uint64_t memtable_work;    /* What a flush would have saved scans since the last one. */
    bool flushes_for_scans;    /* Scans have caused the next flush, so it writes large blocks. */
    bool is_purging;
    bool has_backlog;      /* A background compaction runs or waits for a slot. */
    bool purges_all_files; /* The purge also rewrites files that it would not change. */
    hlc_time reclaim_ts;   /* A purge is due once the horizon reaches it. 0 if none is planned. */
    uint64_t versions_at_horizon; /* The stored versions when the horizon last moved. */
    int64_t excess_rows; /* The known error of the rows that files and memtables count. */
    uint64_t inheriting_rows; /* A lower bound of the stored versions that inherit values. */
    uint8_t purge_backoff; /* The next purge waits for 2^purge_backoff times the usual work. */
    bool editing; /* the manifest has a compaction's edit, and `version` not yet */
    uint32_t background;        /* fibers of ours */
    struct wait_queue idle;     /* something in the background ended */
    struct list_node link;      /* node->tablets */
    struct list_node filled_link; /* node->filled */
    struct lsm_set *set;          /* It is NULL if the tablet is in none. */
    struct list_node active_link, changed_link;
    _Atomic uint64_t mem_bytes; /* of the live memtable */
    uint64_t mem_charged;
    _Atomic bool freeze_posted;
    struct core_msg freeze_msg;
    struct core_msg slot_msg;
    bool slot_granted;
    struct list_node slot_link;
    void (*withdraw_shared)(struct lsm *lsm); /* It is NULL unless lsm_share has been called. */
    struct lsm_stats stats;
    struct lsm_count count;
    uint32_t excess_runs; /* Runs beyond write_stall_runs. It is written under node->lock. */
    uint64_t idle_index;  /* The last log entry that had written to the tablet at idle_since. */
    mono_ns idle_since;
    uint64_t sampled_index; /* The value of idle_index when shrinkage was last sampled. */
    hlc_time received_ts;   /* Files from another replica may lack tombstones up to this time. */
    bool has_flush_retry;   /* A fiber repeats the flush that lsm_flush found no room for. */
    hlc_time gap_purge_ts;  /* A purge is due once the gaps reach it. 0 if none is planned. */
    hlc_time purged_gap_end; /* The end of the gaps when the last purge began. */
    uint64_t retained_rows;  /* The dead rows before that time that the purge had to keep. */
    struct lsm_trim trim;
    uint64_t adoption_index; /* The log entry of the last lsm_adopt_begin. */
    struct lsm_pending *pending; /* The adoptions that the manifest lacks, oldest first. */
    bool flushes_memtables;      /* `flushing` was set by a flush, which only adds files. */
    bool purges_partly;      /* The wanted purge may skip its sparse steps. */
    bool needs_full_purge;   /* The last purge was partial, and has left many dead rows. */
};

/* The snapshots that tablets have left for one core (lsm_share.h). */
struct lsm_share_map {
    struct lock lock;
    struct intmap entries;
    uint8_t padding[64]; /* Each map has its own cache lines. */
};

struct lsm_node {
    struct env *env;
    struct lsm_node_config config;
    struct manifest *manifest;
    struct sst_store *store;
    struct lock lock;
    struct list tablets;        /* struct lsm */
    struct list filled;         /* The tablets whose live memtable has rows. */
    _Atomic uint32_t n_alive; /* those that were dropped, too: a compaction may not have noticed */
    struct intmap files;        /* number -> struct lsm_stored */
    uint32_t slots_used;        /* compactions running */
    struct list slot_waiters;   /* struct lsm */
    struct lsm_share_map *share_maps; /* One for each core. */
    _Atomic uint64_t mem_bytes; /* live memtables */
    _Atomic uint64_t frozen_bytes;
    _Atomic uint64_t flushes, flushed_bytes, compactions, compacted_in, compacted_out;
    _Atomic bool disk_full; /* the last flush found no space */
    _Atomic bool failed;
    _Atomic uint32_t excess_runs; /* The maximum among the tablets. */
    uint32_t paused_count;        /* So many compactions have lent their slots. */
};

/* ---- lsm_node.c ---- */
/* One reference. The file is in the manifest or about to be. */
struct lsm_file *lsm_file_get(struct lsm_node *node, const struct manifest_file *meta);
void lsm_file_ref(struct lsm_file *f);
void lsm_file_unref(struct lsm_file *f);
void lsm_fail(struct lsm_node *node, const struct err *err); /* on_fatal, once */
void lsm_account_memory(struct lsm *lsm);
/* Asks for the largest memtable to be flushed if the node exceeds its budget. */
void lsm_enforce_budget(struct lsm_node *node);
/* Freezes the memtable and starts its flush or a wanted purge, now or when the hold ends. */
void lsm_freeze_soon(struct lsm *lsm);
/* Calls lsm_freeze_soon later. The caller may be between two writes of one log entry. */
void lsm_post_freeze(struct lsm *lsm);
/* Waits for a compaction slot of the node. */
void lsm_slot_take(struct task *task, struct lsm *lsm);
void lsm_slot_give(struct lsm_node *node);
/* Lends the caller's slot to a waiting tablet that slows writers down, and waits for its return. */
void lsm_slot_lend(struct task *task, struct lsm *lsm);
uint64_t lsm_new_uid(struct lsm_node *node);

/* ---- lsm.c ---- */
struct lsm_schema *lsm_schema_create(const struct kv_schema *schema);
struct lsm_schema *lsm_schema_ref(struct lsm_schema *s);
void lsm_schema_unref(struct lsm_schema *s);
void lsm_ref(struct lsm *lsm);
void lsm_unref(struct lsm *lsm);
void lsm_version_unref(struct lsm_version *v);
/* old minus removed plus added, as a new version (one reference). Files of `add` carry their
 * run in meta.run; references are taken. */
struct lsm_version *lsm_version_edit(const struct lsm_version *old, struct lsm_file **add,
                                     size_t n_add, const uint64_t *remove, size_t n_remove);
/* Keeps the next version from the readers so far, because it may lack what they need. */
void lsm_restart_readers(struct lsm *lsm);
/* The memtables whose rows the version has taken over must have left the tablet. */
void lsm_install(struct lsm *lsm, struct lsm_version *take_version);
/* Sets *out to the gaps in which the tablet may drop versions. */
void lsm_find_gaps(const struct lsm *lsm, struct time_ranges *out);
/* Finds the tablets that the group keeps in the tree. Returns false if they are not known now. */
bool lsm_find_kept(const struct lsm *lsm, struct arena *arena, struct lsm_spans *out);
/* Sets the horizon and the gaps of a flush or compaction that is about to start. */
void lsm_prepare_gc(struct lsm *lsm, struct lsm_gc *gc);
/* Makes the tablet active and changed (lsm_set.h). */
void lsm_note_change(struct lsm *lsm);
/* Moves the memtable to the frozen ones. False: it is empty or too many are frozen. */
bool lsm_freeze(struct lsm *lsm);
void lsm_schedule_flush(struct lsm *lsm);
void lsm_background_done(struct lsm *lsm);

/* Withdraws the tablet's shared snapshots. It must precede every change of their contents. */
static inline void lsm_unshare(struct lsm *lsm)
{
    if (lsm->withdraw_shared)
        lsm->withdraw_shared(lsm);
}

/* ---- lsm_estimate.c ---- */
/* Returns the stored versions and the newest timestamp. *rows includes lsm->excess_rows. */
struct lsm_count lsm_count_sources(const struct lsm *lsm, int64_t *rows);
/* Returns the stored versions, the newest timestamp and the estimated live rows. */
struct lsm_count lsm_count_estimate(const struct lsm *lsm);
/* Adjusts the estimate after a flush or compaction, whose output counts `rows` more than its input.
 * `rows` may be negative. */
void lsm_count_add_excess(struct lsm *lsm, int64_t rows);
/* Estimates the bytes of files that a purge would free once the horizon has passed all writes. New
 * rows outside the last run cannot be told from updates, so they count too. */
uint64_t lsm_estimate_dead_bytes(const struct lsm *lsm);

/* ---- lsm_backlog.c ---- */
/* Updates the node's write pressure after the tablet's runs or lsm->has_backlog have changed. */
void lsm_publish_backlog(struct lsm *lsm);

/* ---- lsm_purge.c ---- */
/* Collects what scans have skipped, and requests a flush or a purge if that has cost more than they
 * would. This function never waits. */
void lsm_account_skipped_keys(struct lsm *lsm);
/* Requests a purge if the new horizon lets it free much space. This function never waits. */
void lsm_purge_on_horizon(struct lsm *lsm);
/* Requests a purge if the gaps let it free much space. This function never waits. */
void lsm_purge_on_gaps(struct lsm *lsm);
/* Notes the inheriting versions that a flush or compaction has dropped or completed. */
void lsm_purge_note_carry(struct lsm *lsm, const struct lsm_carry *carry);
/* Notes that a purge has ended, so that the next one is full if a partial one was not enough. */
void lsm_purge_note_end(struct lsm *lsm, bool was_partial);
bool lsm_purge_awaits_horizon(const struct lsm *lsm);

/* ---- lsm_purge_idle.c ---- */
/* Returns whether neither time nor a later horizon can make any work on the tablet due. */
bool lsm_may_rest(const struct lsm *lsm);

/* ---- lsm_flush.c ---- */
/* Adds the log to the edit if the tablet belongs to a table, and the cluster version allows it. */
void lsm_log_tombstones(const struct lsm *lsm, struct manifest_edit *edit,
                        const struct tombstone_log *log);
int lsm_flush_frozen(struct task *task, struct lsm *lsm, struct err *err) MUST_CHECK;
uint64_t lsm_next_run(const struct lsm *lsm);
/* The key comes after all that are in files. */
bool lsm_lies_behind(const struct lsm_version *v, const void *key, uint32_t key_len);
/* Returns whether files whose keys lie behind all others may join the last run now. */
bool lsm_may_extend_last_run(const struct lsm *lsm);
/* Queues the edit by which the tablet has these files too, and with them all up to `index`.
 * That includes the pending adoptions up to `index`. */
struct manifest_commit *lsm_commit_flushed(struct task *task, struct lsm *lsm,
                                           const struct manifest_file *files, size_t n_files,
                                           uint64_t index, const struct tombstone_log *dropped);

/* ---- lsm_files.c ---- */
/* Files keep the runs they name: they may overlap each other. */
void lsm_install_received(struct lsm *lsm, const struct manifest_file *files, size_t n,
                          const uint64_t *remove, size_t n_remove);

/* ---- lsm_pick.c: pure ---- */
/* Returns the number of superseded versions and tombstones in the file. */
uint64_t lsm_file_dead_rows(const struct lsm_file *file);
/* Runs above the newest one with a file that cannot be read. */
size_t lsm_sound_runs(const struct lsm_version *v);
struct lsm_pick {
    size_t first_run, n_runs; /* of the version, adjacent; the last run only when into_last */
    bool into_last;           /* output joins the last run (rewriting its overlapping files) */
    bool is_purge;     /* It also takes the files of the last run that have dead rows. */
    bool whole;        /* every file of the runs, the last one included, overlapping or not */
    int64_t only_file; /* >= 0: this file of the last run alone, for its garbage */
    bool runs_sparse_steps; /* See lsm_step_is_sparse. */
};
/* False: nothing to do. A run counts as at least `unit_bytes` large. */
bool lsm_pick_compaction(const struct lsm_version *v, uint64_t unit_bytes, hlc_time horizon,
                         struct lsm_pick *pick);
/* Picks only among the runs with an ID above `run_id`. Returns false if no merge of them is due. */
bool lsm_pick_above(const struct lsm_version *v, uint64_t unit_bytes, uint64_t run_id,
                    struct lsm_pick *pick);

/* ---- lsm_compact.c ---- */
/* Returns the size of the runs that the next compaction would merge, or 0 if none is due. */
uint64_t lsm_compaction_debt(const struct lsm *lsm);
/* Returns whether a compaction is due, or will be once the horizon has passed all writes. */
bool lsm_expects_compaction(const struct lsm *lsm);
void lsm_schedule_compaction(struct lsm *lsm);
int lsm_run_compaction(struct task *task, struct lsm *lsm, const struct lsm_pick *pick,
                       struct err *err) MUST_CHECK;

/* ---- lsm_out.c: writing runs, shared by flush and compaction ---- */
/* Cuts rows into files of file_bytes_max. */
struct lsm_out {
    struct lsm_node *node;
    const struct kv_schema *schema;
    bool large; /* blocks as in the last run */
    uint64_t run;
    struct sst_builder *builder;
    uint64_t number; /* of the file being built */
    uint64_t uid;
    struct arena arena; /* of files[].keys */
    struct manifest_file *files;
    size_t n_files, cap_files;
    uint64_t rows, hash; /* as read back */
    bool is_compared;    /* else there is no hash */
    struct lsm_carry carry;
    struct lsm_spans tablets; /* Files end at the bounds of these, unless they would be tiny. */
    uint32_t tablet_place;    /* The result of lsm_spans_locate for the last row. */
};
void lsm_out_init(struct lsm_out *out, struct lsm_node *node, const struct kv_schema *schema,
                  bool large, uint64_t run);
/* Returns the size before encoding at which a block of the output ends. */
uint32_t lsm_out_block_bytes(const struct lsm_out *out);
int lsm_out_add(struct task *task, struct lsm_out *out, const struct sst_row *row,
                struct err *err) MUST_CHECK;
/* The next row begins a new file. */
int lsm_out_cut(struct task *task, struct lsm_out *out, struct err *err) MUST_CHECK;
/* Finishes the last file and syncs the directory. */
int lsm_out_finish(struct task *task, struct lsm_out *out, struct err *err) MUST_CHECK;
/* Removes what was written. */
void lsm_out_abort(struct task *task, struct lsm_out *out);
void lsm_out_done(struct lsm_out *out);

#endif
