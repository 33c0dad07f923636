#include "server/sequence/sequence.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/env.h"
#include "base/runtime/task.h"
#include "planner/catalog/catalog_temp.h"
#include "server/catalog/catalog_store.h"
#include "server/catalog/node_catalog.h"
#include "server/catalog/session_catalog.h"
#include "server/lock/object_lock.h"
#include "server/sequence/sequence_delegate.h"
#include "server/sequence/sequence_lease.h"
#include "server/session/session_retry.h"

/* ---- what a session remembers ---- */

struct seq_memory {
    struct seq_memory *next;
    uint32_t oid;
    bool has_last;
    int64_t last;     /* currval */
    int64_t ahead;    /* next value taken but not given out */
    uint64_t n_ahead; /* how many of those */
    uint32_t n_calls; /* how many calls their run has yet to make; more than n_ahead near an end */
    int64_t increment;
    /* With CACHE, the values ahead outlive the statement. They are valid as long as the sequence
     * has this version and the node has not reloaded the catalog, which can hide a RESTART. */
    bool is_cached;
    hlc_time cached_version;
    uint64_t cached_catalog_read;
    uint64_t statement_us; /* of the client's statement that drew last, */
    uint32_t n_draws;      /* and how often it has */
    uint64_t adopted_us;   /* The last statement that took `last` from a worker. */
    struct sequence_lease *loan;
    hlc_time version; /* of the sequence when it was borrowed */
    uint64_t loan_ns; /* how long the last loan was */
    /* The values of session.retry_clock at the last change of currval, and at the last nextval. */
    uint64_t changed_at, drawn_at;
};
/* An element of retry_point.currvals. */
struct saved_currval {
    uint32_t oid;
    bool has_last;
    int64_t last;
};
struct session_sequences {
    struct seq_memory *first;
    uint32_t last_oid; /* of lastval; 0 = none */
    uint32_t n_loans;
    uint64_t n_calls; /* of nextval */
    bool is_lost; /* a loan of this transaction was */
    uint64_t peeked_at; /* session.retry_clock when the position of any sequence was last read. */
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

/* Sets currval, after saving the earlier value in the retry points that do not have one yet. */
static void set_currval(struct session *s, struct seq_memory *m, int64_t value)
{
    struct saved_currval saved = {m->oid, m->has_last, m->last};
    for (struct retry_point *p = s->retry_point; p && p->number > m->changed_at; p = p->outer)
        if (!p->is_barred)
            buf_put(&p->currvals, &saved, sizeof saved);

    m->changed_at = s->retry_clock;
    m->has_last = true;
    m->last = value;
}

void sequence_currvals_restore(struct session *s, const struct retry_point *point)
{
    const struct saved_currval *saved = (const void *)point->currvals.data;
    for (size_t i = 0; i < point->currvals.len / sizeof *saved; i++) {
        struct seq_memory *m = need_memory(s, saved[i].oid);
        m->has_last = saved[i].has_last;
        m->last = saved[i].last;
    }
    if (s->sequences)
        s->sequences->last_oid = point->last_sequence;
}

static void end_loan(struct task *task, struct session *s, struct seq_memory *m)
{
    struct session_sequences *all = s->sequences;
    if (!m || !m->loan)
        return;
    if (m->loan->n_draws == 1) /* it has only kept others waiting */
        m->n_draws = 0;
    if (!sequence_lease_end(task, m->loan)) {
        all->is_lost = true;
        m->n_ahead = 0; /* Another session may get the same values. */
        m->has_last = false;
    }
    all->n_loans--;
    m->loan = NULL;
}

static void end_loans(struct task *task, struct session *s)
{
    struct session_sequences *all = s->sequences;
    for (struct seq_memory *m = all ? all->first : NULL; m && all->n_loans; m = m->next)
        end_loan(task, s, m);
}

static int check_loans(const struct session *s, struct err *err)
{
    const struct session_sequences *all = s->sequences;
    if (!all || !all->is_lost)
        return 0;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not record the values taken from a sequence because its leader changed");
}

int sequence_settle(struct task *task, struct session *s, struct err *err)
{
    end_loans(task, s);
    return check_loans(s, err);
}

int sequence_before_output(struct task *task, struct session *s, struct err *err)
{
    struct session_sequences *all = s->sequences;
    for (struct seq_memory *m = all ? all->first : NULL; m && all->n_loans; m = m->next) {
        /* A lease that output cuts this short costs more than the counter. */
        if (m->loan && m->loan->n_draws < OPTIMIZATION(sequence_lease_calls))
            m->n_draws = 0;
        end_loan(task, s, m);
    }
    return check_loans(s, err);
}

void sequence_abort(struct task *task, struct session *s)
{
    struct session_sequences *all = s->sequences;
    end_loans(task, s);
    if (all)
        all->is_lost = false;
}

void sequence_discard(struct session *s)
{
    struct session_sequences *m = s->sequences;
    if (m)
        session_bar_retries(s);
    end_loans(s->task, s);
    while (m && m->first) {
        struct seq_memory *x = m->first;
        m->first = x->next;
        free(x);
    }
    if (m && m->is_lost) {
        m->last_oid = 0;
        return;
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

/* The last first; the list is never changed, so that a savepoint keeps a pointer. */
struct sequence_held {
    const struct sequence_held *older;
    uint32_t oid;
    struct own_values *values; /* of a temporary one: as the transaction has them */
};

static struct own_values *find_values(struct session *s, uint32_t oid)
{
    for (const struct sequence_held *held = s->txn.sequences; held; held = held->older)
        if (held->oid == oid)
            return held->values;
    return &session_catalog_add(s, oid)->values;
}

static void init_row(struct sequence_row *row, struct session *s, const struct cat_object *obj,
                     struct kv_txn *within)
{
    row->update = sequence_row_update(s->node, obj->db_oid, obj->oid, row->key);
    row->update.within = within;
    row->update.options = session_kv_options(s);
    /* Who alters the sequence is waited for at the object's lock: this one is only for a turn. */
    row->update.options.lock_timeout_ns = 0;
    if (obj->namespace_oid == s->temp.oid)
        row->update.memory = find_values(s, obj->oid);
}

bool sequence_is_held(const struct session *s, uint32_t oid)
{
    const struct sequence_held *held = s->txn.sequences;
    while (held && held->oid != oid)
        held = held->older;
    return held != NULL;
}

/* The row as the session's transaction has it from now on. */
static void hold_row(struct task *task, struct sequence_row *row, struct session *s,
                     const struct cat_object *obj)
{
    struct seq_memory *m = find_memory(s, obj->oid);
    end_loan(task, s, m);
    if (m && m->is_cached)
        m->n_ahead = 0;
    init_row(row, s, obj, session_kv(s));
    if (sequence_is_held(s, obj->oid) && !row->update.memory)
        return;
    struct sequence_held *held = arena_new(&s->txn.arena, struct sequence_held);
    *held = (struct sequence_held){.older = s->txn.sequences, .oid = obj->oid};
    if (row->update.memory) /* a rollback returns to those before */
        held->values = row->update.memory =
            arena_memdup(&s->txn.arena, row->update.memory, sizeof *held->values);
    s->txn.sequences = held;
}

void sequence_commit_own(struct session *s)
{
    struct intmap seen;
    intmap_init(&seen);
    for (const struct sequence_held *held = s->txn.sequences; held; held = held->older)
        if (held->values && !intmap_put(&seen, held->oid, &seen))
            session_catalog_add(s, held->oid)->values = *held->values;
    intmap_done(&seen);
}

/* Another name, owner or comment leaves the values outside of the transaction. */
static struct kv_txn *changer_of(struct session *s, const struct catalog_view *view,
                                 const struct cat_object *obj)
{
    return !catalog_find(view->catalog, obj->oid) || sequence_is_held(s, obj->oid) ? session_kv(s)
                                                                                   : NULL;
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

/* Puts the values ahead in the session's memory. Fails if there are none. */
static int keep_range(const struct cat_object *obj, struct kv_counter_range range,
                      struct seq_memory *m, struct err *err)
{
    if (!range.count)
        return report_end(obj, err);
    m->ahead = range.first;
    m->n_ahead = range.count;
    m->increment = obj->relation->sequence->increment;
    return 0;
}

/* Loans grow longer while nobody else draws. */
static int borrow(struct task *task, struct session *s, const struct sequence_row *row,
                  const struct cat_object *obj, struct seq_memory *m, struct err *err)
{
    enum { LOAN_NS_MIN = 2000000, LOAN_NS_MAX = 32000000 };
    if (sequence_lease_open(task, &row->update, &m->loan, err))
        return err->code;
    if (!m->loan)
        return 0;
    bool is_alone = m->loan_ns && m->loan->state.last == m->last;
    m->loan_ns = !is_alone ? LOAN_NS_MIN : m->loan_ns < LOAN_NS_MAX ? 2 * m->loan_ns : LOAN_NS_MAX;
    m->version = obj->version;
    ((struct session_sequences *)s->sequences)->n_loans++;
    sequence_lease_start(task, m->loan, m->loan_ns);
    return 0;
}

/* Returns after how many draws in one statement a lease is cheaper than further draws. */
static int64_t lease_threshold(struct task *task, struct kv *kv)
{
    if (!OPTIMIZATION(sequence_counter))
        return OPTIMIZATION(sequence_lease_calls);
    return kv_counters_are_local(task, kv) ? OPTIMIZATION_NEVER
                                           : OPTIMIZATION(sequence_remote_calls);
}

static int draw_from(struct task *task, struct session *s, const struct catalog_view *view,
                     const struct cat_object *obj, struct kv_txn *changer, uint32_t n,
                     struct seq_memory *m, struct err *err)
{
    enum { FEW = 64 };
    const struct cat_sequence *q = obj->relation->sequence;
    uint64_t unit = m->is_cached ? (uint64_t)q->cache : 1;
    uint64_t wanted = (n + unit - 1) / unit * unit;
    if (m->statement_us != s->statement_us) {
        m->statement_us = s->statement_us;
        m->n_draws = 0;
        m->loan_ns = 0;
    }
    if (m->loan && (m->loan->is_over || m->version != obj->version))
        end_loan(task, s, m);
    if (check_loans(s, err))
        return err->code;
    if (!m->loan) {
        struct sequence_row row;
        init_row(&row, s, obj, changer);
        bool is_shared = !changer && !row.update.memory;
        bool is_delegated = is_shared && sequence_delegate_applies(view->catalog, obj);
        int64_t threshold = is_delegated ? OPTIMIZATION_NEVER : lease_threshold(task, s->node->kv);
        if (m->n_draws >= threshold && n < FEW && is_shared && borrow(task, s, &row, obj, m, err))
            return err->code;
        m->n_draws += m->n_draws < threshold;
        if (!m->loan) {
            struct kv_counter_range range;
            int rc = is_delegated
                         ? sequence_delegate_draw(task, &row.update, obj, wanted, &range, err)
                         : sequence_draw(task, &row.update, q, wanted, &range, err);
            return rc ? rc : keep_range(obj, range, m, err);
        }
    }
    m->loan->n_draws++;
    struct kv_counter_options options = sequence_options_of(q);
    return keep_range(obj, kv_counter_advance(&options, &m->loan->state, wanted), m, err);
}

/* At least one value is ahead afterwards, or none. */
static int draw(struct task *task, struct session *s, const struct catalog_view *view,
                const struct cat_object *obj, uint32_t n, struct seq_memory *m, struct err *err)
{
    struct cat_object *now;
    struct kv_txn *changer = changer_of(s, view, obj);
    if (!m->is_cached)
        m->n_ahead = 0;
    int rc = use_sequence(task, s, view, obj, &now, err);
    if (rc)
        return rc;
    /* This is read after use_sequence, which may have waited for a RESTART of the sequence. */
    uint64_t catalog_read = node_catalog_read_at(s->node->catalog);
    /* A transaction that has changed the sequence does not cache, because it may roll back. */
    bool may_cache = now->relation->sequence->cache > 1 && !changer &&
                     catalog_find(view->catalog, obj->oid) == obj;
    if (!may_cache || !m->n_ahead || m->cached_version != now->version ||
        m->cached_catalog_read != catalog_read) {
        m->n_ahead = 0;
        m->is_cached = may_cache;
        m->cached_version = now->version;
        m->cached_catalog_read = catalog_read;
        rc = draw_from(task, s, view, now, changer, n, m, err);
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
    /* Without CACHE, values taken ahead are good only for the run of calls they were taken for. */
    if ((m->is_cached || m->n_ahead == 0 || m->n_calls != n_ahead) &&
        draw(task, s, view, obj, n_ahead ? n_ahead : 1, m, err))
        return err->code;
    *value = m->ahead;
    set_currval(s, m, m->ahead);
    m->drawn_at = s->retry_clock;
    m->n_calls = n_ahead ? n_ahead - 1 : 0;
    m->n_ahead--;
    if (m->n_ahead)
        m->ahead += m->increment;
    ((struct session_sequences *)s->sequences)->last_oid = oid;
    ((struct session_sequences *)s->sequences)->n_calls++;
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
    if (!m || !m->has_last)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "currval of sequence \"%s\" is not yet defined in this session", obj->name);
    *value = m->last;
    return 0;
}

uint64_t sequence_call_count(const struct session *s)
{
    return s->sequences ? ((const struct session_sequences *)s->sequences)->n_calls : 0;
}

void sequence_currvals_put(const struct session *s, struct buf *out)
{
    const struct session_sequences *all = s->sequences;
    for (const struct seq_memory *m = all ? all->first : NULL; m; m = m->next) {
        if (m->has_last) {
            buf_put_le32(out, m->oid);
            buf_put_le64(out, (uint64_t)m->last);
        }
    }
    buf_put_le32(out, 0);
    buf_put_le32(out, all ? all->last_oid : 0);
}

void sequence_currvals_take(struct session *s, struct buf_reader *in)
{
    for (uint32_t oid; (oid = buf_take_le32(in));) {
        struct seq_memory *m = need_memory(s, oid);
        m->has_last = true;
        m->last = (int64_t)buf_take_le64(in);
    }
    uint32_t last_oid = buf_take_le32(in);
    if (find_memory(s, last_oid))
        ((struct session_sequences *)s->sequences)->last_oid = last_oid;
}

void sequence_currvals_adopt(struct session *s, const struct session *worker)
{
    const struct session_sequences *all = worker->sequences;
    for (const struct seq_memory *from = all ? all->first : NULL; from; from = from->next) {
        if (!from->has_last)
            continue;
        struct seq_memory *m = need_memory(s, from->oid);
        bool is_behind = from->increment < 0 ? from->last > m->last : from->last < m->last;
        if (m->adopted_us == s->statement_us && is_behind)
            continue;
        m->adopted_us = s->statement_us;
        set_currval(s, m, from->last);
    }
    if (all && all->last_oid && find_memory(s, all->last_oid))
        ((struct session_sequences *)s->sequences)->last_oid = all->last_oid;
}

uint32_t sequence_last_used(const struct session *s)
{
    return s->sequences ? ((const struct session_sequences *)s->sequences)->last_oid : 0;
}

int sequence_lastval(struct session *s, const struct catalog_view *view, int64_t *value,
                     struct err *err)
{
    struct session_sequences *m = s->sequences;
    const struct seq_memory *memory = m && m->last_oid ? find_memory(s, m->last_oid) : NULL;
    if (!memory || !memory->has_last || !catalog_view_object(view, m->last_oid))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "lastval is not yet defined in this session");
    *value = memory->last;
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
        rc = found ? sequence_delegate_recall(task, u, values, err) : 0;
        if (rc || (!found && !after)) {
            row_update_cancel(task, u);
            if (rc == ERR_SERIALIZATION_FAILURE && !u->within)
                continue;
            return rc;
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

/* Work that has seen the position of a sequence and then sets it cannot be repeated, because it
 * would see the new position. */
static void bar_observers(struct session *s, uint32_t oid)
{
    const struct seq_memory *m = find_memory(s, oid);
    uint64_t seen_at = s->sequences ? s->sequences->peeked_at : 0;
    if (m && m->drawn_at > seen_at)
        seen_at = m->drawn_at;

    for (struct retry_point *p = s->retry_point; p; p = p->outer)
        p->is_barred |= p->number <= seen_at;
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
    end_loan(task, s, find_memory(s, oid));
    init_row(&row, s, now, changer);
    bar_observers(s, oid);
    rc = set_value(task, &row, now, value, is_called, err);
    cat_object_unref(now);
    struct seq_memory *m = is_called ? need_memory(s, oid) : find_memory(s, oid);
    if (!rc && m) {
        m->n_ahead = 0;
        if (is_called)
            set_currval(s, m, value);
    }
    return rc;
}

/* Does a transaction alter the sequence, or wait to? */
static bool is_marked(struct session *s, uint32_t oid)
{
    struct object_marks *marks = &s->node->locks->marks;
    struct object_mark met;
    return object_marks_any(marks) &&
           object_marks_find_conflict(marks, &(struct kv_txn_id){0}, oid, KV_ROW_EXCLUSIVE, 0,
                             env_mono_ns(s->node->env), &met);
}

int sequence_peek(struct task *task, struct session *s, const struct catalog_view *view,
                  const struct cat_object *obj, int64_t *last, bool *called, struct err *err)
{
    struct sequence_row row;
    struct datum values[2];
    bool found;
    if (!s->sequences)
        s->sequences = mem_zalloc(1, sizeof *s->sequences);
    s->sequences->peeked_at = s->retry_clock;

    end_loan(task, s, find_memory(s, obj->oid));
    init_row(&row, s, obj, changer_of(s, view, obj));
    /* The lock is for the end of another's loan. Who has it for long is no borrower. */
    row.update.looks = !row.update.within && is_marked(s, obj->oid);
    row.update.options.client = NULL;
    row.update.options.lock_timeout_ns = SEQUENCE_LEASE_WAIT_NS;
    int rc = row.update.within ? row_update_begin(task, &row.update, values, &found, err)
                               : sequence_row_begin(task, &row.update, values, &found, err);
    if (rc == ERR_LOCK_NOT_AVAILABLE && !row.update.within) {
        row.update.looks = true;
        rc = sequence_row_begin(task, &row.update, values, &found, err);
    }
    if (rc)
        return rc;
    if (found && !row.update.within)
        rc = sequence_row_exclude_unused(task, &row.update, values, err);
    row_update_cancel(task, &row.update);
    if (rc)
        return rc;
    *called = found && values[1].u.b;
    *last = found ? values[0].u.i64 : obj->relation->sequence->start;
    return 0;
}

/* ---- changes that are part of the session's transaction ---- */

int sequence_lock(struct task *task, struct session *s, const struct cat_object *obj, int64_t *last,
                  bool *called, struct err *err)
{
    struct sequence_row row;
    bool was_held = sequence_is_held(s, obj->oid);
    hold_row(task, &row, s, obj);
    for (;;) {
        struct datum values[2];
        bool found, again = false;
        int rc = was_held ? row_update_begin(task, &row.update, values, &found, err)
                          : sequence_row_begin(task, &row.update, values, &found, err);
        if (!rc && !found) /* what is not there keeps nobody out */
            sequence_state_put((struct kv_counter_state){.last = obj->relation->sequence->start},
                               values);
        if (!rc && found && !was_held)
            rc = sequence_delegate_recall(task, &row.update, values, err);
        /* The exact state replaces the ceiling, because the transaction continues from the row. */
        if (!rc)
            rc = row_update_end(task, &row.update, values, &again, err);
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
