/* prepared_image.h: the image of a prepared transaction, from which another cluster prepares it
 * again (transactions.md, K7 to K9).
 *
 * An image consists of committed rows in the table of jobs, within the range that backups and
 * standbys copy (origin_rows.h). Its keys are derived from the transaction's name:
 *
 *     ID                    slot                           value
 *     2 << 61 | 61 bits     48 bits << 16 | 0x8000         header
 *     3 << 61 | 61 bits     48 bits << 16 | 0x8000 + n     the n-th megabyte of the body
 *
 * The bits are the first ones of two u64 at the start of the name's SHA-256. Numbers are varints.
 *
 *     header := format (1), name (sized), note (sized; prepared_txn.h), number of body rows,
 *               the OIDs of the tables with changed rows (sized; u32 each)
 *     body   := scope, records of the change set (sized; kv_prepared_read.h), part x n
 *     part   := OID of the table, OID of its index or 0, items (sized)
 *     item   := u8 enum kv_lock_mode, u8 enum kv_prepared_op, key (sized), data (sized)
 *
 * The data of a PUT is a row, which can inherit long values from the committed one (row_inherit.h).
 * An image names no physical table, shard or group, so it is valid wherever the OIDs are kept.
 * Backups contain this format, so it must remain readable forever. It needs BACKUP_PREPARED_LEVEL.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_PREPARED_IMAGE_H
#define CAIRN_SERVER_BACKUP_RESTORE_PREPARED_IMAGE_H

#include "base/encoding/history.h"
#include "planner/catalog/catalog.h"
#include "server/job/job_store.h"
#include "storage/kv_prepared_read.h"

/* The decoded structs point into their input. */
struct prepared_header {
    struct bytes_view name, note;
    uint32_t row_count;
    struct buf_reader written_tables;
};

struct prepared_body {
    uint32_t scope;
    struct buf_reader records, parts;
};

struct prepared_part {
    uint32_t table_oid, index_oid;
    struct buf_reader items;
};

/* ---- codecs ---- */

/* The decoders fail with data_corrupted (XX001). The second one checks all parts and items. */
int prepared_header_decode(struct buf_reader in, struct prepared_header *out,
                           struct err *err) MUST_CHECK;
int prepared_body_decode(struct buf_reader in, struct prepared_body *out,
                         struct err *err) MUST_CHECK;
/* Appends all but the parts. */
void prepared_body_begin(struct buf *out, uint32_t scope, struct buf_reader records);
void prepared_part_put(struct buf *out, const struct prepared_part *part);
void prepared_item_put(struct buf *out, const struct kv_prepared_item *item);
/* These return false at the end, or for malformed input, in which case in->bad is set. */
bool prepared_part_take(struct buf_reader *in, struct prepared_part *out);
bool prepared_item_take(struct buf_reader *in, struct kv_prepared_item *out);
bool prepared_record_take(struct buf_reader *in, struct buf_reader *out);
/* Takes the next header of a list from prepared_image_list or prepared_image_select. */
bool prepared_header_take(struct buf_reader *list, struct prepared_header *out);

/* Returns whether the part has a PUT or a DELETE. */
bool prepared_part_is_written(const struct prepared_part *part);
/* Returns the part's physical table in `table`, which may be NULL, or NULL if it has none. */
const struct kv_schema *prepared_part_schema(const struct prepared_part *part,
                                             const struct cat_object *table);

/* ---- rows ---- */

/* Appends the headers of all images to `list`, each sized. */
int prepared_image_list(struct job_txn *t, struct buf *list, struct err *err) MUST_CHECK;
/* Does the same in a transaction of its own, for an empty list. */
int prepared_image_read_list(struct task *task, struct sql_node *node, struct buf *list,
                             struct err *err) MUST_CHECK;
/* Appends to such a list the headers among a backup's rows of the table of jobs. */
int prepared_image_select(struct buf_reader versions, struct buf *list, struct err *err) MUST_CHECK;
/* Reads the committed header in a transaction of its own. `value` is empty if there is none. */
int prepared_image_read_header(struct task *task, struct sql_node *node, struct bytes_view name,
                               struct buf *value, struct err *err) MUST_CHECK;
/* Replaces the contents of `body`. */
int prepared_image_read_body(struct job_txn *t, const struct prepared_header *header,
                             struct buf *body, struct err *err) MUST_CHECK;
/* Writes an image in place of one that has header->row_count body rows. If `body` is NULL, it only
 * deletes that one. */
int prepared_image_replace(struct job_txn *t, const struct prepared_header *header,
                           const struct buf *body, struct err *err) MUST_CHECK;
/* Locks the header's key, and deletes the committed image if there is one. */
int prepared_image_delete(struct job_txn *t, struct bytes_view name, struct err *err) MUST_CHECK;

#endif
