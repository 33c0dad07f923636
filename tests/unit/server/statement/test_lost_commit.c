/* Tests commands whose commit is lost in a leader change. The linker redirects kv_commit to this
 * file (tests/rules.mk). */
#include <stdatomic.h>

#include "tests/unit/server/wire_client.h"

int __real_kv_commit(struct task *task, struct kv_txn *txn, hlc_time *commit_ts, struct err *err);
int __wrap_kv_commit(struct task *task, struct kv_txn *txn, hlc_time *commit_ts, struct err *err);

/* Counts down the writing commits of sessions. The commit that finds 1 fails. 0 disables the fault.
 */
static _Atomic int until_lost;

int __wrap_kv_commit(struct task *task, struct kv_txn *txn, hlc_time *commit_ts, struct err *err)
{
    if (!atomic_load(&until_lost) || strcmp(task->name, "session") != 0 || !kv_txn_wrote(txn) ||
        atomic_fetch_sub(&until_lost, 1) > 1)
        return __real_kv_commit(task, txn, commit_ts, err);
    kv_abort(task, txn);
    return err_set(err, ERR_SERIALIZATION_FAILURE, "lost");
}

/* CREATE INDEX CONCURRENTLY must survive the loss of any of its transactions, including the last.
 */
static void test_create_index_concurrently(void **state)
{
    struct client c;
    client_start(&c);
    check_query(&c, "create table i (a int); insert into i select generate_series(1, 5000)",
                "C:CREATE TABLE C:INSERT 0 5000 Z:I");
    for (int lost = 1, met = true; met; lost++) {
        atomic_store(&until_lost, lost);
        check_query(&c, "create index concurrently i_a on i (a)", "C:CREATE INDEX Z:I");
        met = !atomic_exchange(&until_lost, 0);
        check_query(&c, "select indisvalid from pg_index where indexrelid = 'i_a'::regclass",
                    "T D:t C:SELECT 1 Z:I");
        check_query(&c, "drop index i_a", "C:DROP INDEX Z:I");
        assert_true(met || lost > 4);
    }
    check_query(&c, "drop table i", "C:DROP TABLE Z:I");
    client_close(&c);
}

/* A session lock outlives its transaction, so a command that took one must not be retried. */
static void test_advisory_lock(void **state)
{
    struct client c;
    client_start(&c);
    atomic_store(&until_lost, 1);
    check_query(&c, "create table l as select pg_advisory_lock(7) is null", "E:40001 Z:I");
    check_query(&c, "select pg_advisory_unlock(7)", "T D:t C:SELECT 1 Z:I");
    check_query(&c, "select count(*) from pg_locks where locktype = 'advisory'",
                "T D:0 C:SELECT 1 Z:I");
    atomic_store(&until_lost, 1);
    check_query(&c, "create table l as select 1", "C:SELECT 1 Z:I");
    check_query(&c, "drop table l", "C:DROP TABLE Z:I");
    client_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_create_index_concurrently),
        cmocka_unit_test(test_advisory_lock),
    };
    return cmocka_run_group_tests(tests, start_server, stop_server);
}
