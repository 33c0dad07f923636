/* kv_stage_int.h: what resharding needs from kv_stage.c beyond storage/kv_stage.h. */
#ifndef CAIRN_STORAGE_TXN_KV_STAGE_INT_H
#define CAIRN_STORAGE_TXN_KV_STAGE_INT_H

#include "storage/kv_stage.h"

/* Acts as kv_stage_adopt for tables whose rows have commit timestamps. For each table, `ends` has
 * the item that txn_copy_put_end has written. */
MUST_CHECK int kv_stage_adopt_copies(struct task *task, const struct kv_stage *stage,
                                     struct kv_txn *txn, struct kv_tables tables,
                                     const struct buf *ends, struct err *err);
/* Makes the writer ignore write pressure, because other writers are waiting for it. */
void kv_stage_writer_set_urgent(struct kv_stage_writer *writer, bool is_urgent);

#endif
