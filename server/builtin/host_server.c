/* host_server.c: answers questions about the node's log, files and build. */
#include "server/builtin/host_server.h"

#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/extension_file.h"
#include "planner/catalog/tablespace.h"
#include "server/builtin/host_answer.h"
#include "server/catalog/node_catalog.h"
#include "server/session/node_settings.h"
#include "server/session/replication_hooks.h"
#include "server/session/session_role.h"
#include "server/session/session_standby.h"
#include "server/session/session_txid.h"
#include "storage/lsm/lsm.h"
#include "storage/tablet/store.h"
#include "storage/wal/wal.h"
#include "storage/wal/wal_format.h"
#include "types/type/array.h"
#include "types/type/record.h"

/* The size of the log's segments, unless a single write is larger. */
enum { WAL_SEGMENT_BYTES = 64 << 20 };
enum { PG_CONFIG = 12130, PG_BACKEND_MEMORY_CONTEXTS = 12138, PG_FILE_SETTINGS = 12110 };
/* Returns the durable end of the node's log as a byte position that never falls. */
static int64_t find_log_position(const struct sql_node *node)
{
    struct wal_stats log;
    struct lsm_node_stats tablets;
    store_stats_get(node->store, &log, &tablets);
    uint64_t offset = wal_pos_offset(log.durable), size = WAL_SEGMENT_BYTES;
    return (int64_t)(wal_pos_segment(log.durable) * size + (offset < size ? offset : size));
}

static int answer_current_lsn(struct host_answer *a, struct err *err)
{
    struct sql_node *node = a->host->session->node;
    uint64_t lsn = 0;
    int rc =
        node->replication->current_lsn(task_running(), node, a->host->session->db_oid, &lsn, err);
    answer_int(a, lsn ? (int64_t)lsn : find_log_position(node));
    return rc;
}

/* Every commit is durable in its groups, so the present stands for the last checkpoint. The fields
 * about OIDs, freezing, multixacts and commit timestamps are null. */
static int answer_checkpoint(struct host_answer *a, struct err *err)
{
    enum { FIELD_COUNT = 18 };
    struct session *s = a->host->session;
    struct datum lsn = datum_i64(0), none = datum_null(PHYS_INT64);
    struct datum timeline = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = 1};
    if (answer_current_lsn(&(struct host_answer){.host = a->host, .out = &lsn}, err))
        return err->code;
    uint64_t txid = 0;
    if (session_txid_next(task_running(), s, hlc_now(store_hlc(s->node->store)), &txid, err))
        return err->code;
    const char *next_xid = arena_printf(a->arena, "%u:%u", (uint32_t)(txid >> 32), (uint32_t)txid);
    const char *file = arena_printf(a->arena, "00000001%08X%08X", (uint32_t)(lsn.u.i64 >> 32),
                                    (uint32_t)lsn.u.i64 / WAL_SEGMENT_BYTES);
    const struct {
        const char *name;
        uint32_t type;
        struct datum value;
    } fields[FIELD_COUNT] = {
        {"checkpoint_lsn", TYPE_PG_LSN, lsn},
        {"redo_lsn", TYPE_PG_LSN, lsn},
        {"redo_wal_file", TYPE_TEXT, datum_bytes(file, (uint32_t)strlen(file))},
        {"timeline_id", TYPE_INT4, timeline},
        {"prev_timeline_id", TYPE_INT4, timeline},
        {"full_page_writes", TYPE_BOOL, {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = true}},
        {"next_xid", TYPE_TEXT, datum_bytes(next_xid, (uint32_t)strlen(next_xid))},
        {"next_oid", TYPE_OID, none},
        {"next_multixact_id", TYPE_XID, none},
        {"next_multi_offset", TYPE_XID, none},
        {"oldest_xid", TYPE_XID, none},
        {"oldest_xid_dbid", TYPE_OID, none},
        {"oldest_active_xid", TYPE_XID, none},
        {"oldest_multi_xid", TYPE_XID, none},
        {"oldest_multi_dbid", TYPE_OID, none},
        {"oldest_commit_ts_xid", TYPE_XID, none},
        {"newest_commit_ts_xid", TYPE_XID, none},
        {"checkpoint_time", TYPE_TIMESTAMPTZ, datum_i64(a->host->host.env.now_us)}};
    struct buf row = {0};
    record_begin(&row, FIELD_COUNT);
    for (int i = 0; i < FIELD_COUNT; i++)
        record_add(&row, fields[i].type, fields[i].name, (uint32_t)strlen(fields[i].name),
                   &fields[i].value);
    answer_buf(a, &row);
    return 0;
}

static void add_file(struct array_builder *rows, const char *name, const struct file_stat *stat)
{
    static const uint32_t types[] = {TYPE_TEXT, TYPE_INT8, TYPE_TIMESTAMPTZ};
    struct datum text = datum_bytes(name, (uint32_t)strlen(name));
    struct datum size = datum_i64((int64_t)stat->size_bytes);
    struct datum modified = datum_i64((int64_t)(stat->modified_us - SQL_EPOCH_US));
    record_add_to_array(rows, types, NULL, (struct datum[]){text, size, modified}, 3);
}

/* Lists the files in `directory`. NULL stands for a directory that Cairn does not have. */
static int list_files(struct host_answer *a, const char *directory, struct err *err)
{
    struct session *s = a->host->session;
    struct task *task = task_running();
    struct fs_entry *entries = NULL;
    struct array_builder rows;
    enum fs_result result;
    size_t n = 0;
    int rc = session_require(s, session_acts_as(s, ROLE_MONITOR), err,
                             "must be a member of pg_monitor to list the server's files");
    if (!rc && directory)
        rc = fs_list(task, directory, &result, &entries, &n, err);
    array_begin(&rows, TYPE_RECORD);
    for (size_t i = 0; !rc && i < n; i++) {
        struct file_stat stat;
        const char *path = arena_printf(a->arena, "%s/%s", directory, entries[i].name);
        rc = fs_stat(task, path, &result, &stat, err);
        if (!rc && result == FS_OK && !stat.is_dir)
            add_file(&rows, entries[i].name, &stat);
    }
    free(entries);
    *a->out = array_end(&rows, a->arena);
    return rc;
}

static void list_databases(struct host_answer *a)
{
    struct array_builder rows;
    const struct cat_object *database;
    array_begin(&rows, TYPE_OID);
    uint32_t tablespace = arg_oid(a, 0) == OID_TABLESPACE_DEFAULT ? 0 : arg_oid(a, 0);
    for (uint64_t at = 0;
         arg_oid(a, 0) && (database = catalog_view_next(a->view, CLASS_DATABASE, &at));) {
        struct datum oid = datum_i64(database->oid);
        if (tablespace_find_user(a->view, database, tablespace))
            array_add(&rows, &oid);
    }
    *a->out = array_end(&rows, a->arena);
}

static void add_update_path(struct array_builder *rows, struct extension_version *all,
                            const char *from, const char *to)
{
    struct buf row = {0}, joined = {0};
    struct arena arena;
    arena_init(&arena, NULL);
    struct cat_texts path = extension_file_path(all, from, to, &arena);
    for (uint32_t i = 0; i < path.n; i++)
        buf_printf(&joined, "%s%s", i ? "--" : "", path.items[i]);
    const char *fields[] = {from, to, buf_text(&joined)};
    record_begin(&row, 3);
    for (size_t i = 0; i < 3; i++) {
        struct datum text = datum_bytes(fields[i], (uint32_t)strlen(fields[i]));
        text.null = !*fields[i];
        record_add(&row, TYPE_TEXT, "", 0, &text);
    }
    struct datum record = datum_bytes(row.data, (uint32_t)row.len);
    array_add(rows, &record);
    buf_done(&row);
    buf_done(&joined);
    arena_done(&arena);
}

/* A built-in extension has no files, and thus no path from one version to another. */
static int list_update_paths(struct host_answer *a, struct err *err)
{
    const char *name = arg_text(a, 0);
    struct extension_control control;
    struct array_builder rows;
    int rc = extension_is_built_in(a->view, name)
                 ? 0
                 : extension_file_control(a->view, name, NULL, a->arena, &control, err);
    struct extension_version *all = extension_file_versions(a->view, name, a->arena);
    array_begin(&rows, TYPE_RECORD);
    for (const struct extension_version *from = all; from && !rc; from = from->next) {
        for (const struct extension_version *to = all; to; to = to->next, compute_tick(100))
            if (from != to)
                add_update_path(&rows, all, from->name, to->name);
        rc = compute_reserve(rows.bytes.len, err);
    }
    *a->out = array_end(&rows, a->arena);
    return rc;
}

/* Agrees with pg_class.relfilenode, which is the OID of every relation that has storage. */
static void answer_filenode(struct host_answer *a)
{
    uint32_t oid = arg_oid(a, 0), at;
    const struct cat_object *obj = catalog_view_object(a->view, oid);
    const struct cat_relation *r = obj ? obj->relation : NULL;
    if (r ? r->sequence || (r->schema && !r->partition_key.n && !r->is_foreign)
          : catalog_view_index_by_oid(a->view, oid, &at) != NULL)
        answer_int(a, oid);
    else
        answer_null(a);
}

static int answer_replay_pause(struct host_answer *a, enum host_func func, struct err *err)
{
    if (!sql_node_is_in_recovery(a->host->session->node)) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "recovery is not in progress");
        return err_hint(err, "Recovery control functions can only be executed during recovery.");
    }
    if (func == HOST_PG_IS_WAL_REPLAY_PAUSED)
        answer_bool(a, false);
    else
        answer_text(a, "not paused");
    return 0;
}

static void answer_replay_time(struct host_answer *a)
{
    struct cluster_role role;
    cluster_role_read(a->view->catalog, &role);
    if (role.applied_ts)
        answer_int(a, (int64_t)(hlc_micros(role.applied_ts) - SQL_EPOCH_US));
    else
        answer_null(a);
}

/* The node's newest catalog is used, so that a loop within one statement can wait for an LSN. */
static void answer_replay_lsn(struct host_answer *a)
{
    struct catalog *catalog = node_catalog_get(a->host->session->node->catalog, NULL);
    struct cluster_role role;
    cluster_role_read(catalog, &role);
    catalog_unref(catalog);

    if (role.applied_lsn)
        answer_int(a, (int64_t)role.applied_lsn);
    else
        answer_null(a);
}

int host_server_call(struct host_answer *a, enum host_func func, struct err *err)
{
    const struct sql_node *node = a->host->session->node;
    switch (func) {
    case HOST_PG_CURRENT_WAL_LSN:
    case HOST_PG_CURRENT_WAL_INSERT_LSN:
    case HOST_PG_CURRENT_WAL_FLUSH_LSN:
        return answer_current_lsn(a, err);
    case HOST_PG_CONTROL_CHECKPOINT:
        return answer_checkpoint(a, err);
    case HOST_PG_IS_WAL_REPLAY_PAUSED:
    case HOST_PG_GET_WAL_REPLAY_PAUSE_STATE:
        return answer_replay_pause(a, func, err);
    case HOST_PG_LAST_WAL_REPLAY_LSN:
        answer_replay_lsn(a);
        return 0;
    case HOST_PG_LAST_XACT_REPLAY_TIMESTAMP:
        answer_replay_time(a);
        return 0;
    case HOST_PG_LS_WALDIR:
        return list_files(a, arena_printf(a->arena, "%s/log", node->store_path), err);
    case HOST_PG_LS_TMPDIR:
        return list_files(a, node->spill.dir, err);
    case HOST_PG_LS_TMPDIR_OF:
        return list_files(a, arg_oid(a, 0) == OID_TABLESPACE_DEFAULT ? node->spill.dir : NULL, err);
    case HOST_PG_LS_LOGDIR:
    case HOST_PG_LS_ARCHIVE_STATUSDIR:
        return list_files(a, NULL, err);
    case HOST_PG_TABLESPACE_DATABASES:
        list_databases(a);
        return 0;
    case HOST_PG_EXTENSION_UPDATE_PATHS:
        return list_update_paths(a, err);
    case HOST_PG_RELATION_FILENODE:
        answer_filenode(a);
        return 0;
    case HOST_PG_JIT_AVAILABLE:
        answer_bool(a, false);
        return 0;
    default:
        /* The others ask about received WAL, a log collector, a relation's own file, a libc locale
         * or a TOAST value. PostgreSQL, too, says NULL if there is none. */
        answer_null(a);
        return 0;
    }
}

static void add_memory(struct system_rows *rows, const struct session *s)
{
    system_row_begin(rows);
    system_row_text(rows, "name", "TopMemoryContext");
    system_row_text(rows, "type", "Bump");
    system_row_int(rows, "level", s->view.pg_version >= PG_18);
    system_row_parsed(rows, "path", "{1}");
    system_row_int(rows, "total_bytes", (int64_t)s->account.used_bytes);
    system_row_int(rows, "used_bytes", (int64_t)s->account.used_bytes);
}

int host_server_rows(struct session *s, uint32_t table_oid, struct system_rows *rows,
                     struct err *err)
{
    if (table_oid == PG_CONFIG) {
        system_row_begin(rows);
        system_row_text(rows, "name", "VERSION");
        system_row_text(rows, "setting",
                        s->settings->env.pg_version >= PG_18 ? "PostgreSQL " PG_18_TEXT
                                                             : "PostgreSQL " PG_15_TEXT);
    } else if (table_oid == PG_BACKEND_MEMORY_CONTEXTS) {
        add_memory(rows, s);
    } else if (table_oid == PG_FILE_SETTINGS) {
        node_settings_list_files(s->node->catalog->settings, rows);
    } else if (s->node->replication) {
        return s->node->replication->add_rows(s, table_oid, rows, err);
    }
    return 0;
}
