/* view_totals.c: the views with one row for each database, and those with one row in all. */
#include "server/monitor/view_rows.h"

static const struct view_column database_columns[] = {
    {"numbackends", DATABASE_BACKENDS},
    {"xact_commit", DATABASE_COMMITS},
    {"xact_rollback", DATABASE_ROLLBACKS},
    {"blks_read", DATABASE_BLOCKS_READ},
    {"blks_hit", DATABASE_BLOCKS_HIT},
    {"tup_returned", DATABASE_ROWS_READ},
    {"tup_fetched", DATABASE_ROWS_FETCHED},
    {"tup_inserted", DATABASE_INSERTED},
    {"tup_updated", DATABASE_UPDATED},
    {"tup_deleted", DATABASE_DELETED},
    {"conflicts", VIEW_ZERO},
    {"temp_files", DATABASE_SPILLS},
    {"temp_bytes", DATABASE_TEMP_BYTES},
    {"deadlocks", DATABASE_DEADLOCKS},
    {"blk_read_time", VIEW_ZERO},
    {"blk_write_time", VIEW_ZERO},
    {"session_time", DATABASE_SESSION_MS},
    {"active_time", DATABASE_ACTIVE_MS},
    {"idle_in_transaction_time", DATABASE_IDLE_IN_TXN_MS},
    {"sessions", DATABASE_SESSIONS},
    {"sessions_abandoned", DATABASE_ABANDONED},
    {"sessions_fatal", DATABASE_FATAL},
    {"sessions_killed", DATABASE_KILLED},
    {"parallel_workers_to_launch", DATABASE_WORKERS},
    {"parallel_workers_launched", DATABASE_WORKERS},
    {"confl_active_logicalslot", VIEW_ZERO},
    {"confl_tablespace", VIEW_ZERO},
    {"confl_lock", VIEW_ZERO},
    {"confl_snapshot", VIEW_ZERO},
    {"confl_bufferpin", VIEW_ZERO},
    {"confl_deadlock", VIEW_ZERO},
    {NULL, 0},
};

static const struct view_column node_columns[] = {
    {"wal_records", NODE_WAL_RECORDS},    {"wal_fpi", VIEW_ZERO},
    {"wal_bytes", NODE_WAL_BYTES},        {"wal_buffers_full", NODE_WAL_FULL},
    {"wal_write", NODE_WAL_WRITES},       {"wal_sync", NODE_WAL_SYNCS},
    {"wal_write_time", VIEW_ZERO},        {"wal_sync_time", NODE_WAL_SYNC_MS},
    {"checkpoints_timed", VIEW_ZERO},     {"checkpoints_req", VIEW_ZERO},
    {"checkpoint_write_time", VIEW_ZERO}, {"checkpoint_sync_time", VIEW_ZERO},
    {"buffers_checkpoint", VIEW_ZERO},    {"buffers_clean", VIEW_ZERO},
    {"maxwritten_clean", VIEW_ZERO},      {"buffers_backend", VIEW_ZERO},
    {"buffers_backend_fsync", VIEW_ZERO}, {"buffers_alloc", NODE_BLOCKS_LOADED},
    {"archived_count", VIEW_ZERO},        {"failed_count", VIEW_ZERO},
    {"dealloc", NODE_EVICTIONS},          {NULL, 0},
};

/* Cairn has no checkpointer, because each tablet writes its own files. */
static const struct view_column checkpointer_columns[] = {
    {"num_timed", VIEW_ZERO},
    {"num_requested", VIEW_ZERO},
    {"num_done", VIEW_ZERO},
    {"restartpoints_timed", VIEW_ZERO},
    {"restartpoints_req", VIEW_ZERO},
    {"restartpoints_done", VIEW_ZERO},
    {"write_time", VIEW_ZERO},
    {"sync_time", VIEW_ZERO},
    {"buffers_written", VIEW_ZERO},
    {"slru_written", VIEW_ZERO},
    {NULL, 0},
};

static const struct view_column block_io_columns[] = {
    {"reads", NODE_IO_READS},
    {"read_time", VIEW_ZERO},
    {"hits", NODE_IO_HITS},
    {NULL, 0},
};

static const struct view_column wal_io_columns[] = {
    {"writes", NODE_IO_WRITES}, {"write_bytes", NODE_IO_WRITE_BYTES}, {"write_time", VIEW_ZERO},
    {"fsyncs", NODE_IO_SYNCS},  {"fsync_time", NODE_IO_SYNC_MS},      {NULL, 0},
};

static void add_database(struct view *v, const struct record_set *counts,
                         const struct cat_object *database)
{
    for (uint32_t node = UINT32_MAX; view_next_node(v, &node);) {
        struct record_key key = {RECORD_DATABASE, .node = (uint16_t)node, .db_oid = database->oid};
        const double *values = record_values(counts, key);
        view_begin_row(v, node);
        view_set_int(v, "datid", database->oid);
        view_set_text(v, "datname", database->name);
        view_set_numbers(v, database_columns, values);
        view_set_number(v, "blks_fetched",
                        values[DATABASE_BLOCKS_READ] + values[DATABASE_BLOCKS_HIT]);
        view_set_time(v, "stats_reset", values[DATABASE_RESET_US]);
    }
}

int view_databases(struct view *v, struct err *err)
{
    const struct record_set *counts;
    const struct cat_object *database;
    if (view_gather(v, GATHER(RECORD_DATABASE), &counts, err))
        return err->code;
    for (uint64_t at = 0; (database = catalog_view_next(&v->session->view, CLASS_DATABASE, &at));)
        if (v->rows || database->oid == v->only_oid)
            add_database(v, counts, database);
    return 0;
}

static int add_nodes(struct view *v, enum node_value reset_time, struct err *err)
{
    const struct record_set *nodes;
    if (view_gather(v, GATHER(RECORD_NODE), &nodes, err))
        return err->code;
    list_each(struct stat_record, record, &nodes->records, link)
    {
        view_begin_row(v, record->key.node);
        view_set_numbers(v, node_columns, record->values);
        view_set_numbers(v, checkpointer_columns, record->values);
        view_set_time(v, "stats_reset", record->values[reset_time]);
    }
    return 0;
}

int view_wal(struct view *v, struct err *err)
{
    return add_nodes(v, NODE_WAL_RESET_US, err);
}

int view_bgwriter(struct view *v, struct err *err)
{
    return add_nodes(v, NODE_BGWRITER_RESET_US, err);
}

int view_checkpointer(struct view *v, struct err *err)
{
    return add_nodes(v, NODE_CHECKPOINTER_RESET_US, err);
}

static void add_io(struct view *v, const char *backend, const char *object,
                   const struct view_column *columns, const double *values)
{
    view_begin_row(v, 0);
    view_set_text(v, "backend_type", backend);
    view_set_text(v, "object", object);
    view_set_text(v, "context", "normal");
    view_set_numbers(v, columns, values);
    view_set_time(v, "stats_reset", values[NODE_IO_RESET_US]);
}

int view_io(struct view *v, struct err *err)
{
    const struct record_set *nodes;
    if (view_gather(v, GATHER(RECORD_NODE), &nodes, err))
        return err->code;
    const double *values = record_values(nodes, (struct record_key){RECORD_NODE});
    add_io(v, "client backend", "relation", block_io_columns, values);
    add_io(v, "walwriter", "wal", wal_io_columns, values);
    return 0;
}

int view_archiver(struct view *v, struct err *err)
{
    return add_nodes(v, NODE_ARCHIVER_RESET_US, err);
}

int view_statements_info(struct view *v, struct err *err)
{
    return add_nodes(v, NODE_STATEMENTS_RESET_US, err);
}
