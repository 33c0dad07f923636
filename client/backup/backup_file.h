/* backup_file.h: one file of a backup: what the cluster's tablets got since the file before.
 *
 *      0  "CAIRNBAK"      8  u32 format (1)
 *     12  block x n       zstd frames of versions (base/encoding/history.h), in the order of
 *         the index
 *         index
 *    -40  u64 bytes of the index          -32  SHA-256 of the index and that number: the file's sum
 *
 *     index   0  cluster (32 hex digits)   32  sum of the file before; zeros in the first
 *            64  u64 ts     72  u64 from   80  u32 level (base/rpc/rpc.h)     84  run x n
 *     run     0  u64 storage    8  u16 shard    10  u8 enum backup_run_kind    11  u64 versions
 *            19  u32 n         23  (u32 stored bytes, u32 bytes, SHA-256 of the stored ones) x n
 *
 * Integers are little endian. Nothing names a group or a node: a row's place is (storage, shard,
 * key), however tablets are cut or moved.
 *
 * Invariants
 * 1. Every byte is under a sum or compared with a constant; blocks leave no room between them.
 * 2. With the files before it, it restores every moment in [from, ts]. from 0: none, for something
 *    was dropped before it was read; later files build on it all the same.
 *
 * Fails: XX001 damage, 0A000 a later format, and as the store does.
 */
#ifndef CAIRN_CLIENT_BACKUP_FILE_H
#define CAIRN_CLIENT_BACKUP_FILE_H

#include "base/encoding/history.h"
#include "client/backup/backup_store.h"

enum { BACKUP_SUM_BYTES = 32, BACKUP_CLUSTER_BYTES = 32 };

enum backup_run_kind {
    BACKUP_BASE = 1, /* all rows: earlier runs do not count */
    BACKUP_CHANGES,  /* left out where there are none */
    BACKUP_CUT,      /* the tablet went while it was read: counts for nothing */
};

/* The versions of one shard in one file. */
struct backup_run {
    const struct backup_file *file;
    uint64_t storage;
    uint16_t shard;
    uint8_t kind;
    uint32_t n_blocks;
    uint64_t offset, n_versions;
    const uint8_t *blocks;          /* as in the index */
    struct backup_run *next;        /* in the file */
    const struct backup_run *older; /* of the shard; set by the chain */
};

struct backup_file {
    struct backup_store *store;
    uint64_t number;
    const char *path; /* for messages */
    char cluster[BACKUP_CLUSTER_BYTES + 1];
    uint8_t sum[BACKUP_SUM_BYTES], sum_before[BACKUP_SUM_BYTES];
    hlc_time ts, from;
    uint32_t level;
    uint64_t size_bytes, n_versions;
    struct backup_run *runs;
};

/* Reads and checks the index. */
int backup_file_load(struct backup_store *store, uint64_t number, struct arena *arena,
                     struct backup_file *out, struct err *err) MUST_CHECK;
/* Runs borrow the bytes. Returns where the blocks end; 0: it is no index. */
uint64_t backup_index_decode(const uint8_t *index, size_t len, struct arena *arena,
                             struct backup_file *out);

/* Reads a run, checking sums, order and number. Begins as {.run = run}. */
struct backup_cursor {
    const struct backup_run *run;
    struct history_version version; /* good until the next call; kind 0: the end */
    uint32_t block_at;
    uint64_t passed_bytes, passed_versions;
    struct buf stored, block, key;
    struct buf_reader ahead, in; /* what is left of the first two */
};
int backup_cursor_next(struct backup_cursor *c, struct err *err) MUST_CHECK;
void backup_cursor_done(struct backup_cursor *c);

/* Appends to file->store, where a file is begun. Begins as {.file = file}. */
struct backup_writer {
    struct backup_file *file; /* its size_bytes and n_versions grow */
    struct backup_run run;    /* the one being written; whole from end_run to the next begin_run */
    struct buf block, stored, blocks, runs;
};
void backup_writer_begin_run(struct backup_writer *w, uint64_t storage, uint16_t shard);
int backup_writer_add(struct backup_writer *w, const struct history_version *v,
                      struct err *err) MUST_CHECK;
int backup_writer_end_run(struct backup_writer *w, enum backup_run_kind kind,
                          struct err *err) MUST_CHECK;
/* Index and sum. */
int backup_writer_finish(struct backup_writer *w, struct err *err) MUST_CHECK;
void backup_writer_done(struct backup_writer *w);

#endif
