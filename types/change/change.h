/* change.h: the records of a change set (journal.md, J1), and their decoder.
 *
 * The scope of a change set is the OID of its database. database_attributes.capture says which
 * tables are captured there. A relation record precedes the first change of its table in a change
 * set, and holds until the next one with the same OID. It may be repeated. Decoding needs no
 * catalog. change.c has the format.
 */
#ifndef CAIRN_TYPES_CHANGE_CHANGE_H
#define CAIRN_TYPES_CHANGE_CHANGE_H

#include "types/type/type.h"

/* The first byte of a record. */
enum change_kind {
    CHANGE_RELATION = 'R',
    CHANGE_INSERT = 'I',
    CHANGE_UPDATE = 'U',
    CHANGE_DELETE = 'D',
    CHANGE_TRUNCATE = 'T',
    CHANGE_MESSAGE = 'M',
    CHANGE_ORIGIN = 'O', /* This and the next one are optional, and precede all others. */
    CHANGE_BEGIN = 'B',
};

enum { PUBLISH_INSERT = 1, PUBLISH_UPDATE = 2, PUBLISH_DELETE = 4, PUBLISH_TRUNCATE = 8 };
enum { PUBLISH_ALL = PUBLISH_INSERT | PUBLISH_UPDATE | PUBLISH_DELETE | PUBLISH_TRUNCATE };
/* A filter has failed if it raised a data exception, such as a division by zero. */
enum { CHANGE_OLD_PASSES = 1, CHANGE_NEW_PASSES = 2, CHANGE_FILTER_FAILED = 4 };
enum { CHANGE_CASCADE = 1, CHANGE_RESTART_IDENTITY = 2 };

struct change_column {
    const char *name;
    uint32_t attnum;
    uint32_t position;      /* The index of its value in change_row.values. */
    uint32_t type;          /* The type of its values, which is never a domain. */
    uint32_t declared_type; /* As pg_attribute.atttypid. */
    int32_t typmod;         /* The modifier of `type`. */
    /* These four are NULL if initdb would have created the declared type. The first two name that
     * type, and the others its base type, which differs for a domain. */
    const char *type_schema, *type_name, *base_schema, *base_name;
    bool is_identity; /* Under REPLICA IDENTITY FULL, this is true for every column. */
    bool is_primary, is_not_null, is_generated;
    bool is_virtual; /* Its value is always null. */
};

/* Returns the column's pg_attribute.atttypmod. A domain has no modifier of its own. */
static inline int32_t change_declared_typmod(const struct change_column *column)
{
    return column->declared_type == column->type ? column->typmod : -1;
}

struct change_table {
    uint32_t oid;
    const char *schema, *name;
    char identity; /* As pg_class.relreplident. */
    bool is_partitioned;
    uint32_t depth; /* The number of levels that it is above the changed table. */
    uint32_t column_count;
    struct change_column *columns; /* Dropped columns are left out. */
};

struct change_publication {
    const char *name;
    uint8_t actions; /* PUBLISH_INSERT and so on. */
    uint32_t table;  /* The index in change_relation.tables of the table to publish as. */
    uint32_t filter; /* One more than an index into change.filters, or 0 without a row filter. */
    /* A byte for each column of that table, which is 1 if it is published. This reflects both the
     * column list and publish_generated_columns. */
    const uint8_t *columns;
};

struct change_relation {
    uint32_t table_count, publication_count;
    struct change_table *tables; /* The changed table, followed by ancestors to publish it as. */
    struct change_publication *publications;
};

struct change_row {
    uint32_t count;
    struct datum *values;
    /* What the catalog said about the values when they were written (change_names.h). */
    const uint8_t *names;
    size_t names_len;
    /* Flags the long values that an update has kept, which are null here. It may be NULL. */
    bool *unchanged;
};

static inline bool change_is_unchanged(const struct change_row *row, uint32_t position)
{
    return row->unchanged && row->unchanged[position];
}

struct change {
    enum change_kind kind;
    uint32_t table_oid; /* Of a relation, insert, update or delete record. */
    struct change_relation relation;
    /* As in PostgreSQL, an update has an old row only if the identity is FULL or has changed. The
     * columns of an old row outside the identity are null. An absent row is NULL. */
    struct change_row *old_row, *new_row;
    /* This delete or insert is one half of an update whose unique key went to another row. It
     * belongs to the publications with PUBLISH_UPDATE. */
    bool is_split_update;
    uint32_t filter_count;
    const uint8_t *filters; /* CHANGE_OLD_PASSES and CHANGE_NEW_PASSES for each row filter. */
    struct {
        uint8_t options; /* CHANGE_CASCADE and CHANGE_RESTART_IDENTITY. */
        uint32_t count;
        uint32_t *tables; /* Partitioned tables are included. */
    } truncate;
    struct {
        bool is_transactional; /* Otherwise the message is alone in its change set. */
        const char *prefix;
        const uint8_t *content;
        size_t len;
    } message;
    struct {
        const char *name;
        uint64_t lsn;
    } origin;
    struct {
        uint32_t xid;      /* The low bits of the transaction's ID, or 0. */
        int64_t commit_us; /* The commit time at its origin, since 2000, or 0. */
    } begin;
};

/* Decodes a record, or fails with data_corrupted (XX001). The result points into `data` and
 * `arena`, so copy a relation record before decoding it for later use. */
int change_decode(const uint8_t *data, size_t len, struct arena *arena, struct change *out,
                  struct err *err) MUST_CHECK;
/* Fails with data_corrupted (XX001) unless the rows and filters of `change` fit `relation`. */
int change_check(const struct change *change, const struct change_relation *relation,
                 struct err *err) MUST_CHECK;
void change_encode(const struct change *change, struct buf *out);
/* Appends the text or binary form of a value that is not null. `env` gives only the formats. */
int change_put_value(const struct type_env *env, const struct change_row *row,
                     const struct change_column *column, bool is_binary, struct buf *out,
                     struct err *err) MUST_CHECK;

#endif
