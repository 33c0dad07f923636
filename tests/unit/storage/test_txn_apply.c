/* test_txn_apply.c: each rule of the commit protocol that must hold at apply, whatever order the
 * log has. The group is a state map and a list of the rows written. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/tablet/group_range.h"
#include "storage/tablet/state_map.h"
#include "storage/txn/entry/txn_apply.h"
#include "storage/txn/entry/txn_ingest.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/lock_table.h"

struct group {
    struct state_map state;
    int puts, deletes;
    hlc_time last_ts, threshold;
    struct group_tablet_name adopted;
    bool stops; /* before it has adopted anything */
};
struct group_apply {
    struct group *group;
};

struct group *group_apply_group(struct group_apply *apply)
{
    return apply->group;
}
uint32_t group_id(const struct group *group)
{
    return 2;
}
uint64_t group_applied(const struct group *group)
{
    return 1;
}
void group_state_put(struct group_apply *a, const void *k, size_t kl, const void *v, size_t vl)
{
    state_map_put(&a->group->state, k, kl, v, vl);
}
bool group_state_del(struct group_apply *a, const void *k, size_t kl)
{
    return state_map_del(&a->group->state, k, kl);
}
bool group_state_get(const struct group *g, const void *k, size_t kl, const uint8_t **v, size_t *vl)
{
    return state_map_get(&g->state, k, kl, v, vl);
}
void group_state_seek(const struct group *g, struct group_state_iter *it, const void *prefix,
                      size_t n, const void *from, size_t from_len)
{
    *it = (struct group_state_iter){state_map_seek(&g->state, prefix, n), prefix, n};
}
bool group_state_next(struct group_state_iter *it, struct group_state_item *item)
{
    if (!it->at)
        return false;
    item->key = state_node_key(it->at, &item->key_len);
    item->value = state_node_value(it->at, &item->value_len);
    it->at = state_node_next(it->at);
    return item->key_len >= it->prefix_len && !memcmp(item->key, it->prefix, it->prefix_len);
}
void group_tablet_create(struct group_apply *a, const struct kv_schema *s, uint16_t shard)
{
}
void group_tablet_alter(struct group_apply *a, const struct kv_schema *s, uint16_t shard)
{
}
struct lsm *group_tablet(const struct group *g, uint64_t storage, uint16_t shard)
{
    return NULL;
}
const struct kv_schema *group_tablet_schema(const struct group *g, uint64_t storage, uint16_t shard)
{
    return NULL;
}
void group_apply_refuse(struct group_apply *a, const char *what)
{
    fail_msg("the entry was refused: %s", what);
}
void group_tablet_each(struct group *g, uint64_t storage,
                       void (*visit)(void *arg, uint64_t storage, uint16_t shard, struct lsm *lsm),
                       void *arg)
{
}
void group_tablet_drop(struct group_apply *a, uint64_t storage, uint16_t shard)
{
}
bool group_tablet_put(struct group_apply *a, uint64_t storage, uint16_t shard, const void *key,
                      size_t kl, hlc_time ts, const void *row, size_t len)
{
    a->group->puts++;
    a->group->last_ts = ts;
    return true;
}
bool group_tablet_delete(struct group_apply *a, uint64_t storage, uint16_t shard, const void *key,
                         size_t kl, hlc_time ts, const void *moved, size_t len)
{
    a->group->deletes++;
    a->group->last_ts = ts;
    return true;
}
bool group_tablet_adopt(struct group_apply *a, struct group_tablet_name to,
                        struct group_tablet_name from, hlc_time ts)
{
    if (a->group->stops)
        return false;
    a->group->adopted = to;
    a->group->last_ts = ts;
    return true;
}
bool group_range_adopt(struct group_apply *a, const struct group_range_move *move)
{
    fail();
    return false;
}
void group_range_note_change(struct group_apply *a, uint64_t storage, uint16_t shard)
{
    fail();
}
hlc_time group_gc_threshold(const struct group *group)
{
    return group->threshold;
}
void group_gc_threshold_set(struct group_apply *a, hlc_time threshold)
{
    a->group->threshold = threshold;
}

/* ---- entries -------------------------------------------------------------------------------- */

static const struct kv_txn_id t1 = {1, 1, 11}, t2 = {1, 1, 12};
static const uint32_t both[] = {2, 3};

static uint64_t slot(uint64_t order)
{
    return UINT64_C(5) << TXN_ORDER_BITS | order;
}

static uint8_t run(struct group *g, struct txn_command head, const uint32_t *groups,
                   struct txn_answer *out)
{
    struct buf entry = {0};
    struct txn_command parsed;
    static struct txn_answer answer;
    struct group_apply apply = {g};
    bool rows = head.kind == TXN_COMMIT || head.kind == TXN_PREPARE;
    head.n_items = rows;
    txn_command_begin(&entry, &head, groups);
    if (rows)
        txn_item_put(&entry, &(struct txn_item){.storage = 9,
                                                .mode = KV_LOCK_UPDATE,
                                                .op = LOCK_OP_PUT,
                                                .key = (const uint8_t *)"k",
                                                .key_len = 1,
                                                .data = (const uint8_t *)"v",
                                                .data_len = 1});
    assert_true(txn_command_decode(entry.data, entry.len, &parsed));
    txn_apply(&apply, 0, &parsed, entry.data, entry.len, &answer, NULL, NULL);
    struct buf bytes = {0};
    txn_answer_put(&bytes, &answer);
    assert_true(txn_answer_decode(bytes.data, bytes.len, &answer));
    buf_done(&bytes);
    buf_done(&entry);
    if (out)
        *out = answer;
    return answer.verdict;
}

static uint8_t commit(struct group *g, const struct kv_txn_id *t, uint64_t order, hlc_time ts)
{
    return run(
        g, (struct txn_command){.kind = TXN_COMMIT, .txn = *t, .session = slot(order), .ts = ts},
        NULL, NULL);
}

static uint8_t prepare(struct group *g, const struct kv_txn_id *t, uint64_t order, uint32_t epoch,
                       hlc_time ts, bool anchor, struct txn_answer *out)
{
    return run(g,
               (struct txn_command){.kind = TXN_PREPARE,
                                    .flags = anchor ? TXN_AT_ANCHOR : 0,
                                    .txn = *t,
                                    .session = slot(order),
                                    .epoch = epoch,
                                    .anchor_group = 2,
                                    .ts = ts,
                                    .n_groups = anchor ? 2 : 0},
               both, out);
}

static uint8_t simple(struct group *g, uint8_t kind, const struct kv_txn_id *t, uint64_t order,
                      uint32_t epoch, struct txn_answer *out)
{
    return run(g,
               (struct txn_command){
                   .kind = kind, .txn = *t, .session = slot(order), .epoch = epoch, .stamp = 100},
               NULL, out);
}

static uint8_t decide(struct group *g, const struct kv_txn_id *t, uint64_t order, uint32_t epoch,
                      bool to_committed, hlc_time ts)
{
    return run(g,
               (struct txn_command){.kind = TXN_CAS,
                                    .flags = to_committed ? TXN_TO_COMMITTED : 0,
                                    .txn = *t,
                                    .session = slot(order),
                                    .epoch = epoch,
                                    .ts = ts},
               NULL, NULL);
}

static void finish(struct group *g, uint8_t what, const struct kv_txn_id *t, uint8_t outcome,
                   bool anchor, uint32_t epoch, hlc_time ts)
{
    struct buf entry = {0};
    struct txn_command parsed;
    static struct txn_answer answer;
    struct group_apply apply = {g};
    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_FINISH, .n_items = 1, .stamp = 100},
                      NULL);
    txn_finish_put(&entry, &(struct txn_finish){.what = what,
                                                .outcome = outcome,
                                                .at_anchor = anchor,
                                                .txn = *t,
                                                .session = slot(1),
                                                .epoch = epoch,
                                                .anchor_group = 2,
                                                .ts = ts});
    assert_true(txn_command_decode(entry.data, entry.len, &parsed));
    txn_apply(&apply, 0, &parsed, entry.data, entry.len, &answer, NULL, NULL);
    buf_done(&entry);
}

static uint8_t close_gate(struct group *g, const struct kv_txn_id *t, raft_index index)
{
    static const uint8_t seq[4];
    struct buf entry = {0};
    struct txn_command parsed;
    static struct txn_answer answer;
    struct group_apply apply = {g};
    txn_command_begin(
        &entry,
        &(struct txn_command){.kind = TXN_KEEP, .flags = TXN_GATES, .txn = *t, .n_items = 1}, NULL);
    txn_item_put(&entry, &(struct txn_item){.storage = 9,
                                            .shard = LOCK_SHARD_CHANGES,
                                            .mode = KV_ACCESS_EXCLUSIVE,
                                            .data = seq,
                                            .data_len = sizeof seq});
    assert_true(txn_command_decode(entry.data, entry.len, &parsed));
    parsed.index = index;
    txn_apply(&apply, 0, &parsed, entry.data, entry.len, &answer, NULL, NULL);
    buf_done(&entry);
    return answer.verdict;
}

static struct group *make_group(void)
{
    struct group *g = calloc(1, sizeof *g);
    state_map_init(&g->state);
    return g;
}

static void free_group(struct group *g)
{
    state_map_done(&g->state);
    free(g);
}

/* ---- one group ------------------------------------------------------------------------------ */

static void test_commit_once(void **state)
{
    struct group *g = make_group();
    assert_int_equal(commit(g, &t1, 1, 50), TXN_COMMITTED);
    assert_int_equal(g->puts, 1);
    struct txn_answer answer;
    struct txn_command again = {.kind = TXN_COMMIT, .txn = t1, .session = slot(1), .ts = 70};
    assert_int_equal(run(g, again, NULL, &answer),
                     TXN_COMMITTED); /* answered with its own outcome */
    assert_int_equal(answer.ts, 50);
    assert_int_equal(g->puts, 1);
    assert_int_equal(simple(g, TXN_ASK, &t1, 1, 0, &answer), TXN_COMMITTED);
    assert_int_equal(answer.ts, 50);
    free_group(g);
}

static void test_asked_first_means_aborted(void **state)
{
    struct group *g = make_group();
    assert_int_equal(simple(g, TXN_ASK, &t1, 1, 0, NULL), TXN_ABORTED);
    assert_int_equal(commit(g, &t1, 1, 50), TXN_ABORTED);
    assert_int_equal(prepare(g, &t1, 1, 1, 50, true, NULL), TXN_ABORTED);
    assert_int_equal(g->puts, 0);
    free_group(g);
}

static void test_slot_moves_on(void **state)
{
    struct group *g = make_group();
    assert_int_equal(commit(g, &t2, 2, 60), TXN_COMMITTED);
    assert_int_equal(commit(g, &t1, 1, 70),
                     TXN_GONE); /* an earlier order of the slot comes too late */
    assert_int_equal(simple(g, TXN_ASK, &t1, 1, 0, NULL), TXN_GONE);
    assert_int_equal(g->puts, 1);
    assert_int_equal(commit(g, &t1, 3, 80), TXN_COMMITTED);
    free_group(g);
}

/* ---- several groups ------------------------------------------------------------------------- */

static void test_prepare_once_an_epoch(void **state)
{
    struct group *g = make_group();
    struct txn_answer answer;
    assert_int_equal(prepare(g, &t1, 1, 2, 50, true, &answer), TXN_PREPARED);
    assert_int_equal(prepare(g, &t1, 1, 2, 90, true, &answer), TXN_PREPARED);
    assert_int_equal(answer.ts, 50); /* from the first */
    assert_int_equal(prepare(g, &t1, 1, 1, 95, true, &answer), TXN_NEWER);
    assert_int_equal(prepare(g, &t1, 1, 3, 99, true, &answer), TXN_PREPARED);
    assert_int_equal(answer.ts, 99);
    struct txn_record record;
    assert_true(txn_state_record(g, &t1, &record));
    assert_int_equal(record.epoch, 3);
    assert_int_equal(g->puts, 0);
    free_group(g);
}

static hlc_time prepared_from(struct group *g, const struct kv_txn_id *t)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    assert_true(group_state_get(g, key, txn_key_make(key, 'P', t), &value, &len));
    return txn_prepared_from(value, len);
}

static void test_staged_again(void **state)
{
    struct group *g = make_group();
    struct txn_answer answer;
    prepare(g, &t1, 1, 1, 50, false, NULL);
    assert_int_equal(prepared_from(g, &t1), 50);
    assert_int_equal(prepare(g, &t1, 1, 2, 80, false, &answer), TXN_PREPARED);
    assert_int_equal(answer.ts, 80);
    assert_int_equal(prepared_from(g, &t1), 50); /* readers stay held from there on */
    finish(g, TXN_RESOLVE, &t1, TXN_COMMITTED, false, 1,
           60); /* recovery committed the first epoch */
    assert_int_equal(g->puts, 1);
    assert_int_equal(g->last_ts, 60);
    free_group(g);
}

static void test_record_changes_once(void **state)
{
    struct group *g = make_group();
    prepare(g, &t1, 1, 2, 50, true, NULL);
    assert_int_equal(decide(g, &t1, 1, 1, true, 60),
                     TXN_STAGING); /* another epoch decides nothing */
    assert_int_equal(decide(g, &t1, 1, 2, true, 60), TXN_COMMITTED);
    assert_int_equal(decide(g, &t1, 1, 2, false, 0),
                     TXN_COMMITTED); /* who loses takes what stands */
    assert_int_equal(prepare(g, &t1, 1, 9, 99, true, NULL), TXN_COMMITTED);
    free_group(g);
}

/* Whoever is told that he is aborted has no table lock in the log any more. */
static void test_abort_opens_gates(void **state)
{
    static const uint8_t kinds[] = {TXN_FORBID, TXN_ASK};
    for (int i = 0; i < 2; i++) {
        struct group *g = make_group();
        assert_int_equal(close_gate(g, &t1, 5), TXN_DONE);
        assert_int_equal(close_gate(g, &t2, 6), TXN_STALE);
        assert_int_equal(simple(g, kinds[i], &t1, 1, 1, NULL), i ? TXN_ABORTED : TXN_FORBIDDEN);
        assert_int_equal(txn_state_gates(g, &t1, NULL), 0);
        assert_int_equal(close_gate(g, &t2, 7), TXN_DONE);
        free_group(g);
    }
}

static void test_forbid_against_prepare(void **state)
{
    struct group *g = make_group();
    struct txn_answer answer;
    assert_int_equal(simple(g, TXN_FORBID, &t1, 1, 1, NULL), TXN_FORBIDDEN);
    assert_int_equal(prepare(g, &t1, 1, 1, 50, false, NULL), TXN_FORBIDDEN);
    assert_int_equal(prepare(g, &t1, 1, 7, 50, false, NULL), TXN_FORBIDDEN);
    assert_int_equal(prepare(g, &t2, 2, 1, 50, false, NULL), TXN_PREPARED);
    assert_int_equal(simple(g, TXN_FORBID, &t2, 2, 1, &answer), TXN_PREPARED);
    assert_int_equal(answer.ts, 50);
    assert_int_equal(prepare(g, &t2, 2, 2, 60, false, NULL), TXN_PREPARED);
    assert_int_equal(simple(g, TXN_FORBID, &t2, 2, 1, &answer),
                     TXN_NEWER); /* the record has to be read again */
    assert_int_equal(simple(g, TXN_FORBID, &t2, 2, 3, &answer),
                     TXN_FORBIDDEN); /* an older prepare counts for nothing */
    free_group(g);
}

static void test_resolve_leaves_marker(void **state)
{
    struct group *g = make_group();
    struct txn_answer answer;
    prepare(g, &t1, 1, 1, 50, false, NULL);
    finish(g, TXN_RESOLVE, &t1, TXN_COMMITTED, false, 1, 70);
    assert_int_equal(g->puts, 1);
    assert_int_equal(g->last_ts, 70);
    assert_int_equal(simple(g, TXN_FORBID, &t1, 1, 1, &answer), TXN_COMMITTED);
    assert_int_equal(answer.ts, 70);
    assert_int_equal(prepare(g, &t1, 1, 1, 90, false, &answer), TXN_COMMITTED);
    finish(g, TXN_RESOLVE, &t1, TXN_COMMITTED, false, 1, 70); /* twice is once */
    assert_int_equal(g->puts, 1);
    finish(g, TXN_DROP_MARKER, &t1, TXN_COMMITTED, false, 1, 70);
    assert_int_equal(g->state.count, 0);
    free_group(g);
}

static void test_resolve_at_anchor_decides(void **state)
{
    struct group *g = make_group();
    prepare(g, &t1, 1, 1, 50, true, NULL);
    finish(g, TXN_RESOLVE, &t1, TXN_COMMITTED, true, 1, 70);
    struct txn_record record;
    assert_true(txn_state_record(g, &t1, &record));
    assert_int_equal(record.status, TXN_COMMITTED);
    assert_int_equal(g->puts, 1);
    finish(g, TXN_DROP_RECORD, &t1, TXN_COMMITTED, true, 1, 70);
    assert_false(txn_state_record(g, &t1, &record));
    assert_int_equal(simple(g, TXN_ASK, &t1, 1, 0, NULL), TXN_COMMITTED); /* the slot still knows */
    free_group(g);
}

static void test_resolve_yields_to_record(void **state)
{
    struct group *g = make_group();
    prepare(g, &t1, 1, 1, 50, true, NULL);
    assert_int_equal(decide(g, &t1, 1, 1, false, 0), TXN_ABORTED);
    finish(g, TXN_RESOLVE, &t1, TXN_COMMITTED, true, 1, 70); /* whoever sent it lost */
    assert_int_equal(g->puts, 0);
    finish(g, TXN_RESOLVE, &t1, TXN_ABORTED, true, 1, 0);
    struct txn_command prepared;
    assert_false(txn_state_prepared(g, &t1, &prepared));
    assert_int_equal(prepare(g, &t1, 1, 2, 90, true, NULL), TXN_ABORTED);
    free_group(g);
}

static void test_abort_overtakes_prepare(void **state)
{
    struct group *g = make_group();
    finish(g, TXN_RESOLVE, &t1, TXN_ABORTED, false, 1, 0); /* its prepare is still on the way */
    assert_int_equal(prepare(g, &t1, 1, 1, 50, false, NULL), TXN_FORBIDDEN);
    free_group(g);
}

static void test_ages(void **state)
{
    struct group *g = make_group();
    struct txn_command gc = {.kind = TXN_GC, .ts = 40, .stamp = 99};
    simple(g, TXN_ASK, &t1, 1, 0, NULL); /* stamped 100 */
    simple(g, TXN_FORBID, &t2, 2, 1, NULL);
    assert_int_equal(run(g, gc, NULL, NULL), TXN_DONE);
    assert_int_equal(g->threshold, 40);
    assert_int_equal(g->state.count, 2);
    gc.stamp = 101;
    run(g, gc, NULL, NULL);
    assert_int_equal(g->state.count, 0);
    /* What is undecided or committed does not age. */
    prepare(g, &t1, 1, 1, 50, true, NULL);
    gc.stamp = UINT64_MAX;
    run(g, gc, NULL, NULL);
    struct txn_record record;
    assert_true(txn_state_record(g, &t1, &record));
    free_group(g);
}

static void test_ids_never_repeat(void **state)
{
    struct group *g = make_group();
    struct txn_answer answer;
    struct txn_command alloc = {.kind = TXN_ALLOC};
    uint64_t last = 0;
    for (int i = 0; i < 3; i++) {
        struct group_apply apply = {g};
        struct buf entry = {0};
        struct txn_command parsed;
        alloc.n_items = 10;
        txn_command_begin(&entry, &alloc, NULL);
        assert_true(txn_command_decode(entry.data, entry.len, &parsed));
        txn_apply(&apply, 0, &parsed, entry.data, entry.len, &answer, NULL, NULL);
        assert_true(answer.first >= 16384 && answer.first >= last + (i ? 10 : 0));
        last = answer.first;
        buf_done(&entry);
    }
    free_group(g);
}

/* An entry of a big transaction: a batch of one row, a commit that names `batches`, a row home. */
static uint8_t run_big(struct group *g, uint8_t kind, uint32_t epoch, uint16_t flags,
                       uint32_t batches)
{
    struct buf entry = {0}, row = {0};
    struct txn_command parsed, head = {.kind = kind,
                                       .flags = flags,
                                       .txn = t1,
                                       .epoch = epoch,
                                       .ts = 50,
                                       .n_items = kind != TXN_SPILL_DROP};
    struct group_apply apply = {g};
    struct txn_answer answer;
    txn_spill_row(&row, 3, 2, KV_LOCK_UPDATE, LOCK_OP_PUT, "v", 1);
    txn_command_begin(&entry, &head, NULL);
    if (kind == TXN_COMMIT || kind == TXN_PREPARE)
        txn_spill_item_put(&entry, 77, batches, NULL, 0);
    else
        txn_item_put(&entry, &(struct txn_item){.storage = 77,
                                                .op = LOCK_OP_PUT,
                                                .key = (const uint8_t *)"k",
                                                .key_len = 1,
                                                .data = row.data,
                                                .data_len = (uint32_t)row.len});
    assert_true(txn_command_decode(entry.data, entry.len, &parsed));
    txn_apply(&apply, 0, &parsed, entry.data, entry.len, &answer, NULL, NULL);
    buf_done(&entry);
    buf_done(&row);
    return answer.verdict;
}

static void test_spilled_rows_are_named(void **state)
{
    struct group *g = make_group();
    struct txn_held held;
    assert_int_equal(run_big(g, TXN_SPILL, 2, 0, 0), TXN_NONE); /* the first is missing */
    assert_int_equal(run_big(g, TXN_SPILL, 1, 0, 0), TXN_DONE);
    assert_int_equal(run_big(g, TXN_SPILL, 2, 0, 0), TXN_DONE);
    assert_int_equal(g->puts, 2);
    assert_true(g->last_ts == txn_spill_ts(3, 2));
    assert_int_equal(run_big(g, TXN_PREPARE, 1, 0, 3), TXN_NONE);
    assert_int_equal(run_big(g, TXN_COMMIT, 1, 0, 1), TXN_NONE);
    assert_int_equal(run_big(g, TXN_SETTLE, 0, 0, 0), TXN_NONE); /* not committed yet */
    assert_int_equal(run_big(g, TXN_COMMIT, 1, 0, 2), TXN_COMMITTED);
    assert_int_equal(run_big(g, TXN_SPILL_DROP, 0, 0, 0), TXN_DONE); /* does nothing */
    assert_int_equal(run_big(g, TXN_COMMIT, 1, 0, 2), TXN_COMMITTED); /* a repeat */
    assert_int_equal(run_big(g, TXN_SETTLE, 0, 0, 0), TXN_DONE);
    assert_true(g->last_ts == 50 && g->puts == 3);
    assert_int_equal(run_big(g, TXN_SETTLE, 0, TXN_LAST, 0), TXN_DONE);
    assert_false(txn_state_held(g, &t1, &held));
    assert_int_equal(run_big(g, TXN_SETTLE, 0, 0, 0), TXN_NONE);
    free_group(g);
}

static void test_spilled_rows_go(void **state)
{
    struct group *g = make_group();
    struct txn_held held;
    assert_int_equal(run_big(g, TXN_SPILL, 1, 0, 0), TXN_DONE);
    assert_int_equal(run_big(g, TXN_PREPARE, 1, 0, 1), TXN_PREPARED);
    run_big(g, TXN_SPILL_DROP, 0, 0, 0); /* prepared: they stay */
    assert_true(txn_state_held(g, &t1, &held));
    finish(g, TXN_RESOLVE, &t1, TXN_ABORTED, false, 1, 0);
    assert_false(txn_state_held(g, &t1, &held));
    assert_int_equal(run_big(g, TXN_SPILL, 1, 0, 0), TXN_ABORTED); /* late */
    free_group(g);
}

/* A batch with a row of statement seq for the annex of tablet 9/4, or the entry that adopts it. */
static uint8_t run_annexed(struct group *g, uint8_t kind, uint32_t batch, uint32_t seq)
{
    struct buf entry = {0};
    struct txn_spill_schema any;
    struct txn_command parsed;
    struct txn_command head = {.kind = kind, .flags = TXN_ANNEXES, .txn = t1, .epoch = batch};
    struct txn_ingest_version version = {seq, 1, KV_LOCK_UPDATE};
    struct txn_ingest_head annex = {.n = 1, .ts = txn_ingest_ts(version), .storage = 9, .shard = 4};
    struct group_apply apply = {g};
    struct txn_answer answer;
    head.flags |= kind == TXN_SETTLE ? TXN_LAST : 0;
    head.n_items = kind == TXN_SETTLE ? 1 : 2;
    txn_command_begin(&entry, &head, NULL);
    txn_ingest_head_put(&entry, 77, &annex, batch == 1 ? txn_spill_schema(&any, 9) : NULL);
    txn_item_put(&entry, &(struct txn_item){
                             .op = LOCK_OP_DELETE, .key = (const uint8_t *)"k", .key_len = 1});
    assert_true(txn_command_decode(entry.data, entry.len, &parsed));
    assert_int_equal(txn_command_adopts(entry.data, entry.len), kind == TXN_SETTLE);
    txn_apply(&apply, 0, &parsed, entry.data, entry.len, &answer, NULL, NULL);
    buf_done(&entry);
    return answer.verdict;
}

static void test_annexes_are_adopted(void **state)
{
    struct group *g = make_group();
    struct txn_held held;
    assert_int_equal(run_annexed(g, TXN_SPILL, 1, 6), TXN_DONE);
    assert_int_equal(run_annexed(g, TXN_SPILL, 2, 3), TXN_DONE);
    struct txn_ingest_version version = txn_ingest_version_of(g->last_ts);
    assert_true(g->deletes == 2 && version.seq == 3 && version.since == 1);
    assert_int_equal(run_annexed(g, TXN_SETTLE, 0, 1), TXN_NONE); /* not committed yet */
    assert_int_equal(run_big(g, TXN_COMMIT, 1, 0, 2), TXN_COMMITTED);
    g->stops = true; /* nothing may be forgotten that was not adopted */
    assert_int_equal(run_annexed(g, TXN_SETTLE, 0, 1), TXN_NONE);
    assert_true(txn_state_held(g, &t1, &held) && txn_ingest_find(&held, 9, 4) == 1);
    assert_true(txn_ingest_get(&held, 1).first_seq == 3 && txn_ingest_get(&held, 1).last_seq == 6);
    g->stops = false;
    assert_int_equal(run_annexed(g, TXN_SETTLE, 0, 1), TXN_DONE);
    assert_true(g->adopted.storage == 9 && g->adopted.shard == 4 && g->last_ts == 50);
    assert_false(txn_state_held(g, &t1, &held));
    free_group(g);
}

static uint8_t run_item(struct group *g, uint8_t kind, uint8_t op)
{
    struct buf entry = {0};
    struct txn_command parsed;
    struct txn_answer answer;
    struct txn_command head = {
        .kind = kind, .txn = t1, .session = slot(1), .epoch = 3, .n_items = 1};
    head.ts = kind == TXN_COMMIT ? 100 : 0;
    head.session = kind == TXN_COMMIT ? head.session : 0;
    txn_command_begin(&entry, &head, NULL);
    struct txn_item row = {.storage = 9, .op = op, .key = (const uint8_t *)"k", .key_len = 1};
    struct txn_item change = {.storage = 9, .op = op, .data = (const uint8_t *)"s", .data_len = 1};
    change.mode = TXN_MADE_UNNOTED;
    txn_item_put(&entry, op == LOCK_OP_DELETE ? &row : &change);
    assert_true(txn_command_decode(entry.data, entry.len, &parsed));
    txn_apply(&(struct group_apply){g}, 0, &parsed, entry.data, entry.len, &answer, NULL, NULL);
    buf_done(&entry);
    return answer.verdict;
}

static void test_filling_taken_back_after_commit(void **state)
{
    struct group *g = make_group();
    assert_int_equal(run_item(g, TXN_BULK, LOCK_OP_CREATE), TXN_DONE);
    assert_int_equal(run_item(g, TXN_BULK, LOCK_OP_DELETE), TXN_DONE);
    assert_int_equal(run_item(g, TXN_COMMIT, LOCK_OP_CREATE), TXN_COMMITTED);
    assert_int_equal(run_item(g, TXN_BULK, LOCK_OP_DELETE), TXN_STALE);
    assert_int_equal(g->deletes, 1);
    assert_int_equal(run_item(g, TXN_BULK_DROP, LOCK_OP_DROP), TXN_STALE);
    free_group(g);
}

static void test_kept_locks(void **state)
{
    struct group *g = make_group();
    assert_int_equal(simple(g, TXN_KEEP, &t1, 1, 0, NULL), TXN_DONE);
    assert_int_equal(simple(g, TXN_KEEP, &t1, 1, 0, NULL), TXN_DONE); /* twice is once */
    assert_int_equal(g->state.count, 1);
    finish(g, TXN_DROP_KEPT, &t2, 0, false, 0, 0);
    assert_int_equal(g->state.count, 1);
    finish(g, TXN_DROP_KEPT, &t1, 0, false, 0, 0);
    assert_int_equal(g->state.count, 0);
    free_group(g);
}

static void test_hostile_bytes(void **state)
{
    struct buf entry = {0};
    struct txn_command parsed, head = {.kind = TXN_PREPARE, .txn = t1, .n_groups = 2, .n_items = 1};
    txn_command_begin(&entry, &head, both);
    for (size_t len = 0; len < entry.len; len++)
        assert_false(txn_command_decode(entry.data, len, &parsed));
    entry.data[1] = 99;
    assert_false(txn_command_decode(entry.data, entry.len, &parsed));
    buf_done(&entry);
}

/* Whatever the head of an annex says, the list that is stored of it can be read again. */
static void test_hostile_annexes(void **state)
{
    struct prng prng;
    struct txn_spill_schema any;
    struct txn_ingests annexes;
    struct txn_held held = {.storage = 77, .batches = 1}, back;
    prng_init(&prng, 1);
    txn_ingests_copy(&held, &annexes);
    for (int round = 0; round < 20000; round++) {
        struct buf bytes = {0}, value = {0};
        struct txn_ingest_head head = {.n = (uint16_t)prng_below(&prng, TXN_ANNEXES_MAX + 3)};
        struct txn_item item;
        struct arena arena;
        arena_init(&arena, NULL);
        txn_ingest_head_put(&bytes, 77, &head, txn_spill_schema(&any, 9));
        bytes.data[prng_below(&prng, bytes.len)] = (uint8_t)prng_next(&prng);
        struct buf_reader in = buf_reader_of(bytes.data, bytes.len);
        if (txn_item_take(&in, &item) && txn_ingest_head_decode(&item, &head) &&
            txn_ingests_note(&held, &annexes, &head)) {
            const struct kv_schema *schema = txn_ingest_schema(&head, 77, &arena);
            assert_true(head.n <= held.n_annexes && (!schema || schema->id == 77));
        }
        txn_held_put(&value, &held);
        assert_true(txn_held_decode(value.data, value.len, &back));
        assert_int_equal(back.n_annexes, held.n_annexes);
        assert_false(txn_held_decode(value.data, value.len - 1, &back));
        buf_done(&bytes);
        buf_done(&value);
        arena_done(&arena);
    }
    assert_int_equal(held.n_annexes, TXN_ANNEXES_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commit_once),
        cmocka_unit_test(test_asked_first_means_aborted),
        cmocka_unit_test(test_slot_moves_on),
        cmocka_unit_test(test_prepare_once_an_epoch),
        cmocka_unit_test(test_staged_again),
        cmocka_unit_test(test_record_changes_once),
        cmocka_unit_test(test_abort_opens_gates),
        cmocka_unit_test(test_forbid_against_prepare),
        cmocka_unit_test(test_resolve_leaves_marker),
        cmocka_unit_test(test_resolve_at_anchor_decides),
        cmocka_unit_test(test_resolve_yields_to_record),
        cmocka_unit_test(test_abort_overtakes_prepare),
        cmocka_unit_test(test_ages),
        cmocka_unit_test(test_ids_never_repeat),
        cmocka_unit_test(test_spilled_rows_are_named),
        cmocka_unit_test(test_spilled_rows_go),
        cmocka_unit_test(test_annexes_are_adopted),
        cmocka_unit_test(test_filling_taken_back_after_commit),
        cmocka_unit_test(test_kept_locks),
        cmocka_unit_test(test_hostile_bytes),
        cmocka_unit_test(test_hostile_annexes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
