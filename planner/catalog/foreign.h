/* foreign.h: foreign data wrappers, servers, user mappings and foreign tables in the catalog.
 *
 * Each of these objects has a struct cat_foreign, and depends on the one before it through
 * cat_object.uses.
 *
 * A foreign table is a table (cat_relation.kind 'r') whose cat_relkind is 'f', so that columns,
 * constraints, triggers, inheritance and partitions work as for any table. It stores no rows and
 * has no indexes. Like a partitioned table, it has an empty physical table, which carries its
 * locks. Code that reads or writes rows must therefore test is_foreign_table.
 *
 * The owner of a user mapping is the mapped role, or 0 for PUBLIC. All mappings have the same name,
 * and their signature holds the OIDs of the server and the role.
 *
 * An option is a string "name=value", and its name has no equals sign.
 */
#ifndef CAIRN_PLANNER_CATALOG_FOREIGN_H
#define CAIRN_PLANNER_CATALOG_FOREIGN_H

#include "planner/catalog/catalog.h"

struct cat_foreign {
    struct cat_texts options;    /* Those of a column are in cat_column.foreign_options. */
    uint32_t handler, validator; /* The functions of a wrapper, or 0. */
    uint32_t wrapper;            /* The wrapper of a server. */
    const char *type, *version;  /* The description of a server, or NULL. */
    uint32_t server;             /* The server of a user mapping or a foreign table. */
};

#define FOREIGN_MAPPING_NAME "user mapping"

static inline bool is_foreign_table(const struct cat_object *obj)
{
    return obj && obj->relation && obj->relation->is_foreign;
}

/* Returns the server of a foreign table or a user mapping. */
const struct cat_object *foreign_server_of(const struct catalog_view *v,
                                           const struct cat_object *obj);
/* Returns the wrapper of a server, a foreign table or a user mapping. */
const struct cat_object *foreign_wrapper_of(const struct catalog_view *v,
                                            const struct cat_object *obj);
/* Finds a server by its name. Fails with undefined_object (42704). */
int foreign_server_named(const struct catalog_view *v, const char *name,
                         const struct cat_object **out, struct err *err) MUST_CHECK;
/* Fails with object_not_in_prerequisite_state (55000) if the wrapper has no handler. */
int foreign_check_handler(const struct cat_object *wrapper, struct err *err) MUST_CHECK;
/* Returns the symbol of the handler of the wrapper of a server or a foreign table, or "". */
const char *foreign_handler_symbol(const struct catalog_view *v, const struct cat_object *obj);
/* Sets the error for a server or a foreign table whose wrapper is not compiled in. */
int foreign_refuse_handler(const struct catalog_view *v, const struct cat_object *obj,
                           struct err *err);

/* Returns the mapping of exactly this role, which is 0 for PUBLIC, or NULL if there is none. */
const struct cat_object *foreign_mapping_exact(const struct catalog_view *v, uint32_t server_oid,
                                               uint32_t role);
/* Finds the mapping of `role`, or else that of PUBLIC. Fails with undefined_object (42704). */
int foreign_mapping_find(const struct catalog_view *v, const struct cat_object *server,
                         uint32_t role, const struct cat_object **out, struct err *err) MUST_CHECK;
/* Returns the name of the mapped role, or "public". */
const char *foreign_mapping_user(const struct catalog_view *v, uint32_t role);
/* Sets the signature of a mapping that is being built from its server and its owner. */
void foreign_mapping_sign(struct cat_object *mapping);

/* Returns the value of an option, or NULL if it is not set. */
const char *foreign_option(const struct cat_texts *options, const char *name);

#endif
