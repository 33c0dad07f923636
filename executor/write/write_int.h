/* write_int.h: what the writing operators share: a target table's storages, constraint checks,
 * errors in PostgreSQL's words.
 *
 * A target row is a "full row" (plan.h): one vector per live column, hidden row id last. rows are
 * written in batches, one kv_write a storage. Order per row: not null, check; per statement:
 * uniqueness and foreign keys at its end.
 */
#ifndef CAIRN_EXECUTOR_WRITE_WRITE_INT_H
#define CAIRN_EXECUTOR_WRITE_WRITE_INT_H

#include "executor/exec_int.h"
#include "types/index/item.h"

/* exclusion.h */
struct exclusion {
    const struct plan_exclusion *plan;
    const struct plan_exclusion_key **keys;
    struct program conflict;
    struct item_list written; /* table keys of the rows to look at */
};

struct target_index {
    const struct plan_target_index *plan;
    const struct index_ops *ops; /* index_ops.h */
    const struct kv_schema *schema;
    const struct plan_key_part **parts;
    struct program *exprs; /* by key position; absent where a column */
    struct program predicate;
    struct exclusion *exclusion; /* NULL = none */
    struct postings *gathered;  /* entries that are not written yet; NULL = none so far */
};

struct target {
    struct exec *x;
    const struct plan_target *plan;
    uint32_t n_row;
    uint32_t writer;    /* The stamp of written rows, or 0 before the first. */
    int64_t next_birth; /* The one after those of the last inserted rows, or 0. */
    const struct plan_col **cols;
    uint32_t n_indexes;
    struct target_index *indexes;
    struct program *checks, *generated;
    uint32_t first_index; /* of target_replace; 1: the table has been written */
    bool gathers;         /* nobody reads new entries of items before target_write_gathered */
    bool skips_locked;    /* target_write answers KV_ROW_SKIPPED instead of waiting for a lock */
    bool checks_updates;  /* The rows being checked may have placeholders for unread values. */
    bool is_tentative;    /* The writes may be rolled back, so gathered entries must wait. */
    uint32_t failed_row; /* the one an error tells about */
    /* Of the rows that were noted, when the statement ends (exclusion_end_statement). */
    int (*check_rows)(struct target *t, struct err *err);
    struct triggers *triggers; /* trigger.h */
    struct capture *capture;   /* It is NULL unless the table is captured (capture.h). */
    struct after_source *after_source; /* after_queue.h; NULL until it has queued an event */
    bool is_settled_later;             /* check_rows waits for the other writers */
    uint32_t writes_seen;      /* target_watch */
    const uint32_t *ids;       /* target_ids, once they were needed for that */
};

int target_open(struct exec *x, plan_off at, struct target *out, struct err *err);
/* rows: n dense rows of the full row. Computes their generated columns, then reports the first row
 * that breaks a constraint of its own. */
int target_complete(struct target *t, struct batch *rows, struct err *err);
/* Its two steps. A view's CHECK OPTION is not asked of a row that ON CONFLICT keeps out. */
int target_propose(struct target *t, struct batch *rows, struct err *err);
int target_check_views(struct target *t, struct batch *rows, struct err *err);
/* Computes the generated columns of rows for a foreign table, and checks the policies of its
 * parent. The partition's bound is checked only on request. */
int target_prepare_foreign(struct target *t, struct batch *rows, bool is_update, bool checks_bound,
                           struct err *err);
/* Works like target_complete for ON CONFLICT DO UPDATE, whose rows cannot leave their partition. */
int target_complete_upsert(struct target *t, struct batch *rows, struct err *err);
/* Storage copies a long value several times on its way to disk, where nobody can refuse it any
 * more: what the system does not have is refused here. */
int target_ask_for_copies(const struct vec *columns, uint32_t n_columns, uint32_t n_rows,
                          struct err *err);
/* A dense copy; the hidden row id is made here if it is missing. */
struct batch *target_full_rows(struct target *t, const struct batch *in);

/* write_key.c. Everywhere `pick` says which rows are meant; NULL: all. */
/* The rows that belong into an index, and what its expressions give for them. */
struct index_input {
    const uint16_t *rows;
    uint32_t n;
    struct vec *exprs; /* by key position */
};
int target_compute(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                   struct index_input *out, struct arena *arena, struct err *err);
struct datum target_key_value(const struct plan_key_part *part, const struct batch *rows,
                              const struct index_input *in, uint32_t row);
/* Key bytes of each row in an ordered index; empty where the row has no entry. */
int target_keys(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                struct bytes_view *keys, struct arena *arena, struct err *err);
/* "(a, lower(b))=(1, x)" of its own key parts. */
void target_key_text(struct target *t, uint32_t index, struct batch *rows, uint32_t row,
                     struct buf *out);
/* The rows have new entries in an index with an exclusion. */
int target_note_rows(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                   struct err *err) MUST_CHECK;
void target_note_keys(struct target *t, uint32_t index, const struct bytes_view *keys,
                         uint32_t n);

/* write_item.c: inverted indexes. Lists hold the keys of entries. */
int target_postings(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                    struct postings *out, struct err *err);
/* And clears them. */
int target_write_postings(struct target *t, uint32_t index, uint8_t op, bool bulk,
                          struct postings *entries, struct err *err);
int target_write_entries(struct target *t, uint32_t index, uint8_t op, bool bulk,
                         const struct item_list *entries, struct err *err);
/* Writes the gathered entries of the indexes that have no room for more. */
int target_make_room(struct target *t, struct err *err);
int target_write_gathered(struct target *t, bool bulk, struct err *err);
void target_drop_gathered(struct target *t);

/* Stored value vectors of an index's value columns for all rows. */
int target_values(struct target *t, uint32_t index, struct batch *rows, struct vec **columns,
                  struct arena *arena, struct err *err);
/* Writes rows [all, or those where pick[i]] of one index. results: per picked row. */
int target_write(struct target *t, uint32_t index, uint8_t op, struct batch *rows, const bool *pick,
                 uint8_t *results, bool bulk, const struct bytes_view *moved_to,
                 struct arena *arena, struct err *err);
int target_duplicate(struct target *t, uint32_t index, struct batch *rows, uint32_t row,
                     struct err *err);
/* The same of rows that were there before the index. */
int target_duplicated(struct target *t, uint32_t index, struct batch *rows, uint32_t row,
                      struct err *err);
void target_row_text(struct target *t, struct batch *rows, uint32_t row, struct buf *out);

/* For errors' texts: a value; a column's name by its full-row position; the table, into err. */
const struct type_env *target_env(struct exec *x);
void target_put_value(struct target *t, uint32_t type, const struct datum *d, struct buf *out);
const char *target_column(struct target *t, uint32_t at);
void target_name(struct target *t, struct err *err);

/* Old rows become new ones, row by row: deletes before inserts over the whole batch, so that a key
 * one row frees may be taken by another. */
int target_replace(struct target *t, struct batch *old, struct batch *new_rows, struct err *err);
/* The table's part of it, or of a removal (new_rows NULL), for rows that are not locked yet and
 * keep their keys. results: as kv_write_unchanged has them. */
int target_write_unchanged(struct target *t, const struct bytes_view *keys, uint32_t n,
                           struct batch *new_rows, uint8_t *results, struct err *err);
/* The two halves of target_replace. A statement of many batches that changes unique keys removes
 * the old entries of all batches before it adds new ones. */
int target_replace_old(struct target *t, struct batch *old, struct batch *new_rows,
                       struct err *err);
int target_replace_new(struct target *t, struct batch *old, struct batch *new_rows,
                       struct err *err);
/* leaving: NULL, or the keys of rows that go to another table. They are stored as having moved to
 * where they were, which tells who waits for one that it was not deleted (lock_recheck.c). */
int target_remove(struct target *t, struct batch *old, const struct bytes_view *leaving,
                  struct err *err);
/* A unique index that is still being filled may have a newer row's entry under a key that an old
 * row has as well. *own: [n] whose entries are the rows' own; NULL: all are. */
int target_own_entries(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                       bool **own, struct arena *arena, struct err *err);
/* Deletes the entries that the rows have in one index (0: the table). `leaving` is as for
 * target_remove. */
int target_delete_entries(struct target *t, uint32_t index, struct batch *old,
                          const struct bytes_view *leaving, struct err *err) MUST_CHECK;
/* Stable column id of each full-row position. */
uint32_t *target_ids(struct target *t);
/* Returns the stored value for which a placeholder in an updated row stands, for an error's detail.
 * Returns false if it cannot be read. */
bool target_fetch_unread(struct target *t, struct batch *rows, uint32_t row, uint32_t column,
                         struct datum *value);
/* The row a key of an index leads to: its newest version, locked (enum kv_lock_mode; KEY SHARE does
 * not wait). *row NULL: gone. key: the table's key of it, in the row's arena. */
int target_fetch(struct target *t, uint32_t index, const struct bytes_view *index_key, uint8_t lock,
                 struct batch **row, struct bytes_view *key, struct err *err);
/* Fails with object_not_in_prerequisite_state (55000) if the entry that the one row of `row`
 * conflicts with was computed by other rules, and is no real conflict (library-stamps.md). */
int target_verify_conflict(struct target *t, uint32_t index, struct batch *row, struct err *err);

#endif
