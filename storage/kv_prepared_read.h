/* kv_prepared_read.h: reads the locks, rows and change set of a prepared transaction from the
 * leaders of its groups (kv_prepared.h). All functions need BACKUP_PREPARED_LEVEL. */
#ifndef CAIRN_STORAGE_KV_PREPARED_READ_H
#define CAIRN_STORAGE_KV_PREPARED_READ_H

#include "storage/kv_prepared.h"

/* The numbers of both enums are sent, and those of the second are also stored. */
enum kv_prepared_state { KV_PREPARED_ABSENT, KV_PREPARED_WAITING, KV_PREPARED_FINISHING };
enum kv_prepared_op : uint8_t { KV_PREPARED_LOCK, KV_PREPARED_PUT, KV_PREPARED_DELETE };

/* A locked key of a physical table. */
struct kv_prepared_item {
    uint8_t mode; /* An enum kv_lock_mode. */
    enum kv_prepared_op op;
    /* The data of a PUT is the row. That of a DELETE is the row's new key, or empty. */
    struct bytes_view key, data;
};

typedef void kv_prepared_visit_fn(void *ctx, storage_id storage,
                                  const struct kv_prepared_item *item);

/* Asks the anchor group whether the transaction is prepared. */
int kv_prepared_read_state(struct task *task, struct kv *kv, const struct kv_prepared_xact *xact,
                           enum kv_prepared_state *out, struct err *err) MUST_CHECK;
/* Visits the items outside the anchor group. Sets *is_whole to false if a group lacks its part,
 * because the transaction has ended or the group was recovered (transactions.md, K6). */
int kv_prepared_read_items(struct task *task, struct kv *kv, const struct kv_prepared_xact *xact,
                           kv_prepared_visit_fn *visit, void *ctx, bool *is_whole,
                           struct err *err) MUST_CHECK;
/* Appends the records of the change set, each after its length (u32), and sets *scope if there are
 * any. It may fail once the transaction has ended. */
int kv_prepared_read_changes(struct task *task, struct kv *kv, const struct kv_prepared_xact *xact,
                             uint32_t *scope, struct buf *records, struct err *err) MUST_CHECK;

#endif
