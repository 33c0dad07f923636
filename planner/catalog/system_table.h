/* system_table.h: the tables of pg_catalog: their columns (compiled in) and their rows (made on
 * demand).
 *
 * A system table is an ordinary cat_object to the binder (relation->system); a scan of it calls
 * system_table_scan, which gives rows out of the catalog view: compiled-in built-ins, stored
 * objects, this transaction's own. Nothing of pg_catalog is stored. What concerns the running
 * server (sessions, settings, sizes) comes from `struct system_source`, implemented by the server.
 */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_TABLE_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_TABLE_H

#include "base/buf.h"
#include "planner/catalog/catalog.h"

const struct cat_object *system_table_object(uint32_t oid); /* NULL = none */
const struct cat_object *system_table_named(uint32_t namespace_oid, const char *name);
enum { SYSTEM_VIEW_OID_FIRST = 12000, SYSTEM_FUNCTION_OID_FIRST = 13900 };
/* A function that is read like a table (system_function.def). */
const struct cat_object *system_table_function(const char *name);
uint32_t system_table_count(void);
const struct cat_object *system_table_nth(uint32_t i);
/* Returns the cluster version that added a system table or view. */
uint32_t system_table_version(const struct cat_object *table);

/* A pg_node_tree value is stored text. That of a domain's check starts with a comment that has the
 * domain's OID, because pg_get_expr has no other way to learn the type of VALUE. */
#define SYSTEM_TREE_DOMAIN "/* domain "

struct system_rows;

/* What lies outside the catalog. Each adds rows by system_row_* and may be NULL (no rows). */
struct system_source {
    void *ctx;
    /* pg_settings, pg_stat_activity, pg_locks ...: adds the rows of a table this module has none
     * for. */
    int (*rows)(void *ctx, uint32_t table_oid, struct system_rows *rows, struct err *err);
    /* Row and byte estimates (reltuples, relpages). */
    void (*size)(void *ctx, const struct kv_schema *schema, uint64_t *n_rows, uint64_t *bytes);
};

/* Adding rows: begin, set the columns that are not null, repeat. Text is copied. */
void system_row_begin(struct system_rows *rows);
void system_row_int(struct system_rows *rows, const char *column,
                    int64_t value); /* bool, ints, oid kinds */
void system_row_text(struct system_rows *rows, const char *column,
                     const char *value); /* NULL = null; also "char", name */
void system_row_float(struct system_rows *rows, const char *column, double value);
/* Sets a float8 column, or an integer or numeric column to a whole number. */
void system_row_number(struct system_rows *rows, const char *column, double value);
/* Reads `text` as a value of the column's type. Invalid text leaves the column NULL. */
void system_row_parsed(struct system_rows *rows, const char *column, const char *text);
/* Returns true if the table has this column and the scan reads it. */
bool system_rows_read_column(const struct system_rows *rows, const char *column);
/* A value already in its type's memory form (arrays, timestamps). */
void system_row_datum(struct system_rows *rows, const char *column, const struct datum *value);

/* The columns by which the rows of a system table can be looked up. */
enum system_key {
    SYSTEM_KEY_NONE,
    SYSTEM_KEY_OBJECT, /* the OID of an object, an index or a constraint */
    SYSTEM_KEY_NAME,
    SYSTEM_KEY_SCHEMA, /* the OID or name of a schema */
    SYSTEM_KEY_COUNT
};
enum system_key system_table_key(uint32_t table_oid, int32_t attnum);
/* Whether a lookup is cheap enough to be repeated for each value of a list or a join. */
bool system_table_has_keys(uint32_t table_oid);
/* Whether the table has several rows for one object, such as one for each column. */
bool system_table_lists_parts(uint32_t table_oid);

/* The keys of a scan, which returns at least the rows that have them, and may return others. A scan
 * has either OIDs or names. They are values of its first column, without duplicates. */
struct system_keys {
    const uint32_t *objects;  /* NULL stands for any OID. */
    const char *const *names; /* NULL stands for any name. */
    uint32_t n;               /* The number of OIDs or names. */
    uint32_t schema;          /* 0 stands for any schema. */
    const char *prefix;       /* The start of the name, or NULL. It excludes `names`. */
};

/* Iterates over the stored objects of a class (0: of any class) that may have rows with the keys of
 * the scan. *at starts at 0. */
const struct cat_object *system_rows_next(const struct system_rows *rows, uint32_t class_oid,
                                          uint64_t *at);

/* The rows as batches with exactly the columns `attnums`; *batches is an array of *n owned batches
 * (batch_destroy each), in arena. */
int system_table_scan(const struct catalog_view *view, const struct system_source *source,
                      uint32_t table_oid, struct system_keys keys, const uint32_t *attnums,
                      uint32_t n_attnums, struct arena *arena, struct mem_account *account,
                      struct batch ***batches, uint32_t *n, struct err *err) MUST_CHECK;

#endif
