/* writer_settings.h: reconstructs the settings under which a table's writers evaluate one of its
 * stored expressions.
 *
 * A function in an index or a constraint can depend on the search path and on other settings of the
 * session that calls it. A restore and a check run in another session, and the catalog does not say
 * what the writers have set. They therefore use the settings that the table's owner gets at login,
 * with up to three search paths. These are the owner's path, and that path extended by the schemas
 * of likely_schemas.h in different orders.
 */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_WRITER_SETTINGS_H
#define CAIRN_SERVER_SCHEMA_ROWS_WRITER_SETTINGS_H

#include "server/schema/rows/likely_schemas.h"

enum { WRITER_PATHS_MAX = 3 };

struct writer_settings {
    struct cat_setting *stored; /* In increasing order of precedence, without the search path. */
    uint32_t stored_count;
    const char *paths[WRITER_PATHS_MAX]; /* The most likely path comes first. */
    uint32_t path_count;
    const char *login_path;
    bool is_path_stored; /* ALTER ROLE or ALTER DATABASE has set the first path. */
    struct session_settings *saved;
};

/* Fills *w from the arena of `d`. likely_schemas.h explains `part`. */
void writer_settings_init(struct writer_settings *w, struct ddl *d, const struct cat_object *table,
                          uint32_t part);
/* Does the same for a copy of a table whose writers worked in the database `db_oid`. */
void writer_settings_init_from(struct writer_settings *w, struct ddl *d, uint32_t db_oid,
                               const struct cat_object *table, uint32_t part);
/* Gives the session these settings, with the search path number `path`. The caller must call
 * writer_settings_leave afterwards, even if this function fails. */
MUST_CHECK int writer_settings_enter(struct writer_settings *w, struct ddl *d, uint32_t path,
                                     struct err *err);
/* Gives the session its own settings back. Returns `rc` if that is an error. */
MUST_CHECK int writer_settings_leave(struct writer_settings *w, struct ddl *d, int rc,
                                     struct err *err);
/* Fails with undefined_object (42704) if an expression has asked for a missing setting since
 * writer_settings_enter. Other results than the stored ones then prove nothing. */
MUST_CHECK int writer_settings_check_complete(const struct ddl *d, struct err *err);
/* Returns `statements` between the SET and RESET commands for these settings. */
const char *writer_settings_wrap(const struct writer_settings *w, uint32_t path,
                                 const char *statements, struct arena *arena);

#endif
