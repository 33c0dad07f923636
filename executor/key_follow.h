/* key_follow.h: finds the primary key that other transactions have given to a cursor's row. */
#ifndef CAIRN_EXECUTOR_KEY_FOLLOW_H
#define CAIRN_EXECUTOR_KEY_FOLLOW_H

#include "executor/key_watch.h"
#include "storage/kv.h"

struct key_follow {
    struct kv_txn *txn;
    const struct catalog_view *view;
    hlc_time since, until; /* The snapshots of the cursor and of the statement. */
    struct arena *arena;
};

/* Sets *out to a change that has only the new key, or to NULL if the row has kept its key. */
MUST_CHECK int key_follow_row(const struct key_follow *follow, const struct key_origin *origin,
                              const struct key_change **out, struct err *err);

#endif
