/* progress.c: maintains the progress report of a session. */
#include "server/monitor/progress.h"

void progress_begin(struct session *s, const struct ast_node *statement)
{
    struct session_progress progress = {0};
    const struct ast_range_var *name = NULL;
    if (ast_is(copy_stmt, statement)) {
        progress.command =
            ast_to(copy_stmt, statement)->is_from ? PROGRESS_COPY_FROM : PROGRESS_COPY_TO;
        progress.phase = PHASE_COPYING;
        name = ast_to(copy_stmt, statement)->relation;
    } else if (ast_is(index_stmt, statement)) {
        progress.command = ast_to(index_stmt, statement)->concurrent
                               ? PROGRESS_CREATE_INDEX_CONCURRENTLY
                               : PROGRESS_CREATE_INDEX;
        name = ast_to(index_stmt, statement)->relation;
    } else if (ast_is(reindex_stmt, statement)) {
        progress.command = PROGRESS_REINDEX;
    } else if (ast_is(vacuum_stmt, statement)) {
        progress.command =
            ast_to(vacuum_stmt, statement)->is_vacuum ? PROGRESS_VACUUM : PROGRESS_ANALYZE;
    } else if (ast_is(alter_table_stmt, statement)) {
        progress.command = PROGRESS_ALTER_TABLE;
        name = ast_to(alter_table_stmt, statement)->relation;
    } else {
        return;
    }
    const struct cat_object *table =
        name ? catalog_view_relation(&s->view, name->schema, name->name) : NULL;
    progress.table_oid = table ? table->oid : 0;
    s->monitor.progress = progress;
}

void progress_set_phase(struct session *s, enum progress_phase phase, uint32_t table_oid,
                        uint32_t index_oid, const struct kv_schema *source)
{
    struct session_progress *progress = &s->monitor.progress;
    uint64_t bytes;
    if (progress->phase == phase && progress->table_oid == table_oid &&
        progress->index_oid == index_oid)
        return;
    *progress = (struct session_progress){progress->command, phase, table_oid, index_oid};
    if (source)
        kv_size_est(s->node->kv, source, &progress->rows_total, &bytes);
}
