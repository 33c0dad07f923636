/* The end of a transaction at its gateway. */

#include <assert.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/kv_commit_ticket.h"
#include "storage/kv_fence.h"
#include "storage/kv_load.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/entry/txn_operation.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/gateway/kv_change_set.h"
#include "storage/txn/gateway/kv_deciders.h"
#include "storage/txn/gateway/kv_journal_watch.h"
#include "storage/txn/gateway/kv_leased_keys.h"
#include "storage/txn/route/kv_clock.h"

/* ---- outcome slots --------------------------------------------------------------------------
 * A commit in flight has a slot of its gateway to itself; its outcome stays in the slot until the
 * slot's next commit. A slot whose commit's fate was never learnt is not used again. */

uint64_t kv_take_slot(struct kv_core *core)
{
    uint64_t slot = core->n_free_slots ? core->free_slots[--core->n_free_slots] : core->slot_next++;
    assert(slot < UINT64_C(1) << TXN_SLOT_CORE_SHIFT); /* else two commits would share one */
    uint64_t name = (uint64_t)(core->index + 1) << TXN_SLOT_CORE_SHIFT |
                    (slot & ((1u << TXN_SLOT_CORE_SHIFT) - 1));
    return name << TXN_ORDER_BITS | ++core->order_next;
}

static void give_slot(struct kv_core *core, uint64_t session)
{
    assert(core->n_free_slots < core->slot_next); /* none is lent twice (O9) */
    if (core->n_free_slots == core->cap_free_slots) {
        core->cap_free_slots = core->cap_free_slots ? 2 * core->cap_free_slots : 64;
        core->free_slots =
            mem_resize(core->free_slots, core->cap_free_slots * sizeof *core->free_slots);
    }
    core->free_slots[core->n_free_slots++] =
        (uint32_t)(TXN_SLOT_OF(session) & ((1u << TXN_SLOT_CORE_SHIFT) - 1));
}

/* ---- what a commit knows -------------------------------------------------------------------- */

struct commit {
    struct kv_txn *txn;
    uint64_t session;
    uint64_t deadline_ns;
    struct kv_send_time sent_at;
    uint32_t anchor;
    uint32_t n;
    uint32_t early_count; /* This many leading groups prepare first, and do not decide (C11). */
    struct kv_part **parts;
    uint32_t *groups;
    struct prepare *prepares;
    bool sent;         /* something may have reached a log */
    uint8_t outcome;   /* TXN_COMMITTED, TXN_ABORTED; TXN_NONE while open */
    hlc_time ts;
    struct err reason; /* of a refusal */
    enum kv_retry retry;
};

struct prepare {
    struct commit *c;
    struct kv_part *part;
    uint8_t status;
    struct txn_answer answer;
    struct err err;
};

static void encode_body(const struct commit *c, const struct kv_part *part, struct buf *body)
{
    bool at_anchor = part->group == c->anchor;
    bool files = part->group == kv_change_set_group(c->txn);
    assert(c->n && c->session);
    buf_put_le32(body, (at_anchor ? TXN_AT_ANCHOR : 0) | (c->txn->commit.drops ? TXN_FREES : 0) |
                           (part->gated ? TXN_GATES : 0) | (files ? TXN_CHANGE_SET : 0) |
                           (c->txn->leased_keys ? TXN_COMMIT_HAS_DEADLINE : 0));
    buf_put_le32(body, TXN_RESERVED);
    buf_put_le32(body, TXN_FIRST_EPOCH);
    buf_put_le16(body, (uint16_t)(at_anchor ? c->n : 0));
    for (uint32_t i = 0; at_anchor && i < c->n; i++)
        buf_put_le32(body, c->groups[i] | (i < c->early_count ? TXN_GROUP_EARLY : 0));
    if (part->gated)
        buf_put_le64(body, part->gate);
    if (c->txn->leased_keys)
        buf_put_le64(body, kv_leased_keys_deadline(c->txn));
    if (files)
        kv_change_set_encode(c->txn, body);
}

/* Sends COMMIT or PREPARE to a group until an answer is there. Returns 0 or the error of a refusal.
 */
static int send_request(struct task *task, struct commit *c, struct kv_part *part, uint8_t op,
                        uint8_t *status, struct txn_answer *answer, struct err *err)
{
    struct txn_call call;
    struct txn_result result = {0};
    struct buf body = {0};
    int code;
    encode_body(c, part, &body);
    kv_txn_call_init(c->txn, part, op, part->group, &call);
    call.anchor_group = c->anchor;
    call.session = c->session;
    call.deadline_ns = c->deadline_ns;
    call.body = body.data;
    call.body_len = body.len;
    lock_log_begin_commit(part->log, c->session, c->anchor);
    int repeats = (int)OPTIMIZATION(commit_repeated);
    do { /* A repeat is answered from the first. */
        code = txn_send(task, c->txn->kv, &call, true, &result, err);
    } while (!code && (result.status == TXN_UNSURE || repeats-- > 0));
    if (call.deadline_ns > c->deadline_ns) /* It was extended for a slow link. */
        c->deadline_ns = call.deadline_ns;
    *status = code ? TXN_FAILED : result.status;
    if (!code && result.status == TXN_OK &&
        !txn_answer_decode(result.body.data, result.body.len, answer))
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a commit is malformed");
    if (!code && result.status == TXN_OK)
        lock_log_close(part);
    buf_done(&body);
    buf_done(&result.body);
    return code;
}

/* A refusal may be due to the deadline of key checks, which new checks extend (U8). */
static int send_commit(struct task *task, struct commit *c, struct kv_part *part, uint8_t op,
                       uint8_t *status, struct txn_answer *answer, struct err *err)
{
    enum { RENEWALS_MAX = 3 };
    for (int renewals = 0;; renewals++) {
        int code = send_request(task, c, part, op, status, answer, err);
        bool may_be_late = *status == TXN_REFUSED && c->txn->leased_keys;
        if (!may_be_late || renewals == RENEWALS_MAX || !kv_leased_keys_renew(task, c->txn))
            return code;
    }
}

static int fail_locks_lost(struct err *err)
{
    err_set(err, ERR_SERIALIZATION_FAILURE,
            "could not serialize access: locks of the transaction were lost");
    return err_hint(err, "The leader of a group changed before the commit. The transaction might "
                         "succeed if retried.");
}

static void set_reason(struct commit *c, uint8_t status, const struct err *err)
{
    if (c->reason.code)
        return;
    c->retry = KV_RETRY_TXN;
    if (status == TXN_FAILED && err->code) {
        c->reason = *err;
        return;
    }
    fail_locks_lost(&c->reason);
}

static void decide(struct commit *c, uint8_t outcome, hlc_time ts)
{
    assert(c->outcome == TXN_NONE && (outcome != TXN_COMMITTED || ts)); /* once (O6) */
    c->outcome = outcome;
    c->ts = outcome == TXN_COMMITTED ? ts : 0;
}

/* Refused somewhere, or no answer: the log of the anchor's group says what became of it; if nothing
 * did, it is aborted there before anybody is told so. */
static void ask_outcome(struct task *task, struct commit *c)
{
    struct txn_answer answer;
    struct err err;
    if (c->txn->kv->faults & TXN_FAULT_ABORT_EARLY) {
        decide(c, TXN_ABORTED, 0);
        return;
    }
    struct kv_commit_ticket ticket = {c->txn->id, c->session, c->anchor};
    if (txn_resolve_outcome(task, c->txn->kv, &ticket, &c->sent_at, c->deadline_ns, &answer, &err))
        return;
    decide(c, answer.verdict == TXN_COMMITTED ? TXN_COMMITTED : TXN_ABORTED, answer.ts);
}

/* ---- one group ------------------------------------------------------------------------------ */

static void commit_one(struct task *task, struct commit *c)
{
    struct kv_part *part = c->parts[0];
    struct txn_answer answer;
    txn_answer_init(&answer);
    struct err err;
    err_clear(&err);
    uint8_t status;
    bool is_answered =
        !send_commit(task, c, part, TXN_OP_COMMIT, &status, &answer, &err) && status == TXN_OK;
    if (is_answered && answer.verdict == TXN_COMMITTED) {
        decide(c, TXN_COMMITTED, answer.ts);
        return;
    }

    if (is_answered && (answer.verdict == TXN_ABORTED || answer.verdict == TXN_FORBIDDEN))
        decide(c, TXN_ABORTED, 0);
    set_reason(c, status, &err);
    if (c->outcome == TXN_NONE)
        ask_outcome(task, c);
}

/* ---- several groups ------------------------------------------------------------------------- */

static void run_cancelable_prepare(struct task *task, void *arg)
{
    struct prepare *p = arg;
    err_clear(&p->err);
    if (send_commit(task, p->c, p->part, TXN_OP_PREPARE, &p->status, &p->answer, &p->err))
        p->status = TXN_FAILED;
}

static void run_prepare(struct task *task, void *arg)
{
    task_mask(task);
    run_cancelable_prepare(task, arg);
    task_unmask(task);
}

static void prepare_deciders(struct task *task, struct commit *c)
{
    struct task_group children;
    struct err err;
    task_group_init(&children, task_core(task));
    for (uint32_t i = c->early_count + 1; i < c->n; i++)
        task_group_spawn(&children, TASK_TXN, "kv_prepare", run_prepare, &c->prepares[i]);
    run_prepare(task, &c->prepares[c->early_count]);
    (void)!task_group_wait(task, &children, &err); /* each says in its own struct how it went */
}

enum prepared { ALL_PREPARED, DECIDED, SOME_REFUSED };

/* Judges the first `count` answers. *ts is the largest timestamp of the Prepares. */
static enum prepared judge_prepares(struct commit *c, uint32_t count, hlc_time *ts)
{
    enum prepared all = ALL_PREPARED;
    *ts = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct prepare *p = &c->prepares[i];
        uint8_t verdict = p->status == TXN_OK ? p->answer.verdict : TXN_NONE;
        if (verdict == TXN_COMMITTED) {
            decide(c, TXN_COMMITTED, p->answer.ts); /* recovery was faster */
            return DECIDED;
        }
        if (verdict == TXN_PREPARED) {
            *ts = p->answer.ts > *ts ? p->answer.ts : *ts;
        } else {
            set_reason(c, p->status, &p->err);
            all = SOME_REFUSED;
        }
    }
    return all;
}

/* C11. It gives up on a lost group at once, because the rows in the other groups are blocked. */
static enum prepared prepare_early(struct task *task, struct commit *c)
{
    enum { LOSS_CHECK_MS = 100 };
    struct kv *kv = c->txn->kv;
    struct task_group children;
    task_group_init(&children, task_core(task));
    for (uint32_t i = 0; i < c->early_count; i++)
        task_group_spawn(&children, TASK_TXN, "kv_prepare", run_cancelable_prepare,
                         &c->prepares[i]);

    children.waiter = task;
    while (children.running && !kv_deciders_check_early(kv, c->groups, c->early_count, &c->reason))
        task_park(task, env_mono_ns(kv->env) + LOSS_CHECK_MS * TXN_MS);
    task_group_cancel(&children, ERR_QUERY_CANCELED, "a group of the commit is lost");
    (void)!task_group_wait(task, &children, NULL);

    /* The next requests carry this clock, so recovery finds the largest timestamp without the
     * early groups. */
    hlc_time ts;
    enum prepared got = judge_prepares(c, c->early_count, &ts);
    hlc_merge_trusted(kv->hlc, ts);
    return got;
}

static void commit_many(struct task *task, struct commit *c)
{
    hlc_time ts = 0;
    for (uint32_t i = 0; i < c->n; i++)
        c->prepares[i] = (struct prepare){.c = c, .part = c->parts[i]};
    enum prepared got = c->early_count ? prepare_early(task, c) : ALL_PREPARED;
    if (got == ALL_PREPARED) {
        prepare_deciders(task, c);
        got = judge_prepares(c, c->n, &ts);
    }
    if (got == ALL_PREPARED)
        decide(c, TXN_COMMITTED, ts);
    else if (got != DECIDED)
        ask_outcome(task, c);
    if (c->outcome != TXN_NONE)
        txn_finish_start(c->txn->core,
                         &(struct txn_decided){.txn = c->txn->id,
                                               .session = c->session,
                                               .anchor_group = c->anchor,
                                               .epoch = TXN_FIRST_EPOCH,
                                               .outcome = c->outcome,
                                               .all = true,
                                               .may_announce = got == ALL_PREPARED,
                                               .n_groups = c->n,
                                               .ts = c->ts},
                         c->groups);
}

/* ---- commit --------------------------------------------------------------------------------- */

/* Groups with locks of this transaction; those without an answer so far only need to be let go. */
static void list_parts(struct commit *c)
{
    struct kv_txn *txn = c->txn;
    c->parts = arena_array(&txn->arena, struct kv_part *, txn->n_parts);
    c->groups = arena_array(&txn->arena, uint32_t, txn->n_parts);
    c->prepares =
        arena_array(&txn->arena, struct prepare,
                    txn->n_parts > 1 || !OPTIMIZATION(one_entry_commit) ? txn->n_parts : 0);
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        struct kv_part *part = &txn->parts[i];
        if ((!part->incarnation && !part->gate) ||
            (!part->rows && !part->gate && (txn->kv->faults & TXN_FAULT_LOCK_ONLY_LEFT_OUT)))
            continue;
        assert(part->group <= TXN_GROUP_ID_MAX && c->n < TXN_GROUPS_MAX);
        c->groups[c->n] = part->group;
        c->parts[c->n++] = part;
        if (!c->anchor || part->group == txn->anchor_group)
            c->anchor = part->group;
    }
}

static bool is_listed(const struct commit *c, uint32_t group)
{
    for (uint32_t i = 0; i < c->n; i++)
        if (c->groups[i] == group)
            return true;
    return false;
}

/* Puts the early groups first, and chooses the anchor among the others (C11, C12). */
static int order_parts(struct task *task, struct commit *c, struct err *err)
{
    struct kv_txn *txn = c->txn;
    txn->commit.pin = kv_deciders_pin(txn, c->groups, c->n);
    uint32_t early_count = kv_deciders_sort(txn, c->groups, c->n);
    if (!early_count)
        return 0;
    if (kv_deciders_check_early(txn->kv, c->groups, early_count, err))
        return err->code;

    if (early_count == c->n) {
        uint32_t anchor;
        int code = kv_deciders_add_anchor(task, txn, &anchor, err);
        if (code || !anchor)
            return code;
        c->n = 0;
        list_parts(c);
        assert(c->n == early_count + 1 && c->groups[early_count] == anchor);
    }

    c->early_count = early_count;
    for (uint32_t i = 0; i < c->n; i++) {
        c->parts[i] = kv_txn_find_part(txn, c->groups[i]);
        if (i < early_count && c->groups[i] == c->anchor)
            c->anchor = c->groups[early_count];
    }
    return 0;
}

/* Whether the table locks of one that only read stood all the time is for the logs to say too. */
static bool has_to_decide(const struct kv_txn *txn)
{
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (txn->parts[i].rows || txn->parts[i].gate)
            return true;
    return false;
}

struct release {
    const struct kv_txn *txn;
    const struct kv_part *part;
    bool asks, lost; /* ... whether the locks were lost before; so they are if nobody can tell */
};

/* Waits for the answer, so that whoever hears of the end finds the locks free. What could not be
 * told is found by the group's upkeep; table locks, which stay in its log, are told again. */
static void release_part(struct task *task, void *arg)
{
    struct release *r = arg;
    struct txn_call call;
    struct txn_result result = {0};
    struct err err;
    kv_txn_call_init(r->txn, r->part, TXN_OP_ABORT, r->part->group, &call);
    call.deadline_ns = env_mono_ns(r->txn->kv->env) + (r->asks ? TXN_COMMIT_NS : TXN_RELEASE_NS);
    call.body = (const uint8_t *)"??";
    bool was_reported = lock_log_withdraw(r->part->log);
    call.body_len = r->asks ? 1 + was_reported : 0;
    task_mask(task);
    int code = txn_send(task, r->txn->kv, &call, true, &result, &err);
    task_unmask(task);
    if (r->part->gated && (code || result.status != TXN_OK))
        txn_drop_kept(r->txn->core, &r->txn->id, r->part->group);
    bool answered = !code && result.status == TXN_OK;
    r->lost = r->asks && (!answered || (result.body.len && !result.body.data[0]));
    buf_done(&result.body);
}

/* Lets go of unprepared locks; `but`: groups a commit has already taken care of. asks: the answer
 * is whether all of them stood until now. */
static bool release_locks(struct task *task, struct kv_txn *txn, const struct commit *but,
                          bool asks)
{
    struct release *releases = arena_array(&txn->arena, struct release, txn->n_parts);
    struct task_group children;
    struct err err;
    uint32_t n = 0;
    bool stood = true;
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        const struct kv_part *part = &txn->parts[i];
        bool done = false;
        for (uint32_t j = 0; but && j < but->n; j++)
            done |= but->groups[j] == part->group;
        if (done)
            continue;
        if (part->incarnation || part->gated)
            releases[n++] = (struct release){txn, part, asks && part->incarnation, false};
        else /* a request that was given up may have locked something */
            txn_post(task, txn->kv, txn, part, TXN_OP_ABORT, NULL, 0);
    }
    if (!n)
        return true;
    task_group_init(&children, task_core(task));
    for (uint32_t i = 1; i < n; i++)
        task_group_spawn(&children, TASK_TXN, "kv_release", release_part, &releases[i]);
    release_part(task, &releases[0]);
    (void)!task_group_wait(task, &children, &err);
    for (uint32_t i = 0; i < n; i++)
        stood &= !releases[i].lost;
    return stood;
}

static int fail_commit(struct commit *c, struct err *err)
{
    if (c->outcome == TXN_NONE) {
        log_event(c->txn->kv->env->log, LOG_WARN, "commit_unknown",
                  LOG_U64("number", c->txn->id.number), LOG_U64("anchor", c->anchor));
        return err_set(err, ERR_STATEMENT_COMPLETION_UNKNOWN,
                       "timed out while determining the outcome of the commit");
    }
    if (!c->reason.code)
        err_set(&c->reason, ERR_SERIALIZATION_FAILURE,
                "could not serialize access: the transaction was aborted");
    if (err)
        *err = c->reason;
    return c->reason.code;
}

/* Releases what a commit no longer needs, and reports its outcome. */
static int end_commit(struct task *task, struct commit *c, hlc_time *commit_ts, struct err *err)
{
    task_mask(task);
    release_locks(task, c->txn, c->outcome == TXN_COMMITTED ? c : NULL, false);
    task_unmask(task);
    if (c->outcome != TXN_NONE && !c->txn->commit.guard)
        give_slot(c->txn->core, c->session);
    if (c->outcome != TXN_COMMITTED)
        return fail_commit(c, err);
    hlc_merge_trusted(c->txn->kv->hlc, c->ts);
    *commit_ts = c->ts;
    return 0;
}

/* ---- COMMIT with the postponed writes (W6) --------------------------------------------------- */

/* Sends the writes and COMMIT in one request, which can be canceled while it waits for a lock. The
 * request is numbered, so that the leader never serves two copies of it at once (L6). */
static int send_writes_and_commit(struct task *task, struct commit *c, struct txn_result *result)
{
    struct kv_txn *txn = c->txn;
    struct kv_part *part = c->parts[0];
    struct buf body = {0}, commit_body = {0};
    struct txn_call call;
    kv_txn_call_init(txn, part, TXN_OP_BATCH, part->group, &call);
    /* An expired COMMIT is sent again alone (R20). */
    uint16_t flags = txn_call_fence(txn, &call) ? TXN_CALL_EXPIRES : 0;
    encode_body(c, part, &commit_body);
    buf_put(&body, txn->writes.postponed->operations, txn->writes.postponed->operations_len);
    txn_operation_put(&body, &(struct txn_operation){.op = TXN_OP_COMMIT,
                                                     .flags = flags,
                                                     .body = commit_body.data,
                                                     .body_len = commit_body.len});
    call.session = c->session;
    call.request = ++part->request;
    call.body = body.data;
    call.body_len = body.len;
    call.flags = TXN_CALL_ONLY_WAIT;
    part->asking = true;
    int code = txn_send(task, txn->kv, &call, false, result, &c->reason);
    part->asking = false;
    part->wait.n = 0;
    if (result->incarnation) {
        part->incarnation = result->incarnation;
        part->lock_epoch = result->lock_epoch;
    }
    if (code == ERR_DEADLOCK_DETECTED)
        txn_fail_deadlock(txn, &c->reason);
    buf_done(&body);
    buf_done(&commit_body);
    return code ? kv_postponed_fail(result->retry, &c->reason) : 0;
}

/* Determines the outcome after send_writes_and_commit has returned `code`. An error does not prove
 * an abort, because another copy of the request may have committed or may still arrive (O1). */
static void settle_postponed(struct task *task, struct commit *c, int code,
                             const struct txn_result *result)
{
    struct buf_reader responses = buf_reader_of(result->body.data, result->body.len);
    struct txn_answer answer;
    size_t len = 0;
    if (!code && result->status == TXN_OK)
        code = kv_postponed_check(c->txn->writes.postponed, &responses, &c->reason);
    if (code || result->status != TXN_OK) {
        kv_postponed_note_failure(c->txn);
        if (c->txn->kv->faults & TXN_FAULT_LOST_RESPONSE_ABORTS)
            decide(c, TXN_ABORTED, 0);
        else
            ask_outcome(task, c);
        if (c->outcome == TXN_COMMITTED) /* A copy that came too late may have taken new locks. */
            release_locks(task, c->txn, NULL, false);
        return;
    }
    const uint8_t *bytes = buf_take_sized(&responses, &len);
    if (!responses.bad && txn_answer_decode(bytes, len, &answer) && answer.verdict == TXN_COMMITTED)
        decide(c, TXN_COMMITTED, answer.ts);
    else
        commit_one(task, c);
}

/* The request may have waited for a lock for any time. That time does not count toward its age,
 * except while this node was paused and could have missed the response (O11). */
static void discount_wait(struct commit *c, uint64_t earlier_paused_us)
{
    const struct store *store = c->txn->kv->store;
    uint64_t elapsed_us = env_boot_ns(c->txn->kv->env) / 1000 - c->sent_at.boot_us;
    uint64_t paused_us = store_paused_us(store) - earlier_paused_us;
    uint64_t waited_us = elapsed_us > paused_us ? elapsed_us - paused_us : 0;
    c->sent_at.boot_us += waited_us;
    c->sent_at.clock_us += waited_us;
}

void kv_send_postponed_commit(struct task *task, struct kv_txn *txn)
{
    struct err ignored; /* kv_commit tries again, and reports the failure. */
    if (!txn->writes.postponed || txn->writes.postponed->commit || txn->n_parts != 1 ||
        txn->parts[0].request || kv_journal_watch_check(txn, NULL) ||
        (txn->writes.change_set && kv_change_set_enlist(task, txn, &ignored)) ||
        !kv_fence_is_open(txn))
        return;
    struct commit *c = txn->writes.postponed->commit = arena_new(&txn->arena, struct commit);
    struct txn_result result = {0};
    *c = (struct commit){.txn = txn,
                         .session = kv_take_slot(txn->core),
                         .anchor = txn->anchor_group,
                         .n = 1,
                         .parts = &txn->parts,
                         .groups = &txn->anchor_group};
    assert(txn->anchor_group == txn->writes.postponed->group && !txn->commit.has_begun &&
           !txn->ssi.serial);
    assert(!txn->commit.guard); /* This commit would not be confirmed (X3). */
    txn->commit.has_begun = true;
    kv_clock_expect_commit(txn->core);
    c->sent_at = kv_send_time_now(txn->kv);
    uint64_t paused_us = store_paused_us(txn->kv->store);
    int code = send_writes_and_commit(task, c, &result);
    if (!code && result.status == TXN_MOVED) {
        /* No copy of the request takes effect (txn_key_check.h), so kv_commit starts afresh. */
        give_slot(txn->core, c->session);
        txn->writes.postponed->commit = NULL;
        txn->commit.has_begun = false;
        buf_done(&result.body);
        return;
    }
    uint64_t now = env_mono_ns(txn->kv->env), deadline = txn->options.deadline_ns;
    /* If the request was abandoned, these are the reasons to report for an abort. */
    if (!code && result.status != TXN_OK && !task_check(task, &c->reason) && deadline &&
        now >= deadline)
        err_set(&c->reason, ERR_QUERY_CANCELED, "canceling statement due to statement timeout");
    if (code || result.status == TXN_OK || c->reason.code) /* The response was not lost. */
        discount_wait(c, paused_us);
    c->deadline_ns = now + TXN_COMMIT_NS;
    task_mask(task);
    settle_postponed(task, c, code, &result);
    task_unmask(task);
    buf_done(&result.body);
}

/* ---- the end of a transaction --------------------------------------------------------------- */

static int commit(struct task *task, struct kv_txn *txn, hlc_time *commit_ts, struct err *err)
{
    struct kv_core *core = txn->core;
    kv_send_postponed_commit(task, txn);
    if (txn->writes.postponed && txn->writes.postponed->commit)
        return end_commit(task, txn->writes.postponed->commit, commit_ts, err);
    if (kv_journal_watch_check(txn, err) || kv_postponed_send(task, txn, err) ||
        kv_change_set_seal(task, txn, (size_t)OPTIMIZATION(journal_tail_bytes), err)) {
        release_locks(task, txn, NULL, false);
        return err->code;
    }
    if (!has_to_decide(txn)) /* locks alone leave nothing to decide */
        return release_locks(task, txn, NULL, true) ? 0 : fail_locks_lost(err);

    struct commit c = {.txn = txn};
    list_parts(&c);
    if (!c.n || txn->commit.doomed) {
        release_locks(task, txn, NULL, false);
        return fail_locks_lost(err);
    }
    if (c.n > 1 && OPTIMIZATION_CHOOSES(early_prepares, store_has_regions(txn->kv->store)) &&
        order_parts(task, &c, err)) {
        release_locks(task, txn, NULL, false);
        return err->code;
    }
    assert(!txn->commit.has_begun &&
           is_listed(&c, c.anchor)); /* C3: the record is one of its parts */
    struct kv_commit_ticket ticket = {.txn = txn->id, .anchor_group = c.anchor};
    if ((txn->commit.guard && txn->commit.guard->confirm(task, txn->commit.guard, &ticket, err)) ||
        kv_fence_admit(task, txn, err)) {
        release_locks(task, txn, NULL, false);
        return err->code;
    }
    txn->commit.has_begun = true;
    kv_clock_expect_commit(core);
    c.session = txn->commit.guard ? ticket.slot : kv_take_slot(core);
    c.deadline_ns = env_mono_ns(txn->kv->env) + TXN_COMMIT_NS;
    c.sent_at = kv_send_time_now(txn->kv);
    task_mask(task); /* once sent, its fate is waited for */
    if (c.n == 1 && OPTIMIZATION(one_entry_commit))
        commit_one(task, &c);
    else
        commit_many(task, &c);
    task_unmask(task);
    return end_commit(task, &c, commit_ts, err);
}

int kv_commit(struct task *task, struct kv_txn *txn, hlc_time *commit_ts, struct err *err)
{
    hlc_time ts = 0;
    /* Sealing can add a group, which must happen before the certification. */
    int code = txn->ssi.serial ? kv_change_set_seal(task, txn, SIZE_MAX, err) : 0;
    for (struct kv_private *table = txn->created.tables; table && !code; table = table->next)
        code = kv_load_advance_new(task, txn, table, true, err);
    if (!code && txn->ssi.serial)
        code = kv_serial_certify(task, txn, err);
    if (code) {
        kv_abort(task, txn);
    } else {
        code = commit(task, txn, &ts, err);
        placement_pin_release(txn->kv->store, txn->commit.pin);
        if (txn->ssi.serial &&
            code != ERR_STATEMENT_COMPLETION_UNKNOWN) /* else upkeep ends it (V6) */
            kv_serial_end(task, txn, !code, ts);
        if (!code && ts)
            kv_clock_cover_commit(task, txn->core, ts);
        if (txn->writes.temps)
            kv_temp_end(txn, !code);
        if (!code && ts && !txn->commit.passes_fence)
            code = kv_fence_confirm(task, txn->kv, err);
        kv_txn_free(txn);
    }
    if (commit_ts)
        *commit_ts = ts;
    return code;
}

void kv_abort(struct task *task, struct kv_txn *txn)
{
    struct err err;
    assert(!txn->commit.has_begun); /* what was sent is for the logs to decide (O1) */
    task_mask(task);
    if (txn->ssi.serial)
        kv_serial_end(task, txn, false, 0);
    for (uint32_t i = 0; txn->locks.kept && i < txn->n_parts; i++)
        txn_drop_kept(txn->core, &txn->id, txn->parts[i].group);
    for (struct kv_private *p = txn->created.tables; p; p = p->next)
        if (p->filling)
            (void)!kv_bulk_drop(task, txn, p,
                                &err); /* what could not be told is found by the groups' upkeep */
    release_locks(task, txn, NULL, false);
    task_unmask(task);
    kv_txn_free(txn);
}
