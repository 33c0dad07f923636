/* host_stat_functions.c: pg_blocking_pids(), and the functions that read and reset statistics. */
#include "server/builtin/host_stat.h"
#include "server/monitor/lock_graph.h"
#include "server/monitor/reset.h"
#include "server/monitor/view_rows.h"
#include "server/session/activity.h"
#include "server/session/session_retry.h"
#include "server/subscription/subscription_view.h"
#include "storage/kv_cluster_version.h"
#include "types/type/array.h"

/* The column of a view that each function returns, by the kind of its argument. */
static const struct getter {
    enum host_func func;
    bool is_time, is_of_transaction;
    const char *of_table, *of_index, *of_database;
} getters[] = {
    {HOST_PG_STAT_GET_NUMSCANS, .of_table = "seq_scan", .of_index = "idx_scan"},
    {HOST_PG_STAT_GET_TUPLES_RETURNED, .of_table = "seq_tup_read", .of_index = "idx_tup_read"},
    {HOST_PG_STAT_GET_TUPLES_FETCHED, .of_index = "idx_tup_fetch"},
    {HOST_PG_STAT_GET_TUPLES_INSERTED, .of_table = "n_tup_ins"},
    {HOST_PG_STAT_GET_TUPLES_UPDATED, .of_table = "n_tup_upd"},
    {HOST_PG_STAT_GET_TUPLES_DELETED, .of_table = "n_tup_del"},
    {HOST_PG_STAT_GET_TUPLES_HOT_UPDATED, .of_table = "n_tup_hot_upd"},
    {HOST_PG_STAT_GET_LIVE_TUPLES, .of_table = "n_live_tup"},
    {HOST_PG_STAT_GET_DEAD_TUPLES, .of_table = "n_dead_tup"},
    {HOST_PG_STAT_GET_MOD_SINCE_ANALYZE, .of_table = "n_mod_since_analyze"},
    {HOST_PG_STAT_GET_INS_SINCE_VACUUM, .of_table = "n_ins_since_vacuum"},
    {HOST_PG_STAT_GET_BLOCKS_FETCHED, .of_table = "blks_fetched", .of_index = "blks_fetched"},
    {HOST_PG_STAT_GET_BLOCKS_HIT, .of_table = "heap_blks_hit", .of_index = "idx_blks_hit"},
    {HOST_PG_STAT_GET_LAST_VACUUM_TIME, .of_table = "last_vacuum", .is_time = true},
    {HOST_PG_STAT_GET_LAST_AUTOVACUUM_TIME, .of_table = "last_autovacuum", .is_time = true},
    {HOST_PG_STAT_GET_LAST_ANALYZE_TIME, .of_table = "last_analyze", .is_time = true},
    {HOST_PG_STAT_GET_LAST_AUTOANALYZE_TIME, .of_table = "last_autoanalyze", .is_time = true},
    {HOST_PG_STAT_GET_VACUUM_COUNT, .of_table = "vacuum_count"},
    {HOST_PG_STAT_GET_AUTOVACUUM_COUNT, .of_table = "autovacuum_count"},
    {HOST_PG_STAT_GET_ANALYZE_COUNT, .of_table = "analyze_count"},
    {HOST_PG_STAT_GET_AUTOANALYZE_COUNT, .of_table = "autoanalyze_count"},
    {HOST_PG_STAT_GET_LASTSCAN, .of_table = "last_seq_scan", .of_index = "last_idx_scan",
     .is_time = true},
    {HOST_PG_STAT_GET_TUPLES_NEWPAGE_UPDATED, .of_table = "n_tup_newpage_upd"},
    {HOST_PG_STAT_GET_TOTAL_VACUUM_TIME, .of_table = "total_vacuum_time"},
    {HOST_PG_STAT_GET_TOTAL_AUTOVACUUM_TIME, .of_table = "total_autovacuum_time"},
    {HOST_PG_STAT_GET_TOTAL_ANALYZE_TIME, .of_table = "total_analyze_time"},
    {HOST_PG_STAT_GET_TOTAL_AUTOANALYZE_TIME, .of_table = "total_autoanalyze_time"},
    {HOST_PG_STAT_GET_XACT_NUMSCANS, .is_of_transaction = true, .of_table = "seq_scan",
     .of_index = "idx_scan"},
    {HOST_PG_STAT_GET_XACT_TUPLES_INSERTED, .is_of_transaction = true, .of_table = "n_tup_ins"},
    {HOST_PG_STAT_GET_XACT_TUPLES_UPDATED, .is_of_transaction = true, .of_table = "n_tup_upd"},
    {HOST_PG_STAT_GET_XACT_TUPLES_DELETED, .is_of_transaction = true, .of_table = "n_tup_del"},
    {HOST_PG_STAT_GET_XACT_TUPLES_HOT_UPDATED, .is_of_transaction = true,
     .of_table = "n_tup_hot_upd"},
    {HOST_PG_STAT_GET_XACT_TUPLES_NEWPAGE_UPDATED, .is_of_transaction = true,
     .of_table = "n_tup_newpage_upd"},
    {HOST_PG_STAT_GET_DB_NUMBACKENDS, .of_database = "numbackends"},
    {HOST_PG_STAT_GET_DB_XACT_COMMIT, .of_database = "xact_commit"},
    {HOST_PG_STAT_GET_DB_XACT_ROLLBACK, .of_database = "xact_rollback"},
    {HOST_PG_STAT_GET_DB_BLOCKS_FETCHED, .of_database = "blks_fetched"},
    {HOST_PG_STAT_GET_DB_BLOCKS_HIT, .of_database = "blks_hit"},
    {HOST_PG_STAT_GET_DB_TUPLES_RETURNED, .of_database = "tup_returned"},
    {HOST_PG_STAT_GET_DB_TUPLES_FETCHED, .of_database = "tup_fetched"},
    {HOST_PG_STAT_GET_DB_TUPLES_INSERTED, .of_database = "tup_inserted"},
    {HOST_PG_STAT_GET_DB_TUPLES_UPDATED, .of_database = "tup_updated"},
    {HOST_PG_STAT_GET_DB_TUPLES_DELETED, .of_database = "tup_deleted"},
    {HOST_PG_STAT_GET_DB_CONFLICT_ALL, .of_database = "conflicts"},
    {HOST_PG_STAT_GET_DB_DEADLOCKS, .of_database = "deadlocks"},
    {HOST_PG_STAT_GET_DB_TEMP_FILES, .of_database = "temp_files"},
    {HOST_PG_STAT_GET_DB_TEMP_BYTES, .of_database = "temp_bytes"},
    {HOST_PG_STAT_GET_DB_BLK_READ_TIME, .of_database = "blk_read_time"},
    {HOST_PG_STAT_GET_DB_BLK_WRITE_TIME, .of_database = "blk_write_time"},
    {HOST_PG_STAT_GET_DB_SESSION_TIME, .of_database = "session_time"},
    {HOST_PG_STAT_GET_DB_ACTIVE_TIME, .of_database = "active_time"},
    {HOST_PG_STAT_GET_DB_IDLE_IN_TRANSACTION_TIME, .of_database = "idle_in_transaction_time"},
    {HOST_PG_STAT_GET_DB_SESSIONS, .of_database = "sessions"},
    {HOST_PG_STAT_GET_DB_SESSIONS_ABANDONED, .of_database = "sessions_abandoned"},
    {HOST_PG_STAT_GET_DB_SESSIONS_FATAL, .of_database = "sessions_fatal"},
    {HOST_PG_STAT_GET_DB_SESSIONS_KILLED, .of_database = "sessions_killed"},
    {HOST_PG_STAT_GET_DB_STAT_RESET_TIME, .of_database = "stats_reset", .is_time = true},
};

/* As in PostgreSQL, an unknown object has zeros as its counts and NULL as its times. */
static int answer_column(struct task *task, struct host_answer *a, const struct getter *getter,
                         struct err *err)
{
    struct view v = {task, a->host->session, .only_column = getter->of_table,
                     .only_oid = arg_oid(a, 0)};
    v.flags = getter->is_of_transaction ? VIEW_TRANSACTION : 0;
    view_fn *add_row = view_tables;
    uint32_t position;
    if (getter->of_database) {
        add_row = view_databases;
        v.only_column = getter->of_database;
    } else if (catalog_view_index_by_oid(a->view, v.only_oid, &position)) {
        add_row = view_indexes;
        v.only_column = getter->of_index;
    }
    if (v.only_column && add_row(&v, err))
        return err->code;
    if (getter->is_time && !v.has_value)
        answer_null(a);
    else if (a->out->kind == PHYS_FLOAT64)
        a->out->u.f64 = v.value;
    else
        answer_int(a, (int64_t)v.value);
    return 0;
}

static int answer_blockers(struct task *task, struct host_answer *a, struct err *err)
{
    enum { BLOCKERS_MAX = 1024 };
    const struct record_set *locks;
    uint32_t pids[BLOCKERS_MAX];
    if (stat_snapshot_get(task, a->host->session, GATHER_LOCKS, &locks, err))
        return err->code;
    uint32_t count = lock_graph_blockers(locks, (uint32_t)a->args[0].u.i32, pids, BLOCKERS_MAX);
    struct array_builder array;
    array_begin(&array, TYPE_INT4);
    for (uint32_t i = 0; i < count; i++)
        array_add(&array,
                  &(struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)pids[i]});
    *a->out = array_end(&array, a->arena);
    task_tick(task, (uint32_t)locks->by_key.count);
    return task_check(task, err);
}

static int read_shared_target(const char *target, enum reset_scope *scope, struct err *err)
{
    if (strcmp(target, "wal") == 0)
        *scope = RESET_WAL;
    else if (strcmp(target, "bgwriter") == 0)
        *scope = RESET_BGWRITER;
    else if (strcmp(target, "archiver") == 0)
        *scope = RESET_ARCHIVER;
    else if (strcmp(target, "io") == 0)
        *scope = RESET_IO;
    else if (strcmp(target, "checkpointer") == 0)
        *scope = RESET_CHECKPOINTER;
    else if (strcmp(target, "slru") == 0)
        return session_unsupported(err, "the reset target slru");
    else if (strcmp(target, "recovery_prefetch") == 0)
        return session_unsupported(err, "the reset target recovery_prefetch");
    else {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized reset target: \"%s\"", target);
        return err_hint(err, "Target must be \"archiver\", \"bgwriter\", or \"wal\".");
    }
    return 0;
}

/* Resets the statistics that the argument names, or all shared ones if there is no argument. */
static int reset_shared(struct task *task, struct host_answer *a, struct err *err)
{
    struct session *s = a->host->session;
    enum reset_scope scope = RESET_WAL;
    if (a->n_args && read_shared_target(arg_text(a, 0), &scope, err))
        return err->code;
    enum reset_scope last = a->n_args ? scope : RESET_CHECKPOINTER;
    for (; scope <= last; scope++)
        if (reset_cluster(task, s, scope, (struct record_key){RECORD_RELATION}, err))
            return err->code;
    return 0;
}

static int run_reset(struct task *task, struct host_answer *a, enum host_func func, struct err *err)
{
    struct session *s = a->host->session;
    struct record_key filter = {RECORD_RELATION, .db_oid = s->db_oid};
    enum reset_scope scope = RESET_DATABASE;
    if (func == HOST_PG_STAT_RESET_SHARED || func == HOST_PG_STAT_RESET_ALL_SHARED)
        return reset_shared(task, a, err);
    if (func == HOST_PG_STAT_RESET_SUBSCRIPTION_STATS) {
        if (!a->args[0].null && !arg_oid(a, 0))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid subscription OID 0");
        return subscription_view_reset(task, s, a->args[0].null ? 0 : arg_oid(a, 0), err);
    }
    if (func == HOST_PG_STAT_RESET_SINGLE_TABLE_COUNTERS) {
        uint32_t position, oid = arg_oid(a, 0);
        const struct cat_object *indexed = catalog_view_index_by_oid(a->view, oid, &position);
        scope = RESET_RELATION;
        filter.id = indexed ? indexed->oid : oid;
        filter.sub_id = indexed ? oid : 0;
    } else if (func == HOST_PG_STAT_STATEMENTS_RESET ||
               func == HOST_PG_STAT_STATEMENTS_RESET_MINMAX) {
        scope = a->n_args == 4 && a->args[3].u.b ? RESET_MINMAX : RESET_STATEMENTS;
        filter = (struct record_key){
            .role_oid = arg_oid(a, 0), .db_oid = arg_oid(a, 1), .id = (uint64_t)a->args[2].u.i64};
    }
    if (func == HOST_PG_STAT_STATEMENTS_RESET_MINMAX)
        *a->out = datum_i64((int64_t)env_wall_us(task->env) - SQL_EPOCH_US);
    return reset_cluster(task, s, scope, filter, err);
}

int host_stat_call(struct task *task, struct host_answer *a, enum host_func func, struct err *err)
{
    for (size_t i = 0; i < sizeof getters / sizeof *getters; i++)
        if (getters[i].func == func)
            return answer_column(task, a, &getters[i], err);
    if (func == HOST_PG_STAT_GET_PROGRESS_INFO)
        return view_progress_info(&(struct view){task, a->host->session}, arg_text(a, 0), a->arena,
                                  a->out, err);
    if (func == HOST_PG_BLOCKING_PIDS)
        return answer_blockers(task, a, err);
    if (func == HOST_CAIRN_BACKEND_NODE) {
        answer_int(a, activity_pid_node((uint32_t)a->args[0].u.i32));
        a->out->null = a->args[0].u.i32 <= 0 || !a->out->u.i32;
        return 0;
    }
    /* The others return void. Counters are visible at once, so there is nothing to flush. */
    answer_text(a, "");
    stat_snapshot_clear(a->host->session);
    if (func == HOST_PG_STAT_CLEAR_SNAPSHOT || func == HOST_PG_STAT_FORCE_NEXT_FLUSH)
        return 0;
    session_bar_retries(a->host->session); /* A retry would read the counters after their reset. */
    return run_reset(task, a, func, err);
}
