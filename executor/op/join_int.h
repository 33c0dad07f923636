/* join_int.h: the state of a hash join or a nested loop, which the files join*.c share. */
#ifndef CAIRN_EXECUTOR_OP_JOIN_INT_H
#define CAIRN_EXECUTOR_OP_JOIN_INT_H

#include "executor/exec_int.h"
#include "executor/op/join/join_table.h"
#include "executor/spill.h"

enum { LEFT = 0, RIGHT = 1 };
#define NO_ROW KEY_NONE

struct pairs {
    uint32_t *left;  /* Ascending positions among the live rows of the left batch. */
    uint32_t *right; /* Rows of the table, or NO_ROW for a null-extended row. */
    uint32_t n;
};

/* The progress through a right side that is read in blocks. It is zero for other right sides. */
struct join_blocks {
    uint32_t index;     /* The number of earlier blocks of the current partition. */
    bool has_more;      /* Whether another block follows, which may be empty. */
    uint64_t left_row;  /* The position of the left batch in its partition. */
    struct buf matched; /* A bit for each left row that had a match in an earlier block. */
};

struct join_op {
    struct op op;
    uint8_t type;
    bool null_aware, hash, keeps_order;
    uint32_t n_keys, n_cols[2];
    const uint32_t *cols[2];
    const struct plan_col *declared[2];
    struct program residual;
    struct join_condition *condition; /* NULL if there is no residual condition. */

    /* The build side. */
    bool built, has_right_failed;
    struct join_table *table;     /* A parallel worker uses that of the statement's operator. */
    bool has_null_key, has_right; /* These describe the whole right side. */
    struct join_range *range;     /* NULL unless the condition has bounds. */
    uint32_t marks_at;            /* The next row of the table to return or skip by its mark. */

    /* Temporary files. */
    struct spill_parts parts[2];
    uint64_t partitioned_bytes[SPILL_LEVEL_MAX]; /* The right input last divided at each level. */
    struct join_blocks blocks;
    struct spill *right_file; /* The whole right side of a nested loop, or NULL. */
    struct runs *runs;        /* The results of the partitions if the join keeps its order. */
    uint64_t n_numbered;
    _Atomic uint64_t null_batch_rows[2]; /* The rows in spilled batches that have a null key. */
    bool reads_partitions; /* This is a worker's instance, with its own table and no children. */

    /* The left rows that were read before the right side (join_read_ahead.c). */
    struct join_ahead *ahead;           /* NULL if the join does not read ahead. */
    struct join_lock_order *lock_order; /* See join_lock_order.c. NULL until it is needed. */

    /* The probe side. */
    double rows_probed; /* The estimated number of rows that the key filters test. */
    struct batch *left;
    uint32_t *cursors; /* The next candidate of each live left row. */
    bool *matched;     /* Whether each live left row has a match. */
    uint32_t at;       /* The live rows before this one have no candidates left. */
    uint32_t tries;    /* The candidates of a row that a semi join or anti join tests together. */
    uint32_t range_at; /* The live rows from this one on get their candidates from `range`. */
    bool left_done;
    struct pairs pairs;
    struct arena probe;
};

/* Returns whether the current left rows have their row number as an additional last column. */
static inline bool join_is_numbered(const struct join_op *j)
{
    return j->keeps_order && j->parts[LEFT].now.level;
}

/* Returns the `n` rows of the table as dictionary codes, or NULL unless it is much shorter. */
const uint16_t *join_find_codes(const struct join_op *j, const uint32_t *rows, uint32_t n,
                                struct arena *arena);
/* Gathers one column for `n` rows of the table. `codes` is their result from join_find_codes. */
void join_gather_right(const struct join_op *j, uint32_t column, const uint32_t *rows,
                       const uint16_t *codes, uint32_t n, struct vec *out, struct arena *arena);

/* Lets the live left rows from the `from`-th on start again with the candidates of j->range, if the
 * join has bounds and an index for their keys. */
MUST_CHECK int join_start_range(struct join_op *j, uint32_t from, struct err *err);

/* Reads the next batch of a side from its operator or from the current partition. */
MUST_CHECK int join_pull(struct join_op *j, int side, uint32_t rows_max, struct batch **out,
                         struct err *err);
/* Reads the first left rows if the left side is much cheaper than the right side. Sets j->built and
 * j->left_done if there are none. If it has read all of them, their keys filter the right side. */
MUST_CHECK int join_read_ahead(struct join_op *j, uint32_t rows_max, struct err *err);
/* Returns the next of the rows that were read ahead, or NULL. */
struct batch *join_take_ahead(struct join_op *j, uint32_t rows_max);
/* Returns whether join_read_ahead has started the left side. */
bool join_has_read_ahead(const struct join_op *j);
void join_forget_ahead(struct join_op *j);

/* Returns whether the left side locks rows of a table that the right side writes. */
bool join_must_lock_first(struct join_op *j);
/* Reads and keeps the left rows in that case. The right side must not have started. */
MUST_CHECK int join_lock_first(struct join_op *j, struct err *err);
/* Returns whether join_lock_first has started the left side. */
bool join_has_locked_first(const struct join_op *j);
/* Sets *out to the next of the rows that it has kept, or to NULL. */
MUST_CHECK int join_take_locked(struct join_op *j, uint32_t rows_max, struct batch **out,
                                struct err *err);
void join_forget_locked(struct join_op *j);

/* Returns whether the table should take no more rows. The caller then calls join_spill, which moves
 * the table's rows and the remaining ones to files, or leaves the table as one block. */
bool join_is_full(const struct join_op *j);
MUST_CHECK int join_spill(struct join_op *j, struct err *err);
/* Moves to the next block or pair of partitions. Returns false if there is none. */
bool join_advance(struct join_op *j);
void join_drop_files(struct join_op *j);

/* These make the pairs of partitions the morsels of a parallel pipeline (struct op_vtable). */
MUST_CHECK int join_count_partitions(struct op *op, uint32_t n_wanted, uint32_t *n_parts,
                                     struct err *err);
void join_take_partition(struct op *op, uint32_t part);

/* These carry the matches of the left batch from one block of a partition to the next. */
void join_recall_matches(struct join_op *j);
void join_remember_matches(struct join_op *j);

/* Replaces the table by the next block of j->right_file and starts the left batch again. Clears
 * j->blocks.has_more instead if the left batch needs no further block. */
MUST_CHECK int join_read_right_file(struct join_op *j, struct err *err);

#endif
