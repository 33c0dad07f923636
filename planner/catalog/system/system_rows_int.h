/* system_rows_int.h: what the makers of pg_catalog's rows share.
 *
 * One function a table, listed in system_rows.c by OID. It sees the catalog view and adds rows;
 * columns nobody asked for are dropped as they are set, so a maker never asks what is wanted. A
 * not-null column left unset reads as zero, false or empty. A maker sets the columns of all
 * PostgreSQL versions.
 */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_INT_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_INT_H

#include "planner/catalog/system_table.h"

/* Nothing is ever frozen, so the horizons of all tables and databases stay at these values. */
enum { FIRST_XID = 3, FIRST_MULTIXACT_ID = 1 };
enum { SYSTEM_ROW_UNITS = 20 }; /* The cost of a row for compute.h. Each column adds one. */

/* What the OID in a key column is to the object that generates the row. */
enum system_link {
    SYSTEM_LINK_OWNER,     /* The object itself, its type, or one of its parts. */
    SYSTEM_LINK_PARENT,    /* The object itself, or the relation that it is attached to. */
    SYSTEM_LINK_USED,      /* An object that it depends on, or an index of that object. */
    SYSTEM_LINK_REFERENCED /* A table that one of its foreign keys references. */
};

struct system_key_column {
    const char *name;
    enum system_key key;
    enum system_link link;
    bool may_be_zero;
};

struct system_rows {
    const struct catalog_view *view;
    const struct system_source *source;
    const struct cat_relation *relation;
    uint32_t public_oid;   /* The OID of the table, whichever layout is read. */
    uint32_t object;       /* only rows about what has this OID are wanted; 0 = all */
    uint32_t schema;       /* only rows about objects in this schema are wanted; 0 = all */
    const char *name;      /* only rows about objects of this name are wanted; NULL = all */
    const char *prefix;    /* only names that start with this are wanted; NULL = all */
    enum system_link link; /* of `object` */
    const uint32_t *attnums;
    uint32_t n_attnums;
    const int32_t *slots; /* [relation column] place among attnums, -1 = not wanted */
    struct arena *arena;
    uint32_t n, capacity;
    struct datum **rows;  /* [n][n_attnums] */
    uint32_t cursor;      /* column looked at last: setters come in column order */
    struct datum *unset;  /* [n_attnums] the values that a row starts with */
    bool has_fixed_names; /* Makers name their columns by string literals. */
    struct known_column *known;
    struct err *err;
    int rc; /* first failure: makers go on, the scan reports it */
};

typedef void system_rows_maker(struct system_rows *rows);

#define ROWS(class, function) system_rows_maker function;
#include "planner/catalog/object_class.def"

/* system_keys.c */
/* Returns NULL if the table cannot be looked up by the column. */
const struct system_key_column *system_key_column(uint32_t table_oid, int32_t attnum);
bool system_rows_want_name(const struct system_rows *rows, const char *name);
static inline bool system_rows_want_oid(const struct system_rows *rows, uint32_t oid)
{
    return !rows->object || rows->object == oid;
}

/* system_rows_partition.c */
void make_pg_inherits(struct system_rows *rows);
void make_pg_partitioned_table(struct system_rows *rows);
void make_cairn_colocated_tables(struct system_rows *rows);
/* Sets pg_class.reloptions of the current row to the stored options of `table`, followed by
 * distribute_by and colocate_with if they were declared. */
void add_table_options(struct system_rows *rows, const struct cat_object *table);
/* Sets the reloptions of an index's row in pg_class. */
void add_index_options(struct system_rows *rows, const struct cat_index *x);
/* Adds the pg_class rows that carry TOAST options. No storage exists behind them. */
void add_toast_classes(struct system_rows *rows);
/* Returns the table that the option colocate_with of `obj` names, so that pg_dump can be told to
 * create it first. Returns NULL if there is none, or if that table itself depends on `obj`. */
const struct cat_object *find_root_to_dump_first(const struct catalog_view *view,
                                                 const struct cat_object *obj);

/* system_rows_foreign.c */
void make_pg_foreign_table(struct system_rows *rows);
void make_pg_user_mappings(struct system_rows *rows);
/* system_rows_publication.c */
void make_pg_publication_tables(struct system_rows *rows);
/* system_rows_relation.c */
system_rows_maker make_pg_attribute, make_pg_index, make_pg_sequence, make_pg_depend,
    make_pg_description, make_pg_shdescription;
/* system_rows_rule.c */
struct view_columns;
/* Finds the columns that the view `obj` uses. It finds none if the query cannot be bound. */
void find_view_columns(struct system_rows *rows, const struct cat_object *obj,
                       struct view_columns *out);
void make_pg_rules(struct system_rows *rows);
/* system_rows_routine.c */
void add_stored_procs(struct system_rows *rows);
/* system_rows_view.c */
void make_pg_shadow(struct system_rows *rows);
system_rows_maker make_pg_views, make_pg_tables, make_pg_indexes, make_pg_roles, make_pg_user,
    make_pg_matviews;
/* system_rows_extension.c */
system_rows_maker make_pg_available_extensions, make_pg_available_extension_versions,
    make_pg_ts_config_map;
void add_extension_members(struct system_rows *rows); /* to pg_depend */
/* system_rows_type.c */
void make_pg_enum(struct system_rows *rows);
/* system_rows_builtin.c */
system_rows_maker make_pg_amop, make_pg_amproc, make_pg_aggregate, make_pg_get_keywords,
    make_pg_range;

/* An array or vector value: type TYPE_INT2VECTOR, TYPE_OIDVECTOR (lower bound 0) or an array type.
 */
void system_row_ints(struct system_rows *rows, const char *column, uint32_t type,
                     const int64_t *values, uint32_t n);
void system_row_texts(struct system_rows *rows, const char *column, const char *const *values,
                      uint32_t n);
void system_row_privileges(struct system_rows *rows, const char *column, const char *const *values,
                           uint32_t n);                              /* aclitem[] */
bool system_row_wants(struct system_rows *rows, const char *column); /* for what is dear to make */
/* Sets a default statistics target, which is -1 in version 15 and NULL in version 18. */
void system_row_default_target(struct system_rows *rows, const char *column);
void system_row_char(struct system_rows *rows, const char *column, char value);
void system_row_bool(struct system_rows *rows, const char *column, bool value);

#endif
