/* result_shape.h: the columns of a statement's result, as they are described to the client. */
#ifndef CAIRN_SERVER_SESSION_RESULT_SHAPE_H
#define CAIRN_SERVER_SESSION_RESULT_SHAPE_H

#include <stdint.h>

struct result_column {
    const char *name;
    uint32_t type_oid;
    int32_t typmod;
    uint32_t table_oid;
    int32_t attnum;
    int16_t format;             /* The wire format, which is 0 for text and 1 for binary. */
    uint32_t domain, collation; /* For record variables. Each may be 0. */
};
struct result_shape {
    /* True if the statement returns rows, even rows without columns as in SELECT FROM t. */
    bool has_rows;
    uint32_t n;
    struct result_column *columns;
};

#endif
