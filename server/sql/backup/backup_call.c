/* backup_call.c: serves the backup and restore requests that cairnctl sends over the COPY protocol.
 */
#include "server/sql/backup/backup_call.h"

#include <stdio.h>

#include "base/encoding/backup_wire.h"
#include "server/sql/backup/backup_view.h"
#include "server/sql/backup/restore_call.h"
#include "server/sql/ddl/ddl_restore.h"
#include "server/sql/session/audit.h"
#include "server/sql/status/backup_status.h"
#include "storage/kv_counter.h"
#include "storage/kv_history.h"
#include "storage/kv_recovery.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

_Static_assert((int)BACKUP_OBJECTS == CATALOG_OBJECT, "cairnctl sends this storage first");

struct call {
    struct task *task;
    struct session *s;
    struct buf request, answer;
    /* The transaction that holds back the garbage collection threshold. NULL before the first OPEN
     * request. */
    struct kv_txn *keeper;
    hlc_time ts; /* The timestamp of the last OPEN request. */
    /* The groups that the last OPEN request found unavailable, as a u32 each. After that request,
     * it is empty unless the backup is partial. */
    struct buf unavailable;
    struct backup_view view;
    struct restore_call *restore; /* It is NULL before the first request of a restore. */
    bool has_ended;
    bool is_audited; /* True once this backup has been written to the audit log. */
};

static int refuse_request(struct err *err)
{
    err_set(err, ERR_PROTOCOL_VIOLATION, "backup request is malformed or out of sequence");
    return err_hint(
        err, "cairn_backup() is for internal use by cairnctl. See \"cairnctl backup --help\".");
}

static void put_table(struct buf *out, const struct kv_schema *schema, const char *name)
{
    buf_put_le64(out, schema->id);
    buf_put_le16(out, schema->n_shards);
    buf_put_sized(out, name, strlen(name));
}

static bool uses_any(struct kv *kv, const struct kv_schema *schema, const struct buf *groups)
{
    for (size_t at = 0; at < groups->len; at += 4)
        if (kv_schema_uses_group(kv, schema, load_le32(groups->data + at)))
            return true;
    return false;
}

/* Appends the user tables, or those with rows in `groups` if that is not NULL. The newest come
 * first, because those are the most likely to be dropped during the backup. */
static void put_user_tables(struct call *c, const struct buf *groups, struct buf *out)
{
    for (size_t i = c->view.tables.entry_count; i-- > 0; task_tick(c->task, 10)) {
        const struct cat_object *table = c->view.tables.entries[i].value;
        char name[200];
        if (ddl_restore_is_temporary(&c->view.objects, table) ||
            (groups && !uses_any(c->s->node->kv, table->relation->schema, groups)))
            continue;
        snprintf(name, sizeof name, "%s.%s.%s", backup_view_name(&c->view, table->db_oid),
                 backup_view_name(&c->view, table->namespace_oid), table->name);
        put_table(out, table->relation->schema, name);
    }
}

/* Appends the list of physical tables to the answer. The catalog's counter and sequence tables come
 * first. Its name table is left out, because it is derived from the objects. */
static void put_tables(struct call *c)
{
    put_table(&c->answer, catalog_storage_schema(CATALOG_COUNTER), "");
    put_table(&c->answer, catalog_storage_schema(CATALOG_SEQUENCE), "");
    put_user_tables(c, NULL, &c->answer);
}

static void put_unavailable(struct call *c)
{
    struct buf tables = {0};
    put_user_tables(c, &c->unavailable, &tables);
    buf_put_sized(&c->answer, c->unavailable.data, c->unavailable.len);
    buf_put_sized(&c->answer, tables.data, tables.len);
    buf_done(&tables);
}

static int serve_hello(struct call *c)
{
    char cluster[33];
    store_cluster_text(store_cluster_id(c->s->node->store), cluster);
    buf_put_sized(&c->answer, cluster, strlen(cluster));
    buf_put_le32(&c->answer, store_level(c->s->node->store));
    buf_put_le64(&c->answer, hlc_make(c->s->node->boot_us, 0));
    return 0;
}

/* ---- backing up ---- */

/* Returns in *now a timestamp later than every acknowledged commit (transactions.md, R1). */
static int find_now(struct call *c, hlc_time *now, struct err *err)
{
    struct kv_txn_options options = {
        .isolation = KV_REPEATABLE_READ, .read_only = true, .class_ = TASK_BACKGROUND};
    struct kv_txn *txn = kv_txn_begin(c->s->node->kv, &options);
    struct kv_read read;
    int rc = kv_stmt_begin(c->task, txn, NULL, 0, NULL, &read, err);
    kv_abort(c->task, txn);
    if (!rc)
        *now = read.read_ts;
    return rc;
}

static int serve_open(struct call *c, uint8_t request, struct buf_reader *in, struct err *err)
{
    struct kv_txn_options options = {.read_only = true, .class_ = TASK_BACKGROUND};
    hlc_time floor = buf_take_le64(in), ts = buf_take_le64(in), now = 0, from = 0;
    bool needs_all = request == BACKUP_ASK_OPEN;
    bool is_partial = !needs_all && buf_take_u8(in);
    if (in->bad || c->restore ||
        (!needs_all && store_level(c->s->node->store) < BACKUP_PARTIAL_LEVEL))
        return refuse_request(err);
    if (!c->keeper)
        c->keeper = kv_txn_begin(c->s->node->kv, &options);
    kv_history_keep(c->keeper, floor ? floor : ts);
    /* The backup then holds the exact value of a sequence that is not in use, not its ceiling. */
    if (!ts)
        kv_counters_write_back(c->task, c->s->node->kv);
    buf_reset(&c->unavailable);
    if (needs_all ? find_now(c, &now, err)
                  : kv_history_now(c->task, c->keeper, &now, &c->unavailable, err))
        return err->code;
    c->ts = ts ? ts : now;
    floor = floor ? floor : c->ts;
    if (c->ts > now || floor > c->ts)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "the cluster's clock is earlier than the latest time in the backup");
    kv_history_keep(c->keeper, floor);
    backup_view_clear(c->task, &c->view);
    /* The view must wait for the same schema changes as the READ of the objects will. */
    const struct buf *passed_over = is_partial ? &c->unavailable : &(struct buf){0};
    if (backup_view_read(c->task, &c->view, c->keeper, passed_over, floor, c->ts, &from, err))
        return err->code;
    buf_put_le64(&c->answer, c->ts);
    buf_put_le64(&c->answer, from);
    if (!needs_all)
        put_unavailable(c);
    if (!is_partial)
        buf_reset(&c->unavailable);
    put_table(&c->answer, catalog_storage_schema(CATALOG_OBJECT), "");
    put_tables(c);
    return 0;
}

static int serve_read(struct call *c, struct buf_reader *in, struct err *err)
{
    storage_id id = buf_take_le64(in);
    uint16_t shard = buf_take_le16(in);
    const struct cat_object *table = intmap_get(&c->view.tables, id);
    const struct kv_schema *schema = table ? table->relation->schema : NULL;
    struct history_range range;
    if (id >= CATALOG_OBJECT && id <= CATALOG_SEQUENCE)
        schema = catalog_storage_schema(id);
    if (!history_range_take(in, &range) || range.ts != c->ts || !schema ||
        shard >= schema->n_shards)
        return refuse_request(err);
    return kv_history_read_without(c->task, c->keeper, &c->unavailable, schema, shard, &range,
                                   &c->answer, err);
}

struct note {
    const struct call *call;
    char place[600];
};

static void take_note(struct task *task, void *arg)
{
    const struct note *note = arg;
    backup_status_note(note->call->s->node, BACKUP_EVENT_TAKEN, hlc_micros(note->call->ts),
                       note->place);
}

static int serve_note(struct call *c, struct buf_reader *in, struct err *err)
{
    struct note note = {.call = c};
    size_t len;
    const uint8_t *place = buf_take_sized(in, &len);
    if (!place || !c->ts || store_level(c->s->node->store) < BACKUP_NOTE_LEVEL)
        return refuse_request(err);
    memcpy(note.place, place, len < sizeof note.place ? len : sizeof note.place - 1);
    core_call(c->task, c->s->node->runtime->cores[0], TASK_TXN, take_note, &note);
    return 0;
}

/* ---- the request loop ---- */

static int serve(struct call *c, struct err *err)
{
    struct buf_reader in = buf_reader_of(c->request.data, c->request.len);
    uint8_t request = buf_take_u8(&in);
    switch (request) {
    case BACKUP_ASK_HELLO:
        return serve_hello(c);
    case BACKUP_ASK_OPEN:
    case BACKUP_ASK_OPEN_AVAILABLE:
        return serve_open(c, request, &in, err);
    case BACKUP_ASK_READ:
        return serve_read(c, &in, err);
    case BACKUP_ASK_NOTE:
        return serve_note(c, &in, err);
    case BACKUP_ASK_END:
        c->has_ended = true;
        return c->restore ? refuse_request(err) : 0;
    default:
        if (c->keeper)
            return refuse_request(err);
        if (!c->restore)
            c->restore = restore_call_create(c->task, c->s, &c->answer);
        return restore_call_serve(c->restore, request, &in, &c->has_ended, err);
    }
}

static void audit_call(struct call *c)
{
    struct audit_statement line = {
        .class = AUDIT_ROLE | AUDIT_READ, .command = "BACKUP", .text = ""};
    audit_statement(c->s, &line);
    c->is_audited = true;
}

static int serve_one_request(struct call *c, struct err *err)
{
    struct session_client *client = c->s->client;
    buf_reset(&c->request);
    buf_reset(&c->answer);
    int rc = client->ops->copy_in_begin(c->task, client, COPY_BINARY, 0, err);
    for (bool end = false; !rc && !end;)
        rc = c->request.len > BACKUP_BYTES_MAX
                 ? refuse_request(err)
                 : client->ops->copy_in(c->task, client, &c->request, &end, err);
    if (rc || task_check(c->task, err) || serve(c, err))
        return err->code;
    /* The audit record is written before any data leaves the node. */
    if (c->keeper && !c->is_audited)
        audit_call(c);
    client->ops->copy_out_begin(client, COPY_BINARY, 0);
    rc = client->ops->copy_out(c->task, client, c->answer.data, c->answer.len, err);
    if (!rc)
        client->ops->copy_out_end(client);
    return rc;
}

bool backup_call_is(const struct ast_node *stmt)
{
    const struct ast_func_call *f = ast_is(call_stmt, stmt) ? ast_to(call_stmt, stmt)->call : NULL;
    return f && ast_count(f->name) == 1 && !ast_count(f->args) &&
           strcmp(ast_string_at(f->name, 0), "cairn_backup") == 0;
}

int backup_call_run(struct task *task, struct utility_run *u, struct err *err)
{
    struct call c = {.task = task, .s = u->s, .request = {.task = task}};
    const struct cat_object *role = catalog_view_object(&u->s->view, u->s->role_oid);
    if (!role || !role->role || !role->role->superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to back up or restore");
    int rc = session_forbid_block(u->s, "CALL cairn_backup()", err);
    backup_view_init(&c.view);
    while (!rc && !c.has_ended)
        rc = serve_one_request(&c, err);
    if (c.restore)
        restore_call_destroy(c.restore, rc ? err : NULL);
    if (c.keeper)
        kv_abort(task, c.keeper);
    backup_view_clear(task, &c.view);
    buf_done(&c.request);
    buf_done(&c.answer);
    buf_done(&c.unavailable);
    return rc;
}
