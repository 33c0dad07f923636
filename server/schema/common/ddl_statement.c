/* ddl_statement.c: begins and ends the state of a DDL statement, or of one step of a job. */
#include <string.h>

#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_version_check.h"

int ddl_begin(struct ddl *d, struct err *err)
{
    struct session *s = d->s;
    session_views_keep(s);
    d->acting = s->who.acting_oid;
    d->view = &s->view;
    session_host_init(&d->host, s, &s->view, session_clock(s));
    session_planner_options(s, &d->host.host.env, d->text, d->text ? strlen(d->text) : 0, &d->po);
    ddl_version_check_begin(d);
    int rc = session_view_refresh(d->task, d->s, err);
    if (rc)
        return rc;
    d->txn = session_kv(d->s);
    const struct kv_schema *schemas[] = {catalog_storage_schema(CATALOG_OBJECT),
                                         catalog_storage_schema(CATALOG_NAME)};
    struct kv_read read;
    /* DDL itself needs no snapshot of the two catalog tables, because it always reads their latest
     * rows, and temporary objects have no catalog rows. Their Raft leader is therefore asked for a
     * snapshot only if the isolation level keeps one snapshot for the whole transaction. */
    uint32_t n = s->txn.isolation == KV_READ_COMMITTED ? 0 : 2;
    /* LOCK TABLE takes no snapshot, so that a REPEATABLE READ transaction sees the commits that the
     * lock waited for. */
    if (!d->changes_nothing)
        rc = kv_stmt_begin(d->task, d->txn, schemas, n, NULL, &read, err);
    if (rc)
        return rc;
    d->seq = kv_savepoint(d->txn);
    return 0;
}

void ddl_done(struct ddl *d)
{
    session_act_as(d->s, d->acting);
    buf_done(&d->changed);
    session_views_drop(d->s);
    arena_done(d->arena);
}
