/* Tests that Execute has a current plan and its locks, whatever has happened since Bind. The linker
 * redirects forward_choose to this file (tests/rules.mk). */
#include <stdatomic.h>

#include "server/statement/forward_int.h"
#include "tests/unit/server/wire_client.h"

/* A fiber switch makes Execute check its plan in any case, so each test runs several times. */
enum { ROUNDS = 10, UNKNOWN_NODE = 9 };

bool __wrap_forward_choose(const struct session *s, const struct forward_run *run,
                           struct forward_target *target);

/* If this is set, the next statement is sent to a node that cannot be reached. */
static _Atomic bool forwards_next;

bool __wrap_forward_choose(const struct session *s, const struct forward_run *run,
                           struct forward_target *target)
{
    *target = (struct forward_target){.node = UNKNOWN_NODE};
    return atomic_exchange(&forwards_next, false);
}

static void prepare(struct client *c, const char *name, const char *sql)
{
    put_message(c, 'P', "ssh", name, sql, 0);
    check_sync(c, "1 Z:I");
}

/* The portal gets the name of its statement. */
static void put_bind(struct client *c, const char *name)
{
    put_message(c, 'B', "sshhh", name, name, 0, 0, 0);
}

static void put_execute(struct client *c, const char *name)
{
    put_message(c, 'E', "si", name, 0);
}

/* Forwarding releases the locks of Bind, and can fail without waiting. */
static void test_locks_after_failed_forwarding(void **state)
{
    struct client c;
    client_start(&c);
    check_query(&c, "create table f as select 1 a", "C:SELECT 1 Z:I");
    prepare(&c, "locks",
            "select count(*) from f, pg_locks "
            "where relation = 'f'::regclass and pid = pg_backend_pid()");

    server.node.sql.remote = server.node.fragments; /* A single node never tries to forward. */
    for (int i = 0; i < 2 * ROUNDS; i++) {
        atomic_store(&forwards_next, i >= ROUNDS);
        put_bind(&c, "locks");
        put_execute(&c, "locks");
        check_sync(&c, "2 D:1 C:SELECT 1 Z:I");
        assert_false(atomic_load(&forwards_next));
    }
    server.node.sql.remote = NULL;
    client_close(&c);
}

static void test_view_replaced_between_runs(void **state)
{
    struct client c, other;
    client_start(&c);
    client_start(&other);
    check_query(&c, "create view v as select -1 a", "C:CREATE VIEW Z:I");
    prepare(&c, "view", "select a from v");

    for (int i = 0; i < ROUNDS; i++) {
        char sql[64], expected[64];
        snprintf(sql, sizeof sql, "create or replace view v as select %d a", i);
        snprintf(expected, sizeof expected, "2 D:%d C:SELECT 1 Z:I", i);
        check_query(&other, sql, "C:CREATE VIEW Z:I");
        put_bind(&c, "view");
        put_execute(&c, "view");
        check_sync(&c, expected);
    }
    client_close(&other);
    client_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_locks_after_failed_forwarding),
        cmocka_unit_test(test_view_replaced_between_runs),
    };
    return cmocka_run_group_tests(tests, start_server, stop_server);
}
