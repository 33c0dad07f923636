/* option.h: the options of servers, user mappings, foreign tables and columns. */
#ifndef CAIRN_EXTENSIONS_POSTGRES_FDW_OPTION_H
#define CAIRN_EXTENSIONS_POSTGRES_FDW_OPTION_H

#include "planner/catalog/foreign.h"
#include "server/subscription/pgclient/conninfo.h"

/* Checks an option "name=value" of an object in the system catalog with the OID `catalog`. */
int fdw_option_check(const char *item, uint32_t catalog, bool is_superuser, struct arena *arena,
                     struct err *err) MUST_CHECK;
/* Parses a Boolean value. Fails with syntax_error (42601). */
int fdw_option_parse_bool(const char *name, const char *value, bool *out,
                          struct err *err) MUST_CHECK;
/* These two functions return the option of `object`, or else that of `server`, which may be NULL,
 * or else the default. */
bool fdw_option_bool(const struct cat_object *object, const struct cat_object *server,
                     const char *name, bool otherwise);
uint32_t fdw_option_count(const struct cat_object *object, const struct cat_object *server,
                          const char *name, uint32_t otherwise);
/* Collects the options of a connection. */
int fdw_option_conninfo(const struct cat_object *server, const struct cat_object *mapping,
                        struct arena *arena, struct conninfo *out, struct err *err) MUST_CHECK;

#endif
