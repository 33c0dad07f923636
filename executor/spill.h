/* spill.h: rows an operator has no memory for, in files of the store's temporary directory.
 *
 * A spill is a list of batches, written once and then read in order. It is a file of its own from
 * the first 64 KiB on; less stays in memory. Records are a length (u32, little endian) and
 * batch_codec's bytes. Nothing of it outlives the process that wrote it: there is no version and no
 * checksum, the files are never synced, and spill_space_open removes what a crash left.
 *
 * An operator asks spill_wanted with the bytes it holds itself: true once the statement's account
 * is half full, or admission control has no more room for it, and the operator has a fair part of
 * the account, so that small operators of a large statement do not write a file a batch. That
 * part is a sixteenth, and shrinks with the free memory so that many operators fit together.
 *
 * Operators that work key by key put off the rows they have no room for: spill_parts is a file for
 * each value of some bits of the keys' hash, read one after the other when the input is through. A
 * part that is too large again is cut by the next bits, down to SPILL_LEVEL_MAX: what is left then
 * is one key's. A join reads it in blocks, and for other operators it must fit.
 */
#ifndef CAIRN_EXECUTOR_SPILL_H
#define CAIRN_EXECUTOR_SPILL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/column.h"
#include "base/err.h"

struct exec;
struct spill;
struct task;

/* A node has one. A session or a fragment has a share of it, which has no `dir` of its own. */
struct spill_space {
    char dir[512];
    _Atomic uint64_t next;
    struct spill_space *whole; /* NULL unless this is a share. */
    _Atomic int64_t limit_kb;  /* The temp_file_limit of a share, or -1. */
    _Atomic uint64_t used_bytes;
};

/* Returns the node's space, which names the files. */
static inline struct spill_space *spill_space_whole(struct spill_space *space)
{
    return space->whole ? space->whole : space;
}
/* Counts bytes that are about to be written, and adds them to *charged_bytes. Fails with
 * configuration_limit_exceeded (53400) if they exceed the limit of a share. */
int spill_space_charge(struct spill_space *space, uint64_t bytes, uint64_t *charged_bytes,
                       struct err *err) MUST_CHECK;
/* Gives back what a file was charged, and zeroes *charged_bytes. */
void spill_space_release(struct spill_space *space, uint64_t *charged_bytes);

/* Makes the directory, empty. */
int spill_space_open(struct task *task, struct spill_space *space, const char *dir,
                     struct err *err) MUST_CHECK;

/* more_bytes: what the operator will need for the rows it has, before it asks again. */
bool spill_wanted(const struct exec *x, uint64_t own_bytes, uint64_t more_bytes);

struct spill *spill_create(struct exec *x);
/* Live rows of the batch, which stays the caller's. */
int spill_put(struct spill *s, struct batch *b, struct err *err) MUST_CHECK;
/* The first call ends the writing. *out = NULL at the end; batches are the caller's. */
int spill_next(struct spill *s, struct batch **out, struct err *err) MUST_CHECK;
/* Makes spill_next start again with the first batch. Does nothing if `s` is NULL. */
void spill_rewind(struct spill *s);
/* Returns the offset at which spill_put will store the next batch. */
uint64_t spill_offset(const struct spill *s);
/* Reads the batch that was stored from offset `start` to `end`, any number of times and between
 * writes. It must not be called after spill_next. */
int spill_read_at(struct spill *s, uint64_t start, uint64_t end, struct batch **out,
                  struct err *err) MUST_CHECK;
uint64_t spill_bytes(const struct spill *s);
void spill_destroy(struct spill *s); /* removes its file; NULL is fine */

enum { SPILL_PARTS_LOG2 = 4, SPILL_PARTS = 1 << SPILL_PARTS_LOG2, SPILL_LEVEL_MAX = 8 };

struct spill_part {
    struct spill *file; /* NULL: no rows */
    uint32_t level;     /* how often its keys' hashes were cut */
};

/* All zero: nothing was put off, and the operator reads its child. */
struct spill_parts {
    struct spill_part now; /* read instead of the child from level 1 on */
    struct spill *writing[SPILL_PARTS];
    struct spill_part *waiting;
    uint32_t n, cap;
};

/* Puts off n rows of the batch; `rows`: their numbers among the live ones, NULL: all. `hashes` go
 * by live row. */
int spill_parts_put(struct spill_parts *s, struct exec *x, struct batch *b, const uint64_t *hashes,
                    const uint16_t *rows, uint32_t n, struct err *err) MUST_CHECK;
/* The input is through: what was put off waits for its turn; with `empty`, parts without rows too,
 * so that two sides stay in step. Returns the bytes that went to files. */
uint64_t spill_parts_end(struct spill_parts *s, bool empty);
/* `now` becomes the next part; false when none waits. */
bool spill_parts_next(struct spill_parts *s);
void spill_parts_drop(struct spill_parts *s);

#endif
