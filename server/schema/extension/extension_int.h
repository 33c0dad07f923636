/* extension_int.h: what the files of this folder share. */
#ifndef CAIRN_SERVER_SCHEMA_EXTENSION_EXTENSION_INT_H
#define CAIRN_SERVER_SCHEMA_EXTENSION_EXTENSION_INT_H

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/extension_file.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_membership.h"
#include "server/schema/extension/ddl_extension.h"

/* One step toward a version of an extension. */
struct extension_script {
    const char *name;
    const char *from, *to; /* `from` is NULL in the step that creates the extension. */
    uint32_t oid, namespace_oid;
    struct extension_control control; /* It applies to the version `to`. */
    const char *excerpt;              /* If it is not NULL, it runs instead of the whole file. */
};

/* Fails with insufficient_privilege (42501) unless the current user may run the script. */
int extension_script_check_user(struct ddl *d, const struct extension_script *script,
                                struct err *err) MUST_CHECK;
/* Runs the script of a stored extension whose requirements exist. Afterward, the catalog objects
 * that the statement had looked up may have been freed. */
int extension_script_run(struct ddl *d, const struct extension_script *script,
                         struct err *err) MUST_CHECK;

/* Locks the files of the extension `name`, if it has any, until the transaction ends. */
int extension_lock_files(struct ddl *d, const char *name, enum kv_table_lock mode,
                         struct err *err) MUST_CHECK;
/* Replaces all files of an extension. `file_names` has type text[], and `contents` bytea[]. */
int extension_install(struct ddl *d, const char *name, const struct datum *file_names,
                      const struct datum *contents, struct err *err) MUST_CHECK;
/* Removes the files of an extension. Fails with dependent_objects_still_exist (2BP01) while a
 * database has the extension. */
int extension_uninstall(struct ddl *d, const char *name, struct err *err) MUST_CHECK;

/* Runs ALTER EXTENSION ... ADD or DROP. */
int extension_contents_alter(struct ddl *d, const struct ast_alter_extension_stmt *stmt,
                             struct err *err) MUST_CHECK;
/* Makes a member of the running script's extension a configuration table. */
int extension_contents_mark_config(struct ddl *d, uint32_t table_oid, const char *condition,
                                   struct err *err) MUST_CHECK;

#endif
