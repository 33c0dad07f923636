/* parquet_schema.h: reads and writes the SchemaElements of a file. */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_SCHEMA_H
#define CAIRN_CLIENT_PARQUET_PARQUET_SCHEMA_H

#include "client/parquet/parquet_format.h"
#include "client/parquet/thrift.h"

enum parquet_node_kind {
    PARQUET_LEAF,
    PARQUET_STRUCT,
    PARQUET_WRAPPER, /* A level of a list or a map, whose value is that of its only child. */
    PARQUET_ENTRY,   /* A scalar key and a value. */
};

/* The nodes of a schema are stored in preorder, so a node's first child follows it. */
struct parquet_node {
    struct parquet_column column; /* Only the name and `logical` are set, unless it is a leaf. */
    enum parquet_node_kind kind;
    int child_count, node_count; /* The latter counts the node and all of its descendants. */
    int first_leaf, leaf_count;
    int definition; /* The definition level from which the node is present. */
    int repetition; /* The number of repeated nodes from the root down to this one. */
    bool is_repeated;
};

/* Reads the tree into `count` zeroed nodes. Fails if it is invalid or nested too deeply. */
MUST_CHECK int parquet_schema_read(struct buf_reader elements, struct parquet_node *nodes,
                                   int count, struct err *err);
void parquet_schema_put(struct buf *out, const struct parquet_column *c);
/* Chooses the column for a SQL type. A type without an equivalent becomes a string. */
struct parquet_column parquet_schema_choose(const char *name, unsigned type_oid, int modifier);

#endif
