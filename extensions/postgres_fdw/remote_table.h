/* remote_table.h: the types and collations that the columns of a table have on its server.
 *
 * The server is asked once in each remote transaction, because a table can change between two.
 */
#ifndef CAIRN_EXTENSIONS_POSTGRES_FDW_REMOTE_TABLE_H
#define CAIRN_EXTENSIONS_POSTGRES_FDW_REMOTE_TABLE_H

#include "extensions/postgres_fdw/connection.h"

struct fdw_remote_table {
    struct fdw_remote_table *next;
    struct arena *arena;
    const char *name; /* It is qualified and quoted. */
    struct fdw_remote_column *columns;
    bool has_domain; /* The type of some column is a domain. */
};

/* The column of a domain is described by the domain's base type. */
struct fdw_remote_column {
    struct fdw_remote_column *next;
    const struct fdw_remote_table *table;
    const char *name, *type_name;
    const char *collation; /* It is NULL for the default collation, and for a type without one. */
    uint32_t type;         /* Only the OIDs of built-in types are the same on every server. */
    int32_t typmod;
    bool is_string;     /* The type belongs to the string category. */
    bool may_name_type; /* The remote role has USAGE on the type's schema. */
    bool is_deterministic;
};

/* Asks for those of the foreign tables that are not known yet, in one round trip. A table may be
 * listed several times. The remote transaction must be open. */
int fdw_remote_table_load(struct task *task, struct fdw_connection *c,
                          const struct catalog_view *view, const struct cat_object *const *tables,
                          uint32_t count, struct err *err) MUST_CHECK;
/* Returns a column of a loaded table, or NULL if the server lacks it or the role may not read the
 * catalog. The result is valid until the remote transaction ends. */
const struct fdw_remote_column *fdw_remote_table_column(const struct fdw_connection *c,
                                                        const struct catalog_view *view,
                                                        const struct cat_object *table,
                                                        const struct cat_column *column);

#endif
