/* key_watch.h: tells the session which primary keys a statement changes or deletes. */
#ifndef CAIRN_EXECUTOR_KEY_WATCH_H
#define CAIRN_EXECUTOR_KEY_WATCH_H

#include "base/column.h"

struct exec;

/* Each key has `value_count` values: the encoded key, and then the key's columns. */
struct key_change {
    uint32_t table_oid;
    uint32_t statement; /* The read_seq of the statement. */
    uint32_t value_count;
    const struct datum *old_key;
    const struct datum *new_key; /* It is NULL for a deleted row. */
};

/* A row as a cursor has read it. */
struct key_origin {
    uint32_t table_oid;
    uint32_t read_seq;
    bool is_encoded; /* `values` has the encoded key instead of the key's columns. */
    uint32_t value_count;
    const struct datum *values;
};

struct key_watch {
    void *ctx;
    bool (*wants_table)(void *ctx, uint32_t table_oid);
    /* An UPDATE also reports the rows that keep their keys. */
    int (*note)(void *ctx, const struct key_change *change, struct err *err);
};

/* Call it before the first row is requested. `watch` must outlive the execution. */
void key_watch_attach(struct exec *x, const struct key_watch *watch);

#endif
