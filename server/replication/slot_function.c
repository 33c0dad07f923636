/* slot_function.c: pg_create_logical_replication_slot, pg_logical_slot_get_changes and related
 * functions. As in PostgreSQL, a rollback does not undo them. */
#include "server/replication/slot_function.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "server/replication/decoder.h"
#include "server/replication/slot_backlog.h"
#include "server/replication/slot_create.h"
#include "server/session/audit.h"
#include "server/session/session_role.h"
#include "types/type/array.h"
#include "types/type/record.h"
#include "types/type/scalar/text.h"

static void add_field(struct buf *row, uint32_t type, const char *name, struct datum value)
{
    record_add(row, type, name, (uint32_t)strlen(name), &value);
}

static void answer_position(struct host_answer *a, const char *name, const char *column,
                            uint64_t lsn)
{
    struct buf row = {0};
    record_begin(&row, 2);
    add_field(&row, TYPE_NAME, "slot_name", datum_bytes(name, (uint32_t)strlen(name)));
    add_field(&row, TYPE_PG_LSN, column, datum_i64((int64_t)lsn));
    answer_buf(a, &row);
}

/* ---- creating ---- */

static int create_slot(struct task *task, struct host_answer *a, const struct slot_request *request,
                       struct err *err)
{
    uint64_t lsn = 0;
    int rc = slot_create(task, a->host->session, request, &lsn, err);
    slot_audit(a->host->session, AUDIT_DDL, "CREATE_REPLICATION_SLOT", request->name,
               rc ? err : NULL);
    answer_position(a, request->name, "lsn", lsn);
    return rc;
}

static int create_new(struct task *task, struct host_answer *a, struct err *err)
{
    struct slot_request request = {arg_text(a, 0), arg_text(a, 1),
                                   (a->args[2].u.b ? SLOT_TEMPORARY : 0) |
                                       (a->args[4].u.b ? SLOT_FAILOVER : 0)};
    return a->args[3].u.b ? session_unsupported(err, "two-phase decoding")
                          : create_slot(task, a, &request, err);
}

static int create_copy(struct task *task, struct host_answer *a, struct err *err)
{
    struct slot source;
    if (slot_find(task, a->host->session->node, arg_text(a, 0), &source, err))
        return err->code;
    bool is_temporary = a->n_args > 2 ? a->args[2].u.b : source.flags & SLOT_TEMPORARY;
    struct slot_request request = {.name = arg_text(a, 1),
                                   .plugin = a->n_args > 3 ? arg_text(a, 3) : source.plugin,
                                   .flags = is_temporary ? SLOT_TEMPORARY : 0,
                                   .source = &source};
    return create_slot(task, a, &request, err);
}

/* ---- reading ---- */

struct reading {
    struct decoder decoder;
    struct host_pages *pages;
    struct array_builder rows; /* Those after the last page. */
    bool is_binary;
    uint64_t row_count;
    uint64_t rows_max; /* It is checked between transactions. */
};

/* Passes the transactions that commit below `upto_lsn`, and sets the positions of `progress` after
 * them. They are decoded unless `reading` is NULL. */
static int pass_changes(struct task *task, struct session *s, struct kv_journal_reader *reader,
                        uint64_t upto_lsn, struct reading *reading, struct slot_progress *progress,
                        struct err *err)
{
    struct kv_journal_position end, at = progress->restart;
    if (slot_current_position(task, s->node, s->db_oid, &end, err))
        return err->code;
    if (upto_lsn > slot_lsn(&end))
        upto_lsn = slot_lsn(&end);
    if (!reading && upto_lsn == slot_lsn(&end))
        at = end;
    while (slot_lsn(&at) < upto_lsn) {
        bool found;
        if (task_check(task, err) || kv_journal_next(task, reader, TASK_FOREVER, &found, err))
            return err->code;
        struct kv_journal_position next = kv_journal_reached(reader);
        if (slot_lsn(&next) - KV_JOURNAL_MARGIN >= upto_lsn)
            break;
        if (found && reading && decoder_run(task, &reading->decoder, err))
            return err->code;
        at = next;
        if (slot_lsn(&at) > upto_lsn || (reading && reading->row_count >= reading->rows_max))
            upto_lsn = slot_lsn(&at);
    }
    progress->restart = at.lsn == end.lsn && memcmp(end.key, at.key, sizeof at.key) > 0 ? end : at;
    if (upto_lsn > progress->confirmed_lsn)
        progress->confirmed_lsn = upto_lsn;
    return 0;
}

static int advance(struct task *task, struct host_answer *a, struct err *err)
{
    struct session *s = a->host->session;
    uint64_t lsn = (uint64_t)a->args[1].u.i64;
    struct slot slot;
    if (!lsn)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid target WAL LSN");
    if (slot_acquire(task, s, arg_text(a, 0), &slot, err))
        return err->code;
    struct kv_journal_reader *reader = slot_backlog_open_reader(task, s->node, &slot);
    int rc =
        lsn >= slot.progress.confirmed_lsn
            ? pass_changes(task, s, reader, lsn, NULL, &slot.progress, err)
            : err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                      "cannot advance replication slot to " LSN_FORMAT ", minimum is " LSN_FORMAT,
                      LSN_PARTS(lsn), LSN_PARTS(slot.progress.confirmed_lsn));
    kv_journal_close(reader);
    answer_position(a, slot.name, "end_lsn", slot.progress.confirmed_lsn);
    return slot_give_up(task, s, &slot, rc, err);
}

static int pass_page(struct reading *r, struct err *err)
{
    struct arena arena;
    arena_init(&arena, &r->decoder.context.s->account);
    struct datum page = array_end(&r->rows, &arena);
    array_begin(&r->rows, TYPE_RECORD);
    int rc = r->pages->add(r->pages, &page, err);
    arena_done(&arena);
    return rc;
}

static int add_row(struct plugin_context *c, bool is_preamble, struct err *err)
{
    struct reading *r = container_of(c, struct reading, decoder.context);
    /* The row must fail here if it cannot be returned, because the slot moves before it is. */
    enum { ROW_COPIES = 4 };
    struct buf row = compute_buf();
    if (type_check_size(2 * c->out.len, err) || compute_reserve(c->out.len * ROW_COPIES, err) ||
        (!r->is_binary && text_check(c->out.data, c->out.len, err)))
        return err->code;
    record_begin(&row, 3);
    add_field(&row, TYPE_PG_LSN, "lsn", datum_i64((int64_t)c->lsn));
    add_field(&row, TYPE_XID, "xid", datum_i64(c->xid));
    add_field(&row, r->is_binary ? TYPE_BYTEA : TYPE_TEXT, "data",
              datum_bytes(buf_text(&c->out), (uint32_t)c->out.len));
    struct datum record = datum_bytes(row.data, (uint32_t)row.len);
    array_add(&r->rows, &record);
    buf_done(&row);
    r->row_count++;
    return r->rows.bytes.len < (size_t)OPTIMIZATION(slot_page_bytes) ? 0 : pass_page(r, err);
}

static int read_options(struct host_answer *a, struct plugin_option **tail, struct err *err)
{
    struct array array;
    struct datum name, value;
    if (a->args[0].null || a->args[3].null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "%s must not be null",
                       a->args[0].null ? "slot name" : "options array");
    if (!array_open(&a->args[3].u.bytes, &array) || array.n_dims > 1)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "array must be one-dimensional");
    if (array.n % 2)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "array must have even number of elements");
    for (; array_next(&array, &name) && array_next(&array, &value); tail = &(*tail)->next) {
        if (name.null || value.null)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "array must not contain nulls");
        *tail = arena_new(a->arena, struct plugin_option);
        (*tail)->name =
            arena_strndup(a->arena, (const char *)view_data(&name.u.bytes), name.u.bytes.len);
        (*tail)->value =
            arena_strndup(a->arena, (const char *)view_data(&value.u.bytes), value.u.bytes.len);
        compute_tick(1);
    }
    return 0;
}

static int read_changes(struct task *task, struct host_answer *a, enum host_func func,
                        struct err *err)
{
    struct session *s = a->host->session;
    bool consumes = func == HOST_SLOT_GET || func == HOST_SLOT_GET_BINARY;
    struct reading r = {.is_binary = func == HOST_SLOT_GET_BINARY || func == HOST_SLOT_PEEK_BINARY,
                        .pages = a->host->host.pages,
                        .rows_max = UINT64_MAX};
    uint64_t upto_lsn =
        a->args[1].null || !a->args[1].u.i64 ? UINT64_MAX : (uint64_t)a->args[1].u.i64;
    struct plugin_option *options = NULL;
    struct slot slot;
    if (!a->args[2].null && a->args[2].u.i32)
        r.rows_max = a->args[2].u.i32 > 0 ? (uint32_t)a->args[2].u.i32 : 0;
    if (read_options(a, &options, err) || slot_acquire(task, s, arg_text(a, 0), &slot, err))
        return err->code;
    struct slot_progress peeked = slot.progress;
    slot_audit(s, AUDIT_READ, "START_REPLICATION", slot.name, NULL);
    array_begin(&r.rows, TYPE_RECORD);
    int rc = decoder_open(task, s, &slot, options, &r.decoder, err);
    r.decoder.context.deliver = add_row;
    if (!rc && r.decoder.context.is_binary && !r.is_binary)
        rc = err_set(
            err, ERR_FEATURE_NOT_SUPPORTED,
            "logical decoding output plugin \"%s\" produces binary output, but function "
            "\"pg_logical_slot_%s_changes(name,pg_lsn,integer,text[])\" expects textual data",
            slot.plugin, consumes ? "get" : "peek");
    if (!rc)
        rc = pass_changes(task, s, r.decoder.reader, upto_lsn, &r,
                          consumes ? &slot.progress : &peeked, err);
    decoder_close(&r.decoder);
    if (rc)
        array_abandon(&r.rows);
    else
        *a->out = array_end(&r.rows, a->arena);
    return slot_give_up(task, s, &slot, rc, err);
}

/* ---- the others ---- */

static int note_reset(struct slot *slot, const void *now_us, struct err *err)
{
    slot->reset_us = *(const uint64_t *)now_us;
    slot->reset_txn_count = slot->progress.txn_count;
    slot->reset_bytes = slot->progress.bytes;
    return 0;
}

static int reset_statistics(struct task *task, struct session *s, const char *name, struct err *err)
{
    uint64_t now_us = env_wall_us(task->env);
    struct slot_list slots;
    struct slot slot = {0};
    int rc = slot_list_live(task, s->node, &slots, err);
    for (size_t i = 0; !rc && i < slots.count; i++)
        if (!name || strcmp(slots.items[i].name, name) == 0)
            rc = slot_store_update(task, s->node, slots.items[i].name, note_reset, &now_us, &slot,
                                   err);
    free(slots.items);
    if (rc || !name || slot.id)
        return rc;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "replication slot \"%s\" does not exist",
                   name);
}

static int drop_slot(struct task *task, struct session *s, const char *name, struct err *err)
{
    int rc = slot_drop(task, s, name, false, err);
    slot_audit(s, AUDIT_DDL, "DROP_REPLICATION_SLOT", name, rc ? err : NULL);
    return rc;
}

int slot_function_call(struct host_answer *a, enum host_func func, struct err *err)
{
    struct task *task = task_running();
    struct session *s = a->host->session;
    answer_text(a, ""); /* The value of type void. */
    if (func == HOST_SLOT_RESET_STATISTICS)
        return reset_statistics(task, s, a->args[0].null ? NULL : arg_text(a, 0), err);
    if (session_require(s, slot_is_permitted(s), err,
                        "must be superuser or replication role to use replication slots"))
        return err->code;
    switch (func) {
    case HOST_SLOT_CREATE:
        return create_new(task, a, err);
    case HOST_SLOT_COPY_PLUGIN ... HOST_SLOT_COPY:
        return create_copy(task, a, err);
    case HOST_SLOT_DROP:
        return drop_slot(task, s, arg_text(a, 0), err);
    case HOST_SLOT_ADVANCE:
        return advance(task, a, err);
    default:
        return read_changes(task, a, func, err);
    }
}
