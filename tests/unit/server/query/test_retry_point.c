/* Fails each storage request of a statement in turn, with each kind of retry, and expects the
 * answers of an undisturbed run. The linker redirects the requests here (tests/rules.mk). */
#include <stdatomic.h>

#include "storage/kv_retry.h"
#include "storage/kv_write_many.h"
#include "tests/unit/server/wire_client.h"

/* ---- the faults ---- */

/* Counts down the requests of sessions. The request that finds 1 fails with `failure_kind`. */
static _Atomic int until_failure;
static _Atomic int failure_kind;

static int disturb(const struct task *task, struct kv_txn *txn, struct err *err)
{
    if (!txn || !atomic_load(&until_failure) || strcmp(task->name, "session") != 0 ||
        atomic_fetch_sub(&until_failure, 1) > 1)
        return 0;
    kv_txn_restore_retry(txn, (enum kv_retry)atomic_load(&failure_kind));
    return err_set(err, ERR_SERIALIZATION_FAILURE, "disturbed");
}

/* The catalog and the sequences are in group 1, and are also used by transactions of their own. */
static bool is_user_table(const struct kv_schema *schema)
{
    return schema->groups && schema->groups[0] > 1;
}

typeof(kv_scan_open) __real_kv_scan_open, __wrap_kv_scan_open;
typeof(kv_lock) __real_kv_lock, __wrap_kv_lock;
typeof(kv_write) __real_kv_write, __wrap_kv_write;
typeof(kv_write_many) __real_kv_write_many, __wrap_kv_write_many;
typeof(kv_commit) __real_kv_commit, __wrap_kv_commit;

int __wrap_kv_scan_open(struct task *task, struct kv *kv, struct kv_txn *txn,
                        const struct kv_read *read, const struct kv_scan_spec *spec,
                        struct kv_scan **out, struct err *err)
{
    if (is_user_table(spec->schema) && disturb(task, txn, err))
        return err->code;
    return __real_kv_scan_open(task, kv, txn, read, spec, out, err);
}

int __wrap_kv_lock(struct task *task, struct kv_txn *txn, const struct kv_lock_request *request,
                   uint8_t *results, struct batch **changed, struct err *err)
{
    if (is_user_table(request->schema) && disturb(task, txn, err))
        return err->code;
    return __real_kv_lock(task, txn, request, results, changed, err);
}

int __wrap_kv_write(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                    uint8_t *results, struct err *err)
{
    if (__real_kv_write(task, txn, write, results, err))
        return err->code;
    return is_user_table(write->schema) ? disturb(task, txn, err) : 0;
}

int __wrap_kv_write_many(struct task *task, struct kv_txn *txn,
                         const struct kv_listed_write *writes, uint32_t count,
                         uint32_t statement_seq, struct err *err)
{
    if (__real_kv_write_many(task, txn, writes, count, statement_seq, err))
        return err->code;
    return disturb(task, txn, err);
}

int __wrap_kv_commit(struct task *task, struct kv_txn *txn, hlc_time *commit_ts, struct err *err)
{
    if (atomic_load(&failure_kind) != KV_RETRY_TXN || !kv_txn_wrote(txn) ||
        !disturb(task, txn, err))
        return __real_kv_commit(task, txn, commit_ts, err);
    kv_abort(task, txn);
    return err->code;
}

/* ---- running a case ---- */

struct retry_case {
    const char *setup;  /* It runs once. */
    const char *before; /* It runs in the new session of each attempt. */
    const char *statement, *data, *answer;
    const char *check, *state; /* A query that follows the statement, and its only row. */
    bool is_whole_transaction;
    bool may_fail; /* An effect cannot be undone, so 40001 is right too. */
};

static const char *ask(struct client *c, const char *sql, const char *data)
{
    put_message(c, 'Q', "s", sql);
    if (data) {
        put_message(c, 'd', "b", data, (int)strlen(data));
        put_message(c, 'c', "");
    }
    client_flush(c);
    return read_until(c, 'Z');
}

static void run(struct client *c, const char *sql)
{
    const char *answer = ask(c, sql ? sql : "", NULL);
    if (strstr(answer, "E:"))
        fail_msg("%s: %s", sql, answer);
}

/* Returns whether the statement has made as many requests as `request`. */
static bool disturb_once(const struct retry_case *test, enum kv_retry kind, int request)
{
    struct client c;
    client_start(&c);
    run(&c, test->before);

    atomic_store(&failure_kind, kind);
    atomic_store(&until_failure, request);
    const char *answer = ask(&c, test->statement, test->data);
    bool is_met = !atomic_exchange(&until_failure, 0);

    bool is_refused = is_met && test->may_fail && strstr(answer, "E:40001");
    if (!is_refused && strcmp(answer, test->answer) != 0)
        fail_msg("%s, retry %d at request %d: %s", test->statement, kind, request, answer);
    if (!is_refused && test->check && !strstr(answer = ask(&c, test->check, NULL), test->state))
        fail_msg("%s, retry %d at request %d, left %s", test->statement, kind, request, answer);

    run(&c, "ROLLBACK; SELECT pg_advisory_unlock_all(); DELETE FROM t; DELETE FROM log");
    client_close(&c);
    return is_met;
}

static void check_case(const struct retry_case *test)
{
    struct client c;
    client_start(&c);
    atomic_store(&server.node.env->log->level, LOG_ERROR); /* Many statements fail on purpose. */
    run(&c, "DROP SCHEMA public CASCADE; CREATE SCHEMA public;"
            "CREATE TABLE t (k int PRIMARY KEY, v text); CREATE TABLE log (v text)");
    run(&c, test->setup);
    client_close(&c);

    for (enum kv_retry kind = KV_RETRY_STATEMENT; kind <= KV_RETRY_GATE; kind++) {
        if (kind == KV_RETRY_TXN && !test->is_whole_transaction)
            continue;
        int request = 1;
        while (disturb_once(test, kind, request))
            request++;
        assert_true(request > 1);
    }
}

#define FUNCTION(body) "CREATE FUNCTION f() RETURNS text LANGUAGE plpgsql AS $$" body "$$;"
#define TRIGGER_FUNCTION(body)                                                                     \
    "CREATE FUNCTION g() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN " body " RETURN NEW; END$$;"
#define LOG_TRIGGER TRIGGER_FUNCTION("INSERT INTO log VALUES (TG_NAME);")
#define READ_LOG "SELECT string_agg(v, '' ORDER BY v) FROM log"

/* Checks an INSERT of the result of f(), which must be `test.state`. */
static void check_function(struct retry_case test)
{
    test.statement = "INSERT INTO t VALUES (1, f())";
    test.is_whole_transaction = !test.answer;
    test.answer = test.answer ? test.answer : "C:INSERT 0 1 Z:I";
    test.check = test.check ? test.check : "SELECT v FROM t";
    check_case(&test);
}

/* ---- the state of the session ---- */

static void test_currval(void **state)
{
    check_function((struct retry_case){
        .setup = "CREATE SEQUENCE a; CREATE SEQUENCE b;" FUNCTION(
            "DECLARE r text = lastval() || '/' || currval('b');"
            "BEGIN INSERT INTO log VALUES (nextval('a')), (nextval('b')); RETURN r; END"),
        .before = "SELECT setval('b', 20), setval('a', 5), nextval('a')",
        .state = "D:6/20 "});
}

static void test_setval(void **state)
{
    check_function((struct retry_case){
        .setup = "CREATE SEQUENCE a;" FUNCTION(
            "DECLARE r text = nextval('a') > 50; BEGIN PERFORM setval('a', 1); RETURN r; END"),
        .before = "SELECT setval('a', 50)",
        .check = "SELECT v::bool FROM t",
        .state = "D:t ",
        .may_fail = true});
}

static void test_random_and_settings(void **state)
{
    check_function((struct retry_case){
        .setup = FUNCTION("DECLARE r text = current_setting('my.name', true);"
                          "BEGIN SET my.name = 'x'; RETURN coalesce(r, random()::text); END"),
        .before = "SELECT setseed(0.5)",
        .check = "SELECT setseed(0.5); SELECT v = random()::text FROM t",
        .state = "D:t "});
}

static void test_advisory_locks(void **state)
{
    check_function(
        (struct retry_case){.setup = FUNCTION("BEGIN RETURN pg_advisory_unlock(1)::text; END"),
                            .before = "SELECT pg_advisory_lock(1)",
                            .state = "D:true ",
                            .may_fail = true});
    check_function((struct retry_case){
        .setup = FUNCTION("BEGIN PERFORM pg_advisory_lock(2), pg_advisory_lock(3);"
                          "RETURN pg_advisory_unlock(2)::text; END"),
        .before = "BEGIN",
        .answer = "C:INSERT 0 1 Z:T",
        .check = "SELECT v, pg_advisory_unlock(3), pg_advisory_unlock(3) FROM t",
        .state = "D:true,t,f "});
}

static void test_prepared_statements_and_cursors(void **state)
{
    check_function(
        (struct retry_case){.setup = FUNCTION("DECLARE c refcursor; BEGIN PREPARE p AS SELECT 1;"
                                              "OPEN c FOR SELECT 1; RETURN c; END"),
                            .state = "D:<unnamed portal 1> "});
    check_function((struct retry_case){
        .setup = FUNCTION("DECLARE c refcursor = 'c'; n int; BEGIN FETCH c INTO n; RETURN n; END"),
        .before = "DECLARE c CURSOR WITH HOLD FOR SELECT generate_series(1, 5)",
        .state = "D:1 ",
        .may_fail = true});
}

static void test_large_object_descriptors(void **state)
{
    check_function((struct retry_case){
        .setup = "SELECT lo_from_bytea(77, 'abc');" FUNCTION(
            "DECLARE d int = lo_open(77, 262144); BEGIN RETURN d || loread(d, 1)::text; END"),
        .state = "D:0\\x61 "});
}

/* The references of a lost attempt must not take the place of the next attempt's. */
static void test_deferred_foreign_keys(void **state)
{
    check_case(&(struct retry_case){
        .setup = "CREATE TABLE a (k int REFERENCES t INITIALLY DEFERRED);"
                 "CREATE TABLE b (k int REFERENCES t INITIALLY DEFERRED);" FUNCTION(
                     "BEGIN INSERT INTO a VALUES (1); INSERT INTO b VALUES (2); RETURN ''; END"),
        .statement = "INSERT INTO t VALUES (1, f())",
        .answer = "E:23503 Z:I",
        .is_whole_transaction = true});
}

static void test_ddl(void **state)
{
    check_function((struct retry_case){
        .setup = FUNCTION("BEGIN CREATE TABLE made (k int); INSERT INTO made VALUES (7);"
                          "CREATE TEMP TABLE own ON COMMIT DROP AS SELECT 1; RETURN 'x'; END"),
        .check = "SELECT sum(k) FROM made; DROP TABLE made",
        .state = "D:7 "});
    check_function((struct retry_case){
        .setup = FUNCTION("DECLARE r text = (TABLE own); BEGIN DROP TABLE own; RETURN r; END"),
        .before = "BEGIN; CREATE TEMP TABLE own AS SELECT 8",
        .answer = "C:INSERT 0 1 Z:T",
        .state = "D:8 "});
}

/* A transaction that begins again would lose the earlier statements of its pipeline. */
static void test_pipeline(void **state)
{
    struct client c;
    client_start(&c);
    run(&c, "CREATE TABLE piped (k int PRIMARY KEY); LISTEN news");

    static const char *const texts[] = {"NOTIFY news", "INSERT INTO piped VALUES (1)"};
    for (size_t i = 0; i < 2; i++) {
        put_message(&c, 'P', "ssh", "", texts[i], 0);
        put_message(&c, 'B', "sshhh", "", "", 0, 0, 0);
        put_message(&c, 'E', "si", "", 0);
    }
    atomic_store(&failure_kind, KV_RETRY_TXN);
    atomic_store(&until_failure, 2); /* The first request is the write, and this is the commit. */
    check_sync(&c, "1 2 C:NOTIFY 1 2 E:40001 Z:I");
    client_close(&c);
}

/* ---- other statements ---- */

static void test_create_table_as(void **state)
{
    check_case(&(struct retry_case){
        .setup = "CREATE SEQUENCE a",
        .before = "SELECT setval('a', 5)",
        .statement = "CREATE TABLE made AS SELECT currval('a') AS k, nextval('a')",
        .answer = "C:SELECT 1 Z:I",
        .check = "SELECT k FROM made; DROP TABLE made",
        .state = "D:5 ",
        .is_whole_transaction = true});
}

static void test_explain_analyze(void **state)
{
    check_case(&(struct retry_case){
        .setup =
            LOG_TRIGGER "CREATE TRIGGER a BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION g()",
        .statement = "DO $$BEGIN EXECUTE 'EXPLAIN ANALYZE INSERT INTO t VALUES (1)'; END$$",
        .answer = "C:DO Z:I",
        .check = READ_LOG,
        .state = "D:a "});
}

/* A rollback does not restore variables, so a loop whose body has run must not start again. */
static void test_loop(void **state)
{
    check_case(&(struct retry_case){
        .statement = "DO $$DECLARE n int = 0; i int; c CURSOR FOR TABLE log; BEGIN "
                     "FOR i IN VALUES (1), (2) LOOP n = n + i; OPEN c; MOVE c; CLOSE c; COMMIT;"
                     "END LOOP; INSERT INTO t VALUES (n); END$$",
        .answer = "C:DO Z:I",
        .check = "SELECT k FROM t",
        .state = "D:3 ",
        .may_fail = true});
}

static void test_deferred_checks(void **state)
{
    struct retry_case test = {
        .setup = LOG_TRIGGER "ALTER TABLE t ADD UNIQUE (v) INITIALLY DEFERRED;"
                             "CREATE CONSTRAINT TRIGGER a AFTER INSERT ON t INITIALLY DEFERRED "
                             "FOR EACH ROW EXECUTE FUNCTION g()",
        .before = "BEGIN; INSERT INTO t VALUES (1, 'x'); INSERT INTO t VALUES (2, 'y')",
        .statement = "COMMIT",
        .answer = "C:COMMIT Z:I",
        .check = READ_LOG,
        .state = "D:aa "};
    check_case(&test);

    test.before = "BEGIN; INSERT INTO t VALUES (1, 'x'), (2, 'x')";
    test.statement = "SET CONSTRAINTS ALL IMMEDIATE";
    test.answer = "E:23505 Z:E";
    test.check = NULL;
    check_case(&test);
}

/* ---- COPY ---- */

#define PARTITIONED                                                                                \
    "DROP TABLE t; CREATE TABLE t (k int, v text) PARTITION BY LIST (v);"                          \
    "CREATE TABLE t1 PARTITION OF t FOR VALUES IN ('x'); CREATE TABLE t2 PARTITION OF t DEFAULT;"
#define ALL_TRIGGERS                                                                               \
    TRIGGER_FUNCTION("PERFORM set_config('my.log', current_setting('my.log') || TG_NAME, false);"  \
                     "CREATE TEMP TABLE IF NOT EXISTS own (v text);"                               \
                     "INSERT INTO own VALUES (TG_NAME);"                                           \
                     "DECLARE c CURSOR FOR TABLE log; BEGIN OPEN c; MOVE c; CLOSE c; END;")        \
    "CREATE TRIGGER a BEFORE INSERT ON t EXECUTE FUNCTION g();"                                    \
    "CREATE TRIGGER b BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION g();"                       \
    "CREATE TRIGGER c AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION g();"                        \
    "CREATE TRIGGER d AFTER INSERT ON t EXECUTE FUNCTION g();"

/* A cursor cannot retry its own scan, so the failures in these triggers reach the COPY. */
static void test_copy_triggers(void **state)
{
    static const char *const setups[] = {ALL_TRIGGERS, PARTITIONED ALL_TRIGGERS};
    for (size_t i = 0; i < sizeof setups / sizeof *setups; i++)
        check_case(&(struct retry_case){
            .setup = setups[i],
            .before = "SET my.log = ''; SET client_min_messages = error",
            .statement = "COPY t FROM STDIN",
            .data = "1\tx\n2\ty\n",
            .answer = "G C:COPY 2 Z:I",
            .check = "SELECT current_setting('my.log'), count(*), (SELECT sum(k) FROM t) FROM own",
            .state = "D:abbccd,6,3 "});
}

static void test_copy_constraints(void **state)
{
    static const struct {
        const char *setup, *before, *answer;
    } cases[] = {
        {"ALTER TABLE t ADD UNIQUE (v) DEFERRABLE", "", "G E:23505 Z:I"},
        {"ALTER TABLE t ADD EXCLUDE (v WITH =)", "", "G E:23P01 Z:I"},
        {"ALTER TABLE t ADD EXCLUDE (v WITH =)", "BEGIN; TRUNCATE t", "G E:23P01 Z:E"},
        {"ALTER TABLE t ADD UNIQUE (v) INITIALLY DEFERRED, ADD FOREIGN KEY (k) REFERENCES t", "",
         "G E:23505 Z:I"},
        {PARTITIONED "ALTER TABLE t ADD UNIQUE (v) DEFERRABLE", "", "G E:23505 Z:I"},
        {PARTITIONED "ALTER TABLE log ADD UNIQUE (v);"
                     "ALTER TABLE t ADD FOREIGN KEY (v) REFERENCES log (v)",
         "", "G E:23503 Z:I"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        check_case(&(struct retry_case){.setup = cases[i].setup,
                                        .before = cases[i].before,
                                        .statement = "COPY t FROM STDIN",
                                        .data = "1\tx\n2\tx\n",
                                        .answer = cases[i].answer});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_currval),
        cmocka_unit_test(test_setval),
        cmocka_unit_test(test_random_and_settings),
        cmocka_unit_test(test_advisory_locks),
        cmocka_unit_test(test_prepared_statements_and_cursors),
        cmocka_unit_test(test_large_object_descriptors),
        cmocka_unit_test(test_deferred_foreign_keys),
        cmocka_unit_test(test_ddl),
        cmocka_unit_test(test_pipeline),
        cmocka_unit_test(test_create_table_as),
        cmocka_unit_test(test_explain_analyze),
        cmocka_unit_test(test_loop),
        cmocka_unit_test(test_deferred_checks),
        cmocka_unit_test(test_copy_triggers),
        cmocka_unit_test(test_copy_constraints),
    };
    return cmocka_run_group_tests(tests, start_server, stop_server);
}
