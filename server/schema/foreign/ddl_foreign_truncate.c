/* ddl_foreign_truncate.c: groups the foreign tables of a TRUNCATE by their server. */
#include "server/schema/foreign/ddl_foreign_truncate.h"

#include "planner/catalog/foreign.h"
#include "server/foreign/foreign_wrapper.h"

int ddl_foreign_truncate(struct ddl *d, const struct ast_truncate_stmt *stmt, const uint32_t *oids,
                         uint32_t count, struct err *err)
{
    const struct cat_object **left = arena_array(d->arena, const struct cat_object *, count + 1);
    const struct cat_object **tables = arena_array(d->arena, const struct cat_object *, count + 1);
    uint32_t left_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        left[left_count] = catalog_view_object(d->view, oids[i]);
        left_count += is_foreign_table(left[left_count]);
    }
    while (left_count) {
        struct foreign_truncate request = {.view = d->view,
                                           .server = foreign_server_of(d->view, left[0]),
                                           .tables = tables,
                                           .restarts_identity = stmt->restart_identity,
                                           .cascades = stmt->behavior == AST_DROP_CASCADE};
        uint32_t other_count = 0;
        for (uint32_t i = 0; i < left_count; i++) {
            if (left[i]->foreign->server == request.server->oid)
                tables[request.table_count++] = left[i];
            else
                left[other_count++] = left[i];
        }
        left_count = other_count;
        const struct foreign_wrapper *wrapper = NULL;
        if (foreign_wrapper_find(d->view, request.server, &wrapper, err) ||
            wrapper->truncate(d->task, d->s, &request, err))
            return err->code;
    }
    return 0;
}
