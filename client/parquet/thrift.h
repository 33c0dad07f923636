/* thrift.h: Thrift's compact protocol, in which Parquet stores its metadata.
 *
 * Values are read in place. A missing or invalid value has the type THRIFT_NONE, and may be passed
 * to any function.
 */
#ifndef CAIRN_CLIENT_PARQUET_THRIFT_H
#define CAIRN_CLIENT_PARQUET_THRIFT_H

#include "base/buf.h"

enum thrift_type {
    THRIFT_NONE,
    THRIFT_TRUE,
    THRIFT_FALSE,
    THRIFT_I8,
    THRIFT_I16,
    THRIFT_I32,
    THRIFT_I64,
    THRIFT_DOUBLE,
    THRIFT_BINARY,
    THRIFT_LIST,
    THRIFT_SET,
    THRIFT_MAP,
    THRIFT_STRUCT
};

struct thrift {
    enum thrift_type type;
    struct buf_reader in;
};

/* Returns the struct at the reader's position and moves past it. */
struct thrift thrift_take_struct(struct buf_reader *in);
struct thrift thrift_field(struct thrift parent, int id);
/* Returns the value of an integer field, or -1 if there is none. */
int64_t thrift_integer(struct thrift parent, int id);
/* Returns a string field, which is not terminated. A missing field is empty. */
const char *thrift_text(struct thrift parent, int id, int *len);
/* Returns the length of a list of structs, and sets *items to the first. */
uint64_t thrift_list(struct thrift parent, int id, struct buf_reader *items);

/* Begins a field. The fields of a struct follow it, up to thrift_put_end. */
void thrift_put_field(struct buf *out, int id, enum thrift_type type);
void thrift_put_end(struct buf *out);
void thrift_put_i32(struct buf *out, int id, int32_t value);
void thrift_put_i64(struct buf *out, int id, int64_t value);
void thrift_put_text(struct buf *out, int id, const char *text);
void thrift_put_list(struct buf *out, int id, enum thrift_type type, uint64_t count);

#endif
