/* backup_file.h: one file of a backup, which holds the changes to the cluster's tablets since the
 * previous file.
 *
 *      0  "CAIRNBAK"      8  u32 format (1; 2 if partial; 3 to 6 with segments)
 *     12  block x n       zstd frames of versions (base/encoding/history.h), in index order
 *         index
 *    -40  u64 size of the index     -32  the file's checksum: SHA-256 of the index and its size
 *
 *     index   0  cluster ID (32 hex digits)    32  previous file's checksum, or zeros
 *            64  u64 ts     72  u64 from   80  u32 level (cluster version)    84  run x n
 *     run     0  u64 storage    8  u16 shard    10  u8 enum backup_run_kind    11  u64 versions
 *            19  u32 n         23  (u32 stored bytes, u32 bytes, SHA-256 of the stored bytes) x n
 *
 * A partial file was written while Raft groups were unavailable. In its index, the runs are
 * preceded by the tables that it lacks (sized; each as in base/encoding/backup_wire.h), whose runs
 * are all cut. The kind of a run has 128 added if the run is in doubt.
 *
 * In format 3, the runs are preceded by u8 flags (1: checkpoint), u64 floor and the drops (sized;
 * each as in backup_wire.h). Each run is followed by a position: u64 timestamp and key (sized). If
 * the key is not empty, the run is only a segment, and the shard's next run continues it after that
 * version. A checkpoint restores nothing by itself. The next file continues it if it has the same
 * ts, and otherwise the checkpoint was abandoned.
 *
 * With the flag 2, the drops are followed by a summary (sized) of earlier files (backup_chain.h).
 * For each of them, it has the u8 format, and the index together with its u64 size (sized).
 *
 * Format 4 also has the entries of indexes, as runs. The origin (base/encoding/backup_origin.h)
 * precedes the first run. The kind of a staged table's run has 64 added, and its position is
 * followed by the members of struct backup_pass: u64 known, u64 stable_ts and a key (sized).
 *
 * Formats 5 and 6 extend formats 3 and 4, for a backup that divides shards into parts. A run
 * ends with the start and the end of its part (sized), and the u64 number of its data file or 0. A
 * segment continues the run of its part. A position with the highest timestamp precedes its key,
 * which may then be empty.
 *
 * A data file is a checkpoint outside the chain, with consecutive segments of one part. A run that
 * refers to it repeats the entries of all its blocks, and has no blocks in its own file.
 *
 * Integers are little endian. `storage` is the ID of a physical table, and `level` is the cluster
 * version. The file does not refer to Raft groups or nodes. A row is identified by (storage, shard,
 * key), regardless of how tablets are split or moved.
 *
 * Invariants:
 * 1. Every byte is covered by a checksum or compared with a constant. There are no gaps between
 *    blocks.
 * 2. Together with the earlier files, a file can restore any point in time in [from, ts]. If `from`
 *    is 0, it can restore none, because some data was dropped before it was read. Later files still
 *    build on such a file.
 *
 * Corruption causes data_corrupted (XX001), and a newer format causes feature_not_supported
 * (0A000). Errors of the store are passed on.
 */
#ifndef CAIRN_CLIENT_BACKUP_FILE_H
#define CAIRN_CLIENT_BACKUP_FILE_H

#include "base/encoding/backup_origin.h"
#include "base/encoding/history.h"
#include "client/backup/backup_store.h"

enum { BACKUP_SUM_BYTES = 32, BACKUP_CLUSTER_BYTES = 32 };

enum backup_run_kind {
    BACKUP_BASE = 1, /* The run has all rows of the shard and supersedes earlier runs. */
    /* The run has the changes since the previous file. It is omitted if there are none. */
    BACKUP_CHANGES,
    BACKUP_CUT, /* The tablet was dropped while it was being read, so the run is unusable. */
};

/* How far the copy of a staged shard has come. The backup has the shard's rows as of `stable_ts` up
 * to the key `after`, and as of `known` beyond it. It may lack a row that has changed since. */
struct backup_pass {
    hlc_time known, stable_ts;
    const uint8_t *after; /* It is empty if the pass is complete. */
    size_t after_len;
};

/* The keys of a shard from `start` to before `end`. An empty key sets no limit. */
struct backup_part {
    const uint8_t *start, *end;
    size_t start_len, end_len;
};

/* The row versions of one shard in one backup file. */
struct backup_run {
    const struct backup_file *file;
    uint64_t storage;
    uint16_t shard;
    uint8_t kind;
    /* The run may lack rows of transactions that were undecided. They can still commit at earlier
     * timestamps, so no later run may build on it. */
    bool is_in_doubt;
    bool is_staged; /* The run restores nothing until a later one has completed it. */
    struct backup_pass pass;
    uint32_t n_blocks;
    uint64_t offset, n_versions;
    const uint8_t *blocks;   /* The run's block entries, encoded as in the file's index. */
    struct backup_run *next; /* The next run in the same file. */
    /* The previous run of the same shard. It is set when the chain is loaded. */
    const struct backup_run *older;
    struct history_version position; /* Where an unfinished run continues. */
    /* The chain links the segments of a run. The first segment then stands for the whole run, and
     * has its kind, position and number of versions. */
    struct backup_run *rest, *last_segment;
    bool is_continuation;
    /* Each part is a run until its round is complete. The chain then joins them in key order. */
    struct backup_part part;
    struct backup_run *lower_part;
    uint64_t data_number; /* The data file that has the blocks at `offset`, or 0. */
};

static inline bool backup_run_is_unfinished(const struct backup_run *run)
{
    return run->position.key_len || run->position.ts == HLC_MAX;
}

struct backup_file {
    struct backup_store *store;
    uint64_t number;
    const char *path; /* The file's location, for use in messages. */
    char cluster[BACKUP_CLUSTER_BYTES + 1];
    uint8_t sum[BACKUP_SUM_BYTES], sum_before[BACKUP_SUM_BYTES];
    hlc_time ts, from;
    uint32_t level;
    bool is_partial, has_segments, is_checkpoint;
    /* The floor of the file's round. A loaded checkpoint has its `from` in round_from instead. */
    hlc_time floor, round_from;
    struct buf_reader drops, summary;
    bool has_indexes;
    struct backup_origin origin; /* Only a file with indexes has it. */
    struct buf_reader index;     /* The index of a loaded file, followed by its size. */
    bool is_from_summary;        /* The file's own header and index have not been read. */
    bool has_doubts;             /* Whether any of its runs is in doubt. */
    struct buf_reader missing;   /* The tables that a partial file lacks (backup_partial.h). */
    uint64_t size_bytes, n_versions;
    struct backup_run *runs;
    bool has_parts;
    uint64_t data_bytes; /* The size of the blocks that its runs have in data files. */
};

/* Reads and verifies the header and the index of file `number`. */
int backup_file_load(struct backup_store *store, uint64_t number, struct arena *arena,
                     struct backup_file *out, struct err *err) MUST_CHECK;
/* Appends a loaded file to a summary. */
void backup_file_summarize(const struct backup_file *f, struct buf *summary);
/* Loads file `number` from the next entry of a summary, into which *out then points. Returns false
 * if there is no valid entry, or if the store has no such file of the same size. */
bool backup_file_load_summarized(struct backup_store *store, uint64_t number,
                                 struct buf_reader *summary, struct arena *arena,
                                 struct backup_file *out);
/* Reads the header and the index of a file that was loaded from a summary, and compares them. */
int backup_file_verify_index(const struct backup_file *f, struct err *err) MUST_CHECK;
/* Fails if the run's data file is missing, or too short for its blocks. */
int backup_run_check_data_file(const struct backup_run *run, struct err *err) MUST_CHECK;
/* Verifies the header and the index of the run's data file. A cursor verifies its blocks. */
int backup_run_verify_data_file(const struct backup_run *run, struct err *err) MUST_CHECK;
/* Decodes a file's index into *out, whose runs then point into `index`. The caller sets
 * out->is_partial, out->has_segments, out->has_indexes and out->has_parts. Returns the file
 * offset at which the blocks end, or 0 if the index is malformed. */
uint64_t backup_index_decode(const uint8_t *index, size_t len, struct arena *arena,
                             struct backup_file *out);

/* Reads the versions of a run, and verifies their checksums, order and count. Initialize it as
 * {.run = run}. */
struct backup_cursor {
    const struct backup_run *run;
    /* The current version, valid until the next call. Its kind is 0 at the end of the run. */
    struct history_version version;
    const struct backup_run *segment;
    uint32_t block_at;
    uint64_t passed_bytes, passed_versions;
    struct buf stored, block, key;
    struct buf_reader ahead, in; /* The unread parts of `stored` and of `block`. */
};
int backup_cursor_next(struct backup_cursor *c, struct err *err) MUST_CHECK;
/* Returns the number of the run's blocks, or 0 if one of them has more than `bytes_max`. */
uint64_t backup_run_count_blocks(const struct backup_run *run, uint32_t bytes_max);
/* Instead of backup_cursor_next, reads the next block and verifies only its checksum. The block
 * must exist. Sets *stored to its compressed bytes, which are valid until the next call. */
int backup_cursor_next_block(struct backup_cursor *c, struct buf_reader *stored,
                             struct err *err) MUST_CHECK;
void backup_cursor_done(struct backup_cursor *c);

/* Writes a backup file by appending to file->store, in which the caller has begun a file.
 * Initialize it as {.file = file}. */
struct backup_writer {
    /* The file being written. The writer updates its size_bytes and n_versions. */
    struct backup_file *file;
    /* The current run. It is complete between backup_writer_end_run and the next
     * backup_writer_begin_run. */
    struct backup_run run;
    bool is_spool; /* Whether it collects its blocks in `spooled` instead of writing them. */
    struct buf block, stored, blocks, runs, spooled;
};
void backup_writer_begin_run(struct backup_writer *w, uint64_t storage, uint16_t shard);
int backup_writer_add(struct backup_writer *w, const struct history_version *v,
                      struct err *err) MUST_CHECK;
int backup_writer_end_run(struct backup_writer *w, enum backup_run_kind kind,
                          struct err *err) MUST_CHECK;
/* Moves the current run of `spool` into the file, and begins the next segment of the same shard. */
int backup_writer_add_segment(struct backup_writer *w, struct backup_writer *spool,
                              enum backup_run_kind kind, struct err *err) MUST_CHECK;
/* Adds one segment that refers to all runs of a loaded data file, which has at least one. Returns
 * the last of these runs. */
const struct backup_run *backup_writer_add_data_file(struct backup_writer *w,
                                                     const struct backup_file *data);
/* Appends the index and the checksum that end the file. */
int backup_writer_finish(struct backup_writer *w, struct err *err) MUST_CHECK;
void backup_writer_done(struct backup_writer *w);

#endif
