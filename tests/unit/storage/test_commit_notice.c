/* Tests commit notices and early release on real stores (transactions.md, L7 and C9). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "storage/kv_replica.h"
#include "storage/tablet/store_int.h"
#include "storage/txn/gateway/kv_txn.h"
#include "storage/txn/group/early_release.h"
#include "storage/txn/route/txn_route.h"
#include "tests/unit/storage/kv_cluster.h"

enum { ROWS = 12, ROUNDS = 12 };

struct fixture {
    struct cluster cluster;
    struct kv_rows_table table;
    struct arena arena;
    struct kv *kv; /* The gateway. */
    uint32_t group;
};

/* What the gateways have sent to the observed group. */
static struct {
    uint32_t group;
    uint32_t open_count;  /* The commands without a response. */
    hlc_time resolved_ts; /* The newest commit with a resolve among the commands. */
} sent;

extern typeof(txn_send_command) send_really __asm__("__real_txn_send_command");
extern typeof(txn_send_command) send_observed __asm__("__wrap_txn_send_command");

int send_observed(struct task *task, struct kv *kv, uint32_t group, const struct buf *command,
                  uint64_t deadline_ns, struct txn_answer *answer, uint8_t *status, struct err *why)
{
    struct txn_command head;
    struct txn_finish item;
    rt_check(txn_command_decode(command->data, command->len, &head));
    while (group == sent.group && head.kind == TXN_FINISH && txn_finish_take(&head.items, &item))
        if (item.what == TXN_RESOLVE && item.ts > sent.resolved_ts)
            sent.resolved_ts = item.ts;
    sent.open_count++;
    int code = send_really(task, kv, group, command, deadline_ns, answer, status, why);
    sent.open_count--;
    return code;
}

static void set_newest_identity(struct store_identity *id, void *arg)
{
    set_identity(id, arg);
    id->level = RPC_LEVEL;
}

/* Sets all rows to `value`, and creates the table if that is 0. On a busy machine, a change of
 * leader can abort an attempt. */
static hlc_time commit_rows(struct task *task, struct fixture *f, int64_t value)
{
    for (;;) {
        struct kv_txn *txn = kv_txn_begin(f->kv, &(struct kv_txn_options){0});
        struct kv_read read;
        hlc_time ts = 0;
        uint8_t result;
        int code = kv_stmt_begin(task, txn, NULL, 0, NULL, &read, &err);
        if (!code && !value)
            code = kv_storage_create(task, txn, &f->table.schema, false, &f->arena, &err);
        for (int64_t key = 0; !code && key < ROWS; key++)
            code = kv_rows_write(task, txn, &f->table, KV_PUT, (int64_t[]){key, value, 0, 0},
                                 &result, &err);
        if (code)
            kv_abort(task, txn);
        else if (!kv_commit(task, txn, &ts, &err))
            return ts;
        rt_ok(err.code != ERR_SERIALIZATION_FAILURE, &err);
    }
}

static void init_fixture(struct task *task, struct fixture *f)
{
    f->cluster.n = NODES_MAX;
    for (int i = 0; i < NODES_MAX; i++) {
        struct node *node = &f->cluster.nodes[i];
        struct store_dir *dir;
        snprintf(node->path, sizeof node->path, "s%d", i + 1);
        rt_ok(store_dir_open(task, node->path, &dir, &err), &err);
        rt_ok(store_dir_update(task, dir, set_newest_identity, (void *[]){&f->cluster, node}, &err),
              &err);
        store_dir_close(task, dir);
    }
    start_cluster(task, &f->cluster, NODES_MAX, 0);
    arena_init(&f->arena, NULL);
    f->kv = f->cluster.nodes[0].kv;
    kv_rows_table_init(&f->table, 20001, 2, DATA_GROUPS);
    commit_rows(task, f, 0);
    sent.group = f->group = kv_group_of(f->kv, &f->table.schema, 0);
}

static struct txn_group *find_leader(struct task *task, const struct fixture *f)
{
    for (;;) {
        for (int i = 0; i < NODES_MAX; i++) {
            struct txn_group *g = txn_local_group(f->cluster.nodes[i].kv, f->group);
            if (g->leading)
                return g;
        }
        rt_ok(task_sleep(task, MS, &err), &err);
    }
}

static node_id get_follower(const struct txn_group *leader)
{
    return leader->kv->self % NODES_MAX + 1;
}

static void transfer(struct task *task, const struct txn_group *leader)
{
    bool has_moved;
    rt_ok(group_transfer(task, leader->group, get_follower(leader), &has_moved, &err), &err);
}

static node_id get_known_leader(const struct fixture *f)
{
    struct store_route route;
    rt_check(store_route(f->kv->store, f->group, &route));
    return route.leader_node;
}

/* A leader that is handing over cannot log a resolve, and its successor finds the rows locked. The
 * gateway shares this fiber's event loop, so a slow machine delays the timers of both alike. */
static void check_resolve_follows_leader(struct task *task, struct fixture *f)
{
    enum { TICKS = 4, TICK_MS = 10 };
    hlc_time ts = commit_rows(task, f, 1);
    node_id notified = get_known_leader(f);
    transfer(task, find_leader(task, f));
    for (int ticks = 0; sent.resolved_ts < ts;) {
        ticks = sent.open_count || get_known_leader(f) == notified ? 0 : ticks + 1;
        rt_check(ticks <= TICKS);
        rt_ok(task_sleep(task, TICK_MS * MS, &err), &err);
    }
}

static void expect_equal_replicas(struct task *task, struct fixture *f)
{
    struct kv_replicas replicas;
    rt_ok(kv_replicas_compare(task, f->kv, &f->table.schema, 0, NULL, &f->arena, &replicas, &err),
          &err);
    for (uint32_t i = 0; i < replicas.count; i++)
        rt_check(replicas.items[i].state != KV_REPLICA_DIFFERS);
}

static void expect_rows(struct task *task, struct fixture *f, int64_t value)
{
    struct kv_txn_options options = {.isolation = KV_REPEATABLE_READ};
    struct kv_txn *txn = kv_txn_begin(f->kv, &options);
    const struct kv_schema *schema = &f->table.schema;
    struct kv_rows_query query = {.table = &f->table};
    struct kv_rows rows = {0};
    struct kv_read read;
    rt_ok(kv_stmt_begin(task, txn, &schema, 1, NULL, &read, &err), &err);
    rt_ok(kv_rows_read(task, f->kv, txn, &read, &query, &rows, &err), &err);
    kv_abort(task, txn);
    rt_check(rows.n == ROWS);
    for (int64_t key = 0; key < ROWS; key++)
        rt_check(kv_rows_find(&rows, key)[1] == value);
    kv_rows_done(&rows);
    expect_equal_replicas(task, f);
}

/* Each step begins while the leader has rows whose resolve is not in its log. */
static void check_rows_written_ahead(struct task *task, struct fixture *f)
{
    const struct kv_schema *schema = &f->table.schema;
    for (int64_t value = 2, round = 0; round < ROUNDS; value++) {
        commit_rows(task, f, value);
        struct txn_group *g = find_leader(task, f);
        while (g->locks.prepared_count && !early_release_is_ahead(g))
            rt_ok(task_sleep(task, MS, &err), &err);
        if (!early_release_is_ahead(g))
            continue;
        node_id leader = g->kv->self;
        if (round % 4 == 0)
            rt_ok(lsm_flush(task, group_tablet(g->group, schema->id, 0), &err), &err);
        else if (round % 4 == 1)
            rt_ok(kv_replica_repair(task, g->kv, schema, 0, leader, get_follower(g), &err), &err);
        else if (round % 4 == 2)
            rt_ok(kv_replica_repair(task, g->kv, schema, 0, get_follower(g), leader, &err), &err);
        else
            transfer(task, g);
        expect_rows(task, f, value);
        round++;
    }
}

/* Prepares an update, a deletion or an insertion of each key in the observed group only, and lets
 * its leader store the rows. That is how a commit looks once its anchor group has lost it. */
static bool release_without_anchor(struct task *task, struct fixture *f)
{
    struct kv_txn *txn = kv_txn_begin(f->kv, &(struct kv_txn_options){0});
    struct kv_read read;
    uint8_t written;
    int code = kv_stmt_begin(task, txn, NULL, 0, NULL, &read, &err);
    for (int64_t key = 0; !code && key < ROWS + ROWS; key++)
        code = kv_rows_write(task, txn, &f->table, key % 3 ? KV_PUT : KV_DELETE,
                             (int64_t[]){key, -1, 0, 0}, &written, &err);

    struct txn_call call;
    struct txn_result result = {0};
    static const uint8_t first_attempt[] = {0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0};
    kv_txn_call_init(txn, kv_txn_part(txn, f->group), TXN_OP_PREPARE, f->group, &call);
    call.anchor_group = PLACE_SYSTEM_GROUP;
    call.session = kv_take_slot(txn->core);
    call.body = first_attempt;
    call.body_len = sizeof first_attempt;
    code = code ? code : txn_send(task, f->kv, &call, true, &result, &err);
    buf_done(&result.body);
    kv_abort(task, txn);

    struct txn_group *g = find_leader(task, f);
    early_release_commit(g, &(struct txn_finish){.what = TXN_RESOLVE,
                                                 .outcome = TXN_COMMITTED,
                                                 .txn = call.txn,
                                                 .epoch = 1,
                                                 .ts = hlc_now(g->kv->hlc)});
    resolve_queue_clear(&g->resolves);
    const struct lock_txn *prepared = lock_table_txn(&g->locks, &call.txn);
    bool is_released = !code && prepared && prepared->is_released;
    for (raft_term term = g->term; txn_group_is_leading(g, term);) {
        transfer(task, g);
        rt_ok(task_sleep(task, MS, &err), &err);
    }
    return is_released;
}

static void check_abort_after_release(struct task *task, struct fixture *f)
{
    for (int i = 0; i < NODES_MAX; i++)
        atomic_store(&f->cluster.nodes[i].store->membership.has_recovered_group, true);
    for (bool is_released = false; !is_released;) {
        is_released = release_without_anchor(task, f);
        while (find_leader(task, f)->locks.prepared_count)
            rt_ok(task_sleep(task, MS, &err), &err);
    }
    expect_equal_replicas(task, f);
}

static void run_checks(struct task *task, void *arg)
{
    struct fixture f = {0};
    init_fixture(task, &f);
    check_rows_written_ahead(task, &f);
    for (int i = 0; i < NODES_MAX; i++)
        check_resolve_follows_leader(task, &f);
    check_abort_after_release(task, &f);
    stop_cluster(task, &f.cluster);
    arena_done(&f.arena);
}

static void test_commit_notices(void **state)
{
    assert_int_equal(optimization_configure("lazy_resolution=eager", &err), 0);
    rt_test_run(run_checks, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_commit_notices)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
