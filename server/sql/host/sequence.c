#include "server/sql/host/sequence.h"

#include <stdlib.h>
#include <string.h>

#include "base/key.h"
#include "base/mem.h"
#include "base/task.h"
#include "planner/catalog/catalog_temp.h"
#include "server/sql/catalog/catalog_store.h"
#include "server/sql/lock/object_lock.h"

/* ---- one row ---- */

static void make_key(const struct row_update *u, struct buf *out)
{
    for (uint32_t i = 0; i < u->n_key; i++)
        key_append(out, &(struct key_part){.kind = u->key[i].kind, .dec_scale = -1}, &u->key[i]);
}

static int read_row(struct task *task, struct row_update *u, const struct kv_read *read,
                    enum kv_lock_mode lock, struct datum *values, struct err *err)
{
    struct buf key = {0};
    make_key(u, &key);
    struct kv_span span = {.start = key.data, .start_len = (uint32_t)key.len, .point = true};
    struct kv_scan_spec spec = {.schema = catalog_storage_schema(u->storage),
                                .column_ids = u->column_ids,
                                .n_columns = (uint16_t)u->n_columns,
                                .spans = &span,
                                .n_spans = 1,
                                .lock = lock};
    struct kv_scan *scan;
    int rc = kv_scan_open(task, u->node->kv, u->txn, read, &spec, &scan, err);
    if (!rc) {
        struct batch *batch;
        rc = kv_scan_next(task, scan, 1, &batch, err);
        if (!rc && batch && batch_count(batch)) {
            u->found = true;
            for (uint32_t c = 0; c < u->n_columns; c++) {
                vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
                values[c] = vec_datum(&batch->cols[c], batch_row(batch, 0));
            }
        }
        if (!rc)
            batch_destroy(batch);
        kv_scan_close(task, scan);
    }
    buf_done(&key);
    return rc;
}

static int begin_within(struct task *task, struct row_update *u, struct datum *values, bool *found,
                        struct err *err)
{
    struct buf key = {0};
    struct kv_read read;
    make_key(u, &key);
    struct bytes_view view = view_of(key.data, (uint32_t)key.len);
    u->txn = u->within;
    u->found = false;
    int rc = catalog_store_lock_row(task, u->txn, u->storage, &view, &read, found, err);
    if (*found)
        rc = read_row(task, u, &read, KV_LOCK_NONE, values, err);
    buf_done(&key);
    return rc;
}

int row_update_begin(struct task *task, struct row_update *u, struct datum *values, bool *found,
                     struct err *err)
{
    if (u->within)
        return begin_within(task, u, values, found, err);
    const struct kv_schema *schema = catalog_storage_schema(u->storage);
    for (;;) {
        struct kv_read read;
        u->found = false;
        u->txn = kv_txn_begin(u->node->kv, &u->options);
        int rc = kv_stmt_begin(task, u->txn, &schema, 1, NULL, &read, err);
        if (!rc)
            rc = read_row(task, u, &read, u->looks ? KV_LOCK_NONE : KV_LOCK_UPDATE, values, err);
        if (!rc) {
            *found = u->found;
            return 0;
        }
        enum kv_retry retry = kv_txn_retry(u->txn);
        kv_abort(task, u->txn);
        u->txn = NULL;
        if (retry == KV_RETRY_NONE || rc == ERR_DEADLOCK_DETECTED)
            return rc;
        rc = task_check(task, err);
        if (rc)
            return rc;
    }
}

void row_update_cancel(struct task *task, struct row_update *u)
{
    if (!u->within)
        kv_abort(task, u->txn);
    u->txn = NULL;
}

int row_update_end(struct task *task, struct row_update *u, const struct datum *values, bool *again,
                   struct err *err)
{
    struct buf key = {0};
    make_key(u, &key);
    struct bytes_view view = view_of(key.data, (uint32_t)key.len);
    struct arena arena;
    arena_init(&arena, NULL);
    struct vec columns[2];
    for (uint32_t c = 0; values && c < u->n_columns; c++)
        vec_const(&columns[c], &values[c], 1, &arena);
    struct kv_write write = {.schema = catalog_storage_schema(u->storage),
                             .op = !values    ? KV_DELETE
                                   : u->found ? KV_PUT
                                              : KV_INSERT,
                             .n_rows = 1,
                             .keys = &view,
                             .columns = values ? columns : NULL,
                             .read_ts = u->within ? HLC_MAX : 0};
    uint8_t result = KV_ROW_OK;
    *again = false;
    int rc = kv_write(task, u->txn, &write, &result, err);
    if (u->within) {
        *again = !rc && result == KV_ROW_EXISTS;
    } else if (rc || result == KV_ROW_EXISTS) {
        *again = !rc || kv_txn_retry(u->txn) != KV_RETRY_NONE;
        kv_abort(task, u->txn);
        rc = *again ? 0 : rc;
    } else {
        rc = kv_commit(task, u->txn, NULL, err);
        if (rc == ERR_SERIALIZATION_FAILURE) { /* surely not committed */
            *again = true;
            rc = 0;
        }
    }
    u->txn = NULL;
    arena_done(&arena);
    buf_done(&key);
    return rc;
}

/* ---- what a session remembers ---- */

struct seq_memory {
    struct seq_memory *next;
    uint32_t oid;
    int64_t last;     /* currval */
    int64_t ahead;    /* next value taken but not given out */
    uint32_t n_ahead; /* how many of those */
    uint32_t n_calls; /* how many calls their run has yet to make; more than n_ahead near an end */
    int64_t increment;
    /* Values that no run has asked for yet (sequence.h). */
    bool are_spare;
    uint32_t db_oid;
    hlc_time version;      /* of the sequence that they are of */
    uint64_t statement_us; /* of the client's statement that may use them, */
    uint32_t n_drawn;      /* and how many it has had */
};
struct session_sequences {
    struct seq_memory *first;
    uint32_t last_oid; /* of lastval; 0 = none */
    bool may_spare;    /* some were taken to spare in this transaction */
};

static struct seq_memory *find_memory(struct session *s, uint32_t oid)
{
    struct session_sequences *m = s->sequences;
    for (struct seq_memory *x = m ? m->first : NULL; x; x = x->next)
        if (x->oid == oid)
            return x;
    return NULL;
}

static struct seq_memory *need_memory(struct session *s, uint32_t oid)
{
    struct seq_memory *x = find_memory(s, oid);
    if (x)
        return x;
    if (!s->sequences)
        s->sequences = mem_zalloc(1, sizeof(struct session_sequences));
    struct session_sequences *m = s->sequences;
    x = mem_zalloc(1, sizeof *x);
    x->oid = oid;
    x->next = m->first;
    m->first = x;
    return x;
}

void sequence_discard(struct session *s)
{
    struct session_sequences *m = s->sequences;
    while (m && m->first) {
        struct seq_memory *x = m->first;
        m->first = x->next;
        free(x);
    }
    free(m);
    s->sequences = NULL;
}

void sequence_session_done(struct session *s)
{
    sequence_discard(s);
}

/* ---- values ---- */

static int find_sequence(const struct catalog_view *view, uint32_t oid,
                         const struct cat_object **out, struct err *err)
{
    const struct cat_object *obj = catalog_view_object(view, oid);
    if (!obj || !obj->relation)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation with OID %u does not exist", oid);
    if (!obj->relation->sequence)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", obj->name);
    *out = obj;
    return 0;
}

/* The value behind `last`; false: past the end and no cycle. */
static bool step(const struct cat_sequence *q, int64_t last, int64_t *next)
{
    if (q->increment > 0 ? last > q->max - q->increment : last < q->min - q->increment) {
        if (!q->cycle)
            return false;
        *next = q->increment > 0 ? q->min : q->max;
        return true;
    }
    *next = last + q->increment;
    return true;
}

/* How many of n values lie ahead without passing an end. */
static uint32_t count_ahead(const struct cat_sequence *q, int64_t first, uint32_t n)
{
    uint64_t room =
        q->increment > 0 ? (uint64_t)q->max - (uint64_t)first : (uint64_t)first - (uint64_t)q->min;
    uint64_t by = q->increment > 0 ? (uint64_t)q->increment : UINT64_C(0) - (uint64_t)q->increment;
    uint64_t most = room / by + 1;
    return most < n ? (uint32_t)most : n;
}

static int report_end(const struct cat_object *obj, struct err *err)
{
    const struct cat_sequence *q = obj->relation->sequence;
    return err_set(err, ERR_SEQUENCE_GENERATOR_LIMIT_EXCEEDED,
                   "nextval: reached %s value of sequence \"%s\" (%lld)",
                   q->increment > 0 ? "maximum" : "minimum", obj->name,
                   (long long)(q->increment > 0 ? q->max : q->min));
}

/* The row of a sequence: in a transaction of its own, unless the session's has changed the sequence
 * (within). */
struct sequence_row {
    struct datum key[2];
    struct row_update update;
};

static void init_row(struct sequence_row *row, struct session *s, const struct cat_object *obj,
                     struct kv_txn *within)
{
    row->key[0] = datum_i64(obj->db_oid);
    row->key[1] = datum_i64(obj->oid);
    row->update = (struct row_update){.node = s->node,
                                      .storage = CATALOG_SEQUENCE,
                                      .key = row->key,
                                      .n_key = 2,
                                      .column_ids = {3, 4},
                                      .n_columns = 2,
                                      .within = within,
                                      .options = session_kv_options(s)};
}

/* The last first; never changed, so that a savepoint keeps a pointer. */
struct sequence_held {
    const struct sequence_held *older;
    uint32_t oid;
};

static bool is_held(const struct session *s, uint32_t oid)
{
    const struct sequence_held *held = s->txn.sequences;
    while (held && held->oid != oid)
        held = held->older;
    return held != NULL;
}

/* Another name, owner or comment leaves the values outside of the transaction. */
static struct kv_txn *changer_of(struct session *s, const struct catalog_view *view,
                                 const struct cat_object *obj)
{
    return !catalog_find(view->catalog, obj->oid) || is_held(s, obj->oid) ? session_kv(s) : NULL;
}

static struct datum called_of(bool called)
{
    return (struct datum){.kind = PHYS_BOOL, .dec_scale = -1, .u.b = called};
}

/* Waits for who changes the sequence. *now, a counted reference, is what it is afterwards. */
static int use_sequence(struct task *task, struct session *s, const struct catalog_view *view,
                        const struct cat_object *obj, struct cat_object **now, struct err *err)
{
    if (catalog_find(view->catalog, obj->oid) != obj) { /* this transaction is who changes it */
        *now = cat_object_ref(obj);
        return 0;
    }
    int rc = object_use_now(task, s, obj->oid, KV_ROW_EXCLUSIVE, now, err);
    if (!rc && !*now)
        rc = err_set(err, ERR_UNDEFINED_TABLE, "relation with OID %u does not exist", obj->oid);
    return rc;
}

/* Nobody has drawn since the session took what it has to spare. */
static bool is_last_taker(const struct seq_memory *m, bool found, const struct datum *values)
{
    return m->are_spare && m->n_ahead && found && values[1].u.b &&
           values[0].u.i64 == (int128)m->ahead + (int128)(m->n_ahead - 1) * m->increment;
}

/* If that fails they are a gap. */
static void give_back(struct task *task, struct session *s, struct seq_memory *m)
{
    struct sequence_row row;
    struct datum values[2];
    struct err ignored;
    bool found, again;
    if (!m || !m->are_spare || !m->n_ahead)
        return;
    init_row(&row, s, &(struct cat_object){.oid = m->oid, .db_oid = m->db_oid}, NULL);
    if (!row_update_begin(task, &row.update, values, &found, &ignored)) {
        struct datum after[2] = {datum_i64(m->ahead - m->increment), called_of(true)};
        if (is_last_taker(m, found, values))
            (void)!row_update_end(task, &row.update, after, &again, &ignored);
        else
            row_update_cancel(task, &row.update);
    }
    m->n_ahead = 0;
}

void sequence_give_back(struct task *task, struct session *s)
{
    struct session_sequences *all = s->sequences;
    for (struct seq_memory *m = all && all->may_spare ? all->first : NULL; m; m = m->next) {
        give_back(task, s, m);
        m->n_drawn = 0;
    }
    if (all)
        all->may_spare = false;
}

/* The next n values, or as many as there are: ahead in the session's memory. */
static int take_values(struct task *task, struct sequence_row *row, const struct cat_object *obj,
                       uint32_t n, struct seq_memory *m, struct err *err)
{
    const struct cat_sequence *q = obj->relation->sequence;
    struct datum values[2];
    for (;;) {
        bool found, again;
        int rc = row_update_begin(task, &row->update, values, &found, err);
        if (rc)
            return rc;
        int64_t first = q->start;
        if (m->version == obj->version && is_last_taker(m, found, values)) {
            first = m->ahead;
        } else if (found && !values[1].u.b) {
            first = values[0].u.i64;
        } else if (found && !step(q, values[0].u.i64, &first)) {
            row_update_cancel(task, &row->update);
            return report_end(obj, err);
        }
        uint32_t taken = count_ahead(q, first, n);
        struct datum after[2] = {datum_i64((int64_t)(first + (int128)(taken - 1) * q->increment)),
                                 called_of(true)};
        rc = row_update_end(task, &row->update, after, &again, err);
        if (rc || !again) /* after a failure nobody knows whose they are */
            m->n_ahead = 0;
        if (rc)
            return rc;
        if (again)
            continue;
        m->ahead = first;
        m->n_ahead = taken;
        m->increment = q->increment;
        m->db_oid = obj->db_oid;
        m->version = obj->version;
        return 0;
    }
}

/* At least one value is ahead afterwards. A statement that comes for few again and again gets as
 * many more as it has had. */
static int draw(struct task *task, struct session *s, const struct catalog_view *view,
                const struct cat_object *obj, uint32_t n, struct seq_memory *m, struct err *err)
{
    enum { FEW = 64, SINGLY_MAX = 4, SPARE_MAX = 8192 };
    struct cat_object *now;
    struct sequence_row row;
    struct kv_txn *changer = changer_of(s, view, obj);
    if (m->statement_us != s->statement_us)
        m->n_drawn = 0;
    m->statement_us = s->statement_us;
    if (!m->are_spare)
        m->n_ahead = 0;
    int rc = use_sequence(task, s, view, obj, &now, err);
    if (rc)
        return rc;
    if (!m->n_ahead || !m->n_drawn || m->version != now->version) {
        bool spares =
            n < FEW && m->n_drawn >= SINGLY_MAX * n && !changer && !now->relation->sequence->cycle;
        init_row(&row, s, now, changer);
        rc = take_values(task, &row, now,
                         !spares                  ? n
                         : m->n_drawn < SPARE_MAX ? m->n_drawn
                                                  : SPARE_MAX,
                         m, err);
        m->are_spare = rc ? m->are_spare : spares;
        ((struct session_sequences *)s->sequences)->may_spare |= spares;
    }
    cat_object_unref(now);
    return rc;
}

int sequence_nextval(struct task *task, struct session *s, const struct catalog_view *view,
                     uint32_t oid, uint32_t n_ahead, int64_t *value, struct err *err)
{
    const struct cat_object *obj;
    int rc = find_sequence(view, oid, &obj, err);
    if (rc)
        return rc;
    if (temp_check_access(view, obj, err))
        return err->code;
    if (s->txn.read_only && !temp_is_own(view, oid))
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot execute nextval() in a read-only transaction");
    struct seq_memory *m = need_memory(s, oid);
    /* Values taken ahead are good only for the run of calls they were taken for. */
    if ((m->are_spare || m->n_ahead == 0 || m->n_calls != n_ahead) &&
        draw(task, s, view, obj, n_ahead ? n_ahead : 1, m, err))
        return err->code;
    m->n_drawn += m->n_drawn < UINT32_MAX;
    *value = m->last = m->ahead;
    m->n_calls = n_ahead ? n_ahead - 1 : 0;
    m->n_ahead--;
    if (m->n_ahead)
        m->ahead += m->increment;
    ((struct session_sequences *)s->sequences)->last_oid = oid;
    return 0;
}

int sequence_currval(struct session *s, const struct catalog_view *view, uint32_t oid,
                     int64_t *value, struct err *err)
{
    const struct cat_object *obj;
    int rc = find_sequence(view, oid, &obj, err);
    if (rc)
        return rc;
    struct seq_memory *m = find_memory(s, oid);
    if (!m)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "currval of sequence \"%s\" is not yet defined in this session", obj->name);
    *value = m->last;
    return 0;
}

uint32_t sequence_last_used(const struct session *s)
{
    return s->sequences ? ((const struct session_sequences *)s->sequences)->last_oid : 0;
}

int sequence_lastval(struct session *s, const struct catalog_view *view, int64_t *value,
                     struct err *err)
{
    struct session_sequences *m = s->sequences;
    if (!m || !m->last_oid || !catalog_view_object(view, m->last_oid))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "lastval is not yet defined in this session");
    *value = find_memory(s, m->last_oid)->last;
    return 0;
}

/* after NULL: the row goes. */
static int change_row(struct task *task, struct row_update *u, const struct datum *after,
                      struct err *err)
{
    struct datum values[2];
    for (;;) {
        bool found, again;
        int rc = row_update_begin(task, u, values, &found, err);
        if (rc)
            return rc;
        if (!found && !after) {
            row_update_cancel(task, u);
            return 0;
        }
        rc = row_update_end(task, u, after, &again, err);
        if (rc || !again)
            return rc;
    }
}

static int set_value(struct task *task, struct sequence_row *row, const struct cat_object *obj,
                     int64_t value, bool is_called, struct err *err)
{
    const struct cat_sequence *q = obj->relation->sequence;
    struct datum after[2] = {datum_i64(value), called_of(is_called)};
    if (value < q->min || value > q->max)
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                       "setval: value %lld is out of bounds for sequence \"%s\" (%lld..%lld)",
                       (long long)value, obj->name, (long long)q->min, (long long)q->max);
    return change_row(task, &row->update, after, err);
}

int sequence_setval(struct task *task, struct session *s, const struct catalog_view *view,
                    uint32_t oid, int64_t value, bool is_called, struct err *err)
{
    const struct cat_object *obj;
    struct cat_object *now;
    struct sequence_row row;
    int rc = find_sequence(view, oid, &obj, err);
    if (rc)
        return rc;
    if (temp_check_access(view, obj, err))
        return err->code;
    if (s->txn.read_only && !temp_is_own(view, oid))
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot execute setval() in a read-only transaction");
    struct kv_txn *changer = changer_of(s, view, obj);
    rc = use_sequence(task, s, view, obj, &now, err);
    if (rc)
        return rc;
    init_row(&row, s, now, changer);
    rc = set_value(task, &row, now, value, is_called, err);
    cat_object_unref(now);
    struct seq_memory *m = is_called ? need_memory(s, oid) : find_memory(s, oid);
    if (!rc && m) {
        m->n_ahead = 0;
        if (is_called)
            m->last = value;
    }
    return rc;
}

int sequence_peek(struct task *task, struct session *s, const struct catalog_view *view,
                  const struct cat_object *obj, int64_t *last, bool *called, struct err *err)
{
    struct sequence_row row;
    struct datum values[2];
    bool found;
    give_back(task, s, find_memory(s, obj->oid));
    init_row(&row, s, obj, changer_of(s, view, obj));
    row.update.looks = !row.update.within;
    int rc = row_update_begin(task, &row.update, values, &found, err);
    if (rc)
        return rc;
    row_update_cancel(task, &row.update);
    *called = found && values[1].u.b;
    *last = found ? values[0].u.i64 : obj->relation->sequence->start;
    return 0;
}

/* ---- changes that are part of the session's transaction ---- */

/* The row as the session's transaction has it from now on. */
static void hold_row(struct task *task, struct sequence_row *row, struct session *s,
                     const struct cat_object *obj)
{
    give_back(task, s, find_memory(s, obj->oid));
    init_row(row, s, obj, session_kv(s));
    if (is_held(s, obj->oid))
        return;
    struct sequence_held *held = arena_new(&s->txn.arena, struct sequence_held);
    *held = (struct sequence_held){.older = s->txn.sequences, .oid = obj->oid};
    s->txn.sequences = held;
}

int sequence_lock(struct task *task, struct session *s, const struct cat_object *obj, int64_t *last,
                  bool *called, struct err *err)
{
    struct sequence_row row;
    hold_row(task, &row, s, obj);
    for (;;) {
        struct datum values[2];
        bool found, again = false;
        int rc = row_update_begin(task, &row.update, values, &found, err);
        if (!rc && !found) { /* what is not there keeps nobody out */
            values[0] = datum_i64(obj->relation->sequence->start);
            values[1] = called_of(false);
            rc = row_update_end(task, &row.update, values, &again, err);
        }
        if (rc)
            return rc;
        if (again)
            continue;
        *last = values[0].u.i64;
        *called = values[1].u.b;
        return 0;
    }
}

int sequence_restart(struct task *task, struct session *s, const struct cat_object *obj,
                     int64_t next, struct err *err)
{
    struct sequence_row row;
    struct datum after[2] = {datum_i64(next), called_of(false)};
    hold_row(task, &row, s, obj);
    return change_row(task, &row.update, after, err);
}

int sequence_remove(struct task *task, struct session *s, const struct cat_object *obj,
                    struct err *err)
{
    struct sequence_row row;
    hold_row(task, &row, s, obj);
    return change_row(task, &row.update, NULL, err);
}
