/* host_stat_views.c: finds the function that makes the rows of a statistics view. */
#include "server/builtin/host.h"
#include "server/builtin/host_stat.h"
#include "server/job/job.h"
#include "server/monitor/view_rows.h"
#include "server/session/wait_name.h"
#include "server/status/standby_status.h"
#include "server/subscription/subscription_view.h"

static int add_wait_events(struct view *v, struct err *err)
{
    const struct wait_name *wait;
    for (uint32_t i = 0; (wait = wait_name_nth(i)); i++) {
        view_begin_row(v, 0);
        view_set_text(v, "type", wait->type);
        view_set_text(v, "name", wait->name);
        view_set_text(v, "description", wait->description);
    }
    return 0;
}

static int add_plan_changes(struct view *v, struct err *err)
{
    return v->session->above->add_plan_changes(v, err);
}

static const struct {
    const char *name;
    view_fn *add_rows;
    uint32_t flags, commands;
} views[] = {
    {"pg_stat_statements", view_statements},
    {"cairn_stat_statements_without_text", view_statements, VIEW_WITHOUT_TEXT},
    {"pg_stat_statements_info", view_statements_info},
    {"cairn_node_stat_statements", view_statements, VIEW_BY_NODE},
    {"cairn_stat_statement_errors", view_statements, VIEW_FAILED},
    {"cairn_stat_statement_examples", view_statement_examples},
    {"cairn_stat_plans", view_statements, VIEW_BY_PLAN},
    {"cairn_stat_plan_changes", add_plan_changes},
    {"pg_stat_database", view_databases},
    {"pg_stat_database_conflicts", view_databases},
    {"cairn_node_stat_database", view_databases, VIEW_BY_NODE},
    {"pg_stat_wal", view_wal},
    {"cairn_node_stat_wal", view_wal, VIEW_BY_NODE},
    {"pg_stat_bgwriter", view_bgwriter},
    {"pg_stat_checkpointer", view_checkpointer},
    {"pg_stat_io", view_io},
    {"pg_wait_events", add_wait_events},
    {"pg_stat_archiver", view_archiver},
    {"pg_stat_all_tables", view_tables, VIEW_USER | VIEW_SYSTEM},
    {"pg_stat_sys_tables", view_tables, VIEW_SYSTEM},
    {"pg_stat_user_tables", view_tables, VIEW_USER},
    {"pg_statio_all_tables", view_tables, VIEW_USER | VIEW_SYSTEM},
    {"pg_statio_sys_tables", view_tables, VIEW_SYSTEM},
    {"pg_statio_user_tables", view_tables, VIEW_USER},
    {"pg_stat_xact_all_tables", view_tables, VIEW_USER | VIEW_SYSTEM | VIEW_TRANSACTION},
    {"pg_stat_xact_sys_tables", view_tables, VIEW_SYSTEM | VIEW_TRANSACTION},
    {"pg_stat_xact_user_tables", view_tables, VIEW_USER | VIEW_TRANSACTION},
    {"cairn_stat_tables", view_tables, VIEW_USER},
    {"cairn_node_stat_tables", view_tables, VIEW_USER | VIEW_BY_NODE},
    {"pg_stat_all_indexes", view_indexes, VIEW_USER},
    {"pg_stat_user_indexes", view_indexes, VIEW_USER},
    {"pg_statio_all_indexes", view_indexes, VIEW_USER},
    {"pg_statio_user_indexes", view_indexes, VIEW_USER},
    {"cairn_node_stat_indexes", view_indexes, VIEW_USER | VIEW_BY_NODE},
    {"cairn_stat_links", link_view_add_rows},
    {"cairn_table_placement", placement_view_add_rows},
    {"cairn_tablets", tablet_view_add_rows},
    {"pg_locks", view_transaction_locks},
    {"cairn_lock_waits", view_lock_waits},
    {"cairn_row_locks", view_row_locks},
    {"pg_stat_progress_analyze", view_progress, 0, 1 << PROGRESS_ANALYZE},
    {"pg_stat_progress_vacuum", view_progress, 0, 1 << PROGRESS_VACUUM},
    {"pg_stat_progress_copy", view_progress, 0, 1 << PROGRESS_COPY_FROM | 1 << PROGRESS_COPY_TO},
    {"pg_stat_progress_create_index", view_progress, 0,
     1 << PROGRESS_CREATE_INDEX | 1 << PROGRESS_CREATE_INDEX_CONCURRENTLY | 1 << PROGRESS_REINDEX},
    {"cairn_stat_usage", view_usage, VIEW_BY_NODE},
    {"cairn_stat_progress", view_progress, 0, UINT32_MAX},
    {"cairn_stat_standby", standby_status_view},
    {"cairn_jobs", job_sql_view},
    {"cairn_stat_job_errors", job_sql_errors_view},
    {"pg_subscription", subscription_view_definitions},
    {"pg_subscription_rel", subscription_view_tables},
    {"pg_stat_subscription", subscription_view_workers},
    {"pg_stat_subscription_stats", subscription_view_errors},
    {"cairn_stat_subscriptions", subscription_view_errors},
};

int host_stat_rows(struct session *s, uint32_t table_oid, struct system_rows *rows, struct err *err)
{
    const char *name = system_table_object(table_oid)->name;
    for (size_t i = 0; i < sizeof views / sizeof *views; i++) {
        if (strcmp(views[i].name, name) == 0) {
            struct view v = {task_running(), s, views[i].flags, views[i].commands, rows};
            return views[i].add_rows(&v, err);
        }
    }
    return 0;
}
