/* extension_call.c: runs the SQL functions that change extensions, each like a DDL statement. */
#include <string.h>

#include "base/runtime/compute.h"
#include "planner/catalog/extension_bundled.h"
#include "server/schema/common/ddl.h"
#include "server/schema/extension/extension_int.h"
#include "server/session/audit.h"
#include "storage/kv_cluster_version.h"

static const char *copy_text(struct ddl *d, const struct datum *value)
{
    return arena_strndup(d->arena, (const char *)view_data(&value->u.bytes), value->u.bytes.len);
}

static int check_may_install(struct ddl *d, const char *name, struct err *err)
{
    if (!d->s->who.is_superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "must be superuser to install or uninstall an extension");
    if (ddl_running_extension(d->s))
        return session_unsupported(err, "changing the files of extensions in an extension script");
    bool is_bundled = extension_is_bundled(name) && !extension_file_is_installed(d->view, name);
    if (extension_is_built_in(d->view, name) || is_bundled)
        return err_set(err, ERR_RESERVED_NAME, "extension \"%s\" is built in", name);
    return extension_control_check_name(name, err);
}

static int change_files(struct ddl *d, bool is_install, const struct datum *args, struct err *err)
{
    const char *name = copy_text(d, &args[0]);
    int rc = check_may_install(d, name, err);
    if (!rc)
        rc = is_install ? extension_install(d, name, &args[1], &args[2], err)
                        : extension_uninstall(d, name, err);
    const char *command = is_install ? "INSTALL EXTENSION" : "UNINSTALL EXTENSION";
    audit_statement(d->s, &(struct audit_statement){.class = AUDIT_DDL,
                                                    .command = command,
                                                    .text = name,
                                                    .len = strlen(name),
                                                    .failure = rc ? err : NULL});
    return rc;
}

int ddl_extension_call(struct task *task, struct session *s, enum host_func func,
                       const struct datum *args, struct err *err)
{
    if (s->view_state.keeps_seen)
        return session_unsupported(err, "changing an extension inside another catalog change");
    if (s->txn.read_only)
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot change an extension in a read-only transaction");
    struct arena arena;
    arena_init(&arena, &s->account);
    struct ddl d = {.task = task, .s = s, .arena = &arena};
    bool was_computing = compute_hold(task);
    int rc = ddl_begin(&d, err);
    if (!rc && func == HOST_PG_EXTENSION_CONFIG_DUMP)
        rc = extension_contents_mark_config(&d, (uint32_t)args[0].u.i64, copy_text(&d, &args[1]),
                                            err);
    else if (!rc)
        rc = change_files(&d, func == HOST_INSTALL_EXTENSION, args, err);
    ddl_done(&d);
    compute_close(task, was_computing);
    return rc;
}
