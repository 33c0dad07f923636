/* change_writer.h: appends the rows of one table to the change set of a transaction. */
#ifndef CAIRN_EXECUTOR_WRITE_CHANGE_WRITER_H
#define CAIRN_EXECUTOR_WRITE_CHANGE_WRITER_H

#include "storage/kv.h"
#include "types/change/change.h"

/* capture_spec.h explains the fields that describe the table. */
struct change_writer {
    struct kv_txn *txn;
    const struct type_env *env;
    uint32_t database, table_oid;
    const uint8_t *record;
    uint32_t record_len;
    uint64_t record_hash;
    uint32_t width, identity_count, filter_count, unread_count;
    const uint32_t *identity, *named_types, *unread;
    bool has_full_identity;
    bool is_split_update; /* Its deletes and inserts are the halves of updates. */
    struct datum *values; /* The caller provides room for twice the width. */
    bool *unchanged;      /* Room for the width, or NULL if updates must carry all values. */
    const uint32_t *set;  /* For each column, 0 unless the statement assigns it. It may be NULL. */
};

/* Appends a change for each selected row. One of the batches may be NULL. `filters` has
 * filter_count bytes for each row. */
int change_writer_append(struct task *task, struct change_writer *writer, const struct batch *old,
                         const struct batch *new_rows, const uint8_t *filters,
                         struct err *err) MUST_CHECK;

#endif
