/* system_rows_foreign.c: the catalogs of wrappers, servers, user mappings and foreign tables. */
#include "planner/catalog/foreign.h"
#include "planner/catalog/system/system_rows_access.h"

static void add_options(struct system_rows *rows, const char *column, const struct cat_object *obj)
{
    if (obj->foreign->options.n)
        system_row_texts(rows, column, obj->foreign->options.items, obj->foreign->options.n);
}

void make_pg_foreign_data_wrapper(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_FDW, &at));) {
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_text(rows, "fdwname", obj->name);
        system_row_int(rows, "fdwowner", obj->owner);
        system_row_int(rows, "fdwhandler", obj->foreign->handler);
        system_row_int(rows, "fdwvalidator", obj->foreign->validator);
        system_row_acl(rows, "fdwacl", ACL_OF_FDW, obj->oid, 0);
        add_options(rows, "fdwoptions", obj);
    }
    /* The session adds no rows, but it stops a dump that would lose something (dump_check.h). */
    if (!rows->rc && rows->source && rows->source->rows)
        rows->rc = rows->source->rows(rows->source->ctx, CLASS_FDW, rows, rows->err);
}

void make_pg_foreign_server(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_FOREIGN_SERVER, &at));) {
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_text(rows, "srvname", obj->name);
        system_row_int(rows, "srvowner", obj->owner);
        system_row_int(rows, "srvfdw", obj->foreign->wrapper);
        system_row_text(rows, "srvtype", obj->foreign->type);
        system_row_text(rows, "srvversion", obj->foreign->version);
        system_row_acl(rows, "srvacl", ACL_OF_FOREIGN_SERVER, obj->oid, 0);
        add_options(rows, "srvoptions", obj);
    }
}

void make_pg_user_mapping(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_USER_MAPPING, &at));) {
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_int(rows, "umuser", obj->owner);
        system_row_int(rows, "umserver", obj->foreign->server);
        add_options(rows, "umoptions", obj);
    }
}

/* A user of the server sees their own options, and its owner sees those of PUBLIC. */
static bool may_see_options(const struct catalog_view *v, const struct cat_object *mapping,
                            const struct cat_object *server)
{
    bool owns_server = role_acts_as(v, v->role_oid, server->owner);
    if (role_is_superuser(v, v->role_oid))
        return true;
    if (!mapping->owner)
        return owns_server;
    return mapping->owner == v->role_oid &&
           (owns_server ||
            acl_allows(v, v->role_oid, ACL_OF_FOREIGN_SERVER, server->oid, ACL_USAGE));
}

void make_pg_user_mappings(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_USER_MAPPING, &at));) {
        const struct cat_object *server = foreign_server_of(rows->view, obj);
        if (!server)
            continue;
        system_row_begin(rows);
        system_row_int(rows, "umid", obj->oid);
        system_row_int(rows, "srvid", server->oid);
        system_row_text(rows, "srvname", server->name);
        system_row_int(rows, "umuser", obj->owner);
        system_row_text(rows, "usename", foreign_mapping_user(rows->view, obj->owner));
        if (may_see_options(rows->view, obj, server))
            add_options(rows, "umoptions", obj);
    }
}

void make_pg_foreign_table(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_RELATION, &at));) {
        if (!is_foreign_table(obj))
            continue;
        system_row_begin(rows);
        system_row_int(rows, "ftrelid", obj->oid);
        system_row_int(rows, "ftserver", obj->foreign->server);
        add_options(rows, "ftoptions", obj);
    }
}
