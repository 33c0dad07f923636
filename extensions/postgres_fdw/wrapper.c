/* wrapper.c: registers the wrapper, and implements the extension's SQL functions. */
#include "extensions/postgres_fdw/wrapper.h"

#include "extensions/postgres_fdw/connection.h"
#include "extensions/postgres_fdw/option.h"
#include "extensions/postgres_fdw/write.h"
#include "planner/catalog/role.h"
#include "server/routine/native.h"
#include "server/session/session_forward.h"
#include "types/type/array.h"

const struct foreign_wrapper fdw_wrapper = {.open_scan = fdw_scan_open,
                                            .is_updatable = fdw_write_is_allowed,
                                            .write = fdw_write_rows,
                                            .truncate = fdw_write_truncate,
                                            .import_schema = fdw_import_schema,
                                            .plan_sample = fdw_scan_plan_sample};

native_fn fdw_native_handler, fdw_native_validator, fdw_native_get_connections,
    fdw_native_disconnect;

int fdw_native_handler(struct native_call *call, struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot display a value of type fdw_handler");
}

int fdw_native_validator(struct native_call *call, struct err *err)
{
    const struct session *s = call->frame->s;
    uint32_t catalog = (uint32_t)native_arg(call, 1)->u.i64;
    struct array items;
    if (bug_if(!array_open(&native_arg(call, 0)->u.bytes, &items), err))
        return err->code;
    for (struct datum item; array_next(&items, &item);) {
        if (item.null)
            continue;
        const char *text =
            arena_strndup(&call->arena, (const char *)view_data(&item.u.bytes), item.u.bytes.len);
        task_tick(call->frame->task, 10);
        if (fdw_option_check(text, catalog, role_is_superuser(&s->view, s->role_oid), &call->arena,
                             err))
            return err->code;
    }
    return 0;
}

static const char *text_of(bool value)
{
    return value ? "t" : "f";
}

int fdw_native_get_connections(struct native_call *call, struct err *err)
{
    enum { COLUMN_COUNT = 6 };
    const struct session *s = call->frame->s;
    if (call->result->n != COLUMN_COUNT)
        return err_set(err, ERR_DATATYPE_MISMATCH, "incorrect number of output arguments");
    if (session_require_origin(s, err))
        return err->code;
    for (struct fdw_connection *c = fdw_connection_first(s); c; c = c->next) {
        if (!c->client.sock)
            continue;
        const char *pid = arena_printf(&call->arena, "%d", (int32_t)c->client.pid);
        const char *closed =
            native_arg(call, 0)->u.b ? text_of(fdw_connection_probe(call->frame->task, c)) : NULL;
        const struct cat_object *server = catalog_view_object(&s->view, c->server->oid);
        const struct cat_object *mapping = catalog_view_object(&s->view, c->mapping_oid);
        const char *row[COLUMN_COUNT] = {server ? server->name : NULL,
                                         mapping ? foreign_mapping_user(&s->view, mapping->owner)
                                                 : NULL,
                                         text_of(!fdw_connection_is_stale(c, &s->view)),
                                         text_of(c->txn.is_open),
                                         closed,
                                         pid};
        if (native_return(call, row, err))
            return err->code;
    }
    return 0;
}

/* Without an argument, this closes the connections to all servers. */
int fdw_native_disconnect(struct native_call *call, struct err *err)
{
    struct session *s = call->frame->s;
    const struct cat_object *server = NULL;
    struct datum has_closed = {.kind = PHYS_BOOL, .dec_scale = -1};
    if (session_require_origin(s, err) ||
        (call->n_args && foreign_server_named(&s->view, native_text_arg(call, 0), &server, err)))
        return err->code;
    for (struct fdw_connection *c = fdw_connection_first(s); c; c = c->next) {
        if (!c->client.sock || (server && c->server->oid != server->oid))
            continue;
        if (c->txn.is_open) {
            session_notice(s, "WARNING", ERR_WARNING,
                           "cannot close connection for server \"%s\" because it is still in use",
                           c->server->name);
            continue;
        }
        fdw_connection_close(c);
        has_closed.u.b = true;
    }
    return native_return_value(call, &has_closed, err);
}
