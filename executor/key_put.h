/* key_put.h: encodes SQL values as the parts of a stored key. */
#ifndef CAIRN_EXECUTOR_KEY_PUT_H
#define CAIRN_EXECUTOR_KEY_PUT_H

#include "base/buf.h"
#include "base/column.h"
#include "base/err.h"

struct plan_key_part;

/* Appends a value of the part's SQL type as a key part. */
int key_put(struct buf *out, const struct plan_key_part *part, const struct datum *value,
            struct err *err);
int key_put_null(struct buf *out, const struct plan_key_part *part);

#endif
