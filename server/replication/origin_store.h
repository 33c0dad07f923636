/* origin_store.h: replication origins as rows of the table of jobs.
 *
 * An origin has two rows, as in PostgreSQL. Its definition follows the transactions of the user.
 * Its state changes at once, or with a commit that has the origin. The state outlives a dropped
 * origin, and a new origin with the same number ignores it.
 */
#ifndef CAIRN_SERVER_REPLICATION_ORIGIN_STORE_H
#define CAIRN_SERVER_REPLICATION_ORIGIN_STORE_H

#include "server/job/job_store.h"

/* The origin of a subscription has its OID as the number, which is above ORIGIN_NUMBER_MAX. */
enum { ORIGIN_NAME_BYTES_MAX = 512, ORIGIN_NUMBER_MAX = 16383 };

struct origin {
    uint32_t number;
    uint64_t id;                  /* It is random, or 0 if the row does not exist. */
    uint64_t lsn;                 /* This and the owner are 0 in a definition. */
    uint64_t owner_pid, owner_us; /* The session that has set it up, which may be gone. */
    char name[ORIGIN_NAME_BYTES_MAX + 1];
};

/* Decodes a row, or fails with data_corrupted (XX001). */
int origin_store_decode(struct buf_reader in, struct origin *out, struct err *err) MUST_CHECK;
int origin_store_get_state(struct job_txn *t, uint32_t number, enum kv_lock_mode lock,
                           struct origin *out, struct err *err) MUST_CHECK;
/* Writes a row, or deletes it if its ID is 0. */
int origin_store_put(struct job_txn *t, enum origin_row row, const struct origin *origin,
                     struct err *err) MUST_CHECK;
/* Keeps other transactions from creating or dropping an origin. */
int origin_store_lock(struct job_txn *t, struct err *err) MUST_CHECK;
/* Appends a struct origin for each definition, in the order of their numbers. */
int origin_store_list(struct job_txn *t, struct buf *out, struct err *err) MUST_CHECK;

#endif
