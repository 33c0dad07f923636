/* fast_path.c: the FunctionCall protocol message, which drivers use to read and write large
 * objects. The call runs as the statement SELECT f($1, ...), and its single result value becomes
 * the FunctionCallResponse. */
#include <string.h>

#include "planner/catalog/deparse/system_def.h"
#include "server/pgwire/pgwire_int.h"
#include "types/func/func.h"

/* The name of the internal statement and portal. Using a name leaves the client's unnamed statement
 * and portal intact. */
static const char own_name[] = "\x03 function call";

static int send_result(struct task *task, struct session_client *client, const struct type_env *env,
                       const struct result_shape *shape, struct batch *batch, struct err *err)
{
    struct pg_conn *c = container_of(client, struct pg_conn, client);
    return rows_send_value(task, c, env, &shape->columns[0], batch, err);
}

static void send_no_tag(struct session_client *client, const char *tag)
{
}

static int prepare_call(struct task *task, struct session *s, uint32_t oid, uint32_t n_args,
                        struct err *err)
{
    const struct func_info *f = func_info(oid);
    struct buf sql = {0};
    if (oid >= CATALOG_OID_FIRST)
        return session_unsupported(err, "the function call protocol for a user-defined function");
    if (!f)
        return err_set(err, ERR_UNDEFINED_FUNCTION, "function with OID %u does not exist", oid);
    if (f->kind != 'f' || (f->flags & FUNC_RETSET))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot call function \"%s\" via fastpath interface", f->name);
    if (n_args != f->n_args)
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "function call message contains %u arguments but function requires %u",
                       n_args, f->n_args);
    buf_put_text(&sql, "SELECT pg_catalog.");
    system_def_name(&sql, f->name);
    buf_put_u8(&sql, '(');
    for (uint32_t i = 0; i < n_args; i++)
        buf_printf(&sql, "%s$%u", i ? ", " : "", i + 1);
    buf_put_u8(&sql, ')');
    int rc = session_parse(task, s, own_name, buf_text(&sql), sql.len, f->args, n_args, err);
    buf_done(&sql);
    return rc;
}

int fast_path_call(struct task *task, struct pg_conn *c, uint32_t oid, struct session_bind *args,
                   struct err *err)
{
    struct session *s = c->session;
    struct session_client_ops ops = conn_client_ops;
    ops.rows = send_result;
    ops.complete = send_no_tag;
    args->portal = args->statement = own_name;
    int rc = prepare_call(task, s, oid, args->n_values, err);
    if (!rc)
        rc = session_bind(task, s, args, err);
    if (!rc) {
        c->client.ops = &ops;
        rc = session_execute(task, s, own_name, 0, true, err);
        c->client.ops = &conn_client_ops;
    }
    session_close_portal(task, s, own_name);
    session_close_statement(s, own_name);
    return rc;
}
