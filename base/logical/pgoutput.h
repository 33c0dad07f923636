/* pgoutput.h: decodes version 1 of PostgreSQL's logical replication protocol.
 *
 * PostgreSQL's manual defines the format in "Streaming Replication Protocol" and "Logical
 * Replication Message Formats". A decoded message points into its input.
 */
#ifndef CAIRN_BASE_LOGICAL_PGOUTPUT_H
#define CAIRN_BASE_LOGICAL_PGOUTPUT_H

#include "base/buf.h"

enum { PGOUTPUT_COLUMNS_MAX = 1600 };

enum pgoutput_kind {
    PGOUTPUT_KEEPALIVE = 'k',
    PGOUTPUT_BEGIN = 'B',
    PGOUTPUT_COMMIT = 'C',
    PGOUTPUT_RELATION = 'R',
    PGOUTPUT_INSERT = 'I',
    PGOUTPUT_UPDATE = 'U',
    PGOUTPUT_DELETE = 'D',
    PGOUTPUT_TRUNCATE = 'T',
    PGOUTPUT_TYPE = 'Y',
    PGOUTPUT_ORIGIN = 'O',
    PGOUTPUT_MESSAGE = 'M',
};

struct pgoutput_value {
    const char *text; /* NULL for a null or unchanged value. It has no terminator. */
    uint32_t len;
    bool is_unchanged; /* An UPDATE kept this TOAST value, so the source did not send it. */
    bool is_binary;    /* `text` has the type's binary format. */
};

struct pgoutput_column {
    const char *name;
    uint32_t type, modifier;
    bool is_identity; /* It belongs to the replica identity. */
};

struct pgoutput {
    bool allows_binary; /* The caller sets this if it has asked for binary values. */
    enum pgoutput_kind kind;
    /* The start of the commit record (BEGIN), its end (COMMIT), or the sender's position. */
    uint64_t lsn;
    uint64_t commit_time_us; /* Since the year 2000. */
    uint32_t relation, column_count, truncated_count;
    const uint8_t *truncated;  /* Big-endian OIDs of four bytes each. */
    uint64_t send_time_us;     /* The sender's clock. */
    const char *schema, *name; /* Of a RELATION. */
    bool has_full_identity;    /* The RELATION has REPLICA IDENTITY FULL. */
    bool has_restart_identity; /* Of a TRUNCATE. */
    bool is_reply_requested;   /* By a KEEPALIVE. */
    bool has_old_row;
    struct pgoutput_value old_row[PGOUTPUT_COLUMNS_MAX], new_row[PGOUTPUT_COLUMNS_MAX];
    struct pgoutput_column columns[PGOUTPUT_COLUMNS_MAX];
};

/* Decodes the contents of one CopyData message. Fails with 08P01, and *out is then undefined. */
int pgoutput_decode(const void *data, size_t len, struct pgoutput *out, struct err *err) MUST_CHECK;

#endif
