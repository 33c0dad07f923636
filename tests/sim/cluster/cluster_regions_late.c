/* cluster_regions_late.c: checks that distant partitions are opened at their first use, and
 * together (transactions.md, R35 and R36). The client is in ams. */
#include <string.h>

#include "tests/sim/cluster/cluster_regions.h"

enum {
    FRA = 0,
    AMS = 1,
    IAD = 2,
    FAR_PARTITIONS = 4, /* Country 0 is in ams, the next ones are in iad, and 9 is in fra. */
    LOCAL_MS_MAX = 25,
};

/* Each of these uses only country 0, although its plan may have all partitions. */
static const char *const local_statements[] = {
    "UPDATE users SET country = 0, n = n WHERE country = 0 AND id = 10",
    "SELECT n FROM users WHERE country = ANY ('{0}') AND id = 10",
    "SELECT n FROM users WHERE country = current_setting('app.home')::int AND id = 10",
    "SELECT n FROM users WHERE country = current_setting('app.home')::int",
    "UPDATE users SET n = n WHERE country = current_setting('app.home')::int AND id = 10",
    "SELECT n FROM users WHERE country = (SELECT min(country) FROM users_0)",
    ("SELECT (SELECT count(*) FROM users b WHERE b.country = a.country AND b.n = a.n) "
     "FROM users a WHERE country = 0 AND id = 10"),
    "INSERT INTO users SELECT country, -id FROM users WHERE country = 0 AND id = 10",
    "DELETE FROM users WHERE (country = 0 AND id < 0) OR (country = 77 AND id > 0)",
};

static void create_users(struct region_client *client)
{
    regions_must(client,
                 "CREATE TABLE users (country int, id int, email text, n int DEFAULT 0, "
                 "PRIMARY KEY (id, country), UNIQUE (email, country)) PARTITION BY LIST (country); "
                 "CREATE TABLE users_0 PARTITION OF users FOR VALUES IN (0) TABLESPACE zone_ams; "
                 "CREATE TABLE users_9 PARTITION OF users FOR VALUES IN (9) TABLESPACE zone_fra");
    for (uint32_t i = 1; i <= FAR_PARTITIONS; i++)
        regions_must(
            client,
            "CREATE TABLE users_%u PARTITION OF users FOR VALUES IN (%u) TABLESPACE zone_iad", i,
            i);

    regions_must(client, "INSERT INTO users SELECT g %% %d, g, g FROM generate_series(1, 500) g",
                 FAR_PARTITIONS + 1);
    regions_must(client, "SET app.home = 0; SET app.away = 1");
    regions_pause(client, 1000);
}

static void expect_trips(struct region_client *client, uint32_t trips_max, const char *statement)
{
    double ms = regions_must(client, "%s", statement);
    if (ms > trips_max * regions_round_trip_ms(AMS, IAD) + LOCAL_MS_MAX)
        regions_fail(client->w, "%s takes %.1f ms, which is more than %u round trips", statement,
                     ms, trips_max);
}

static void check_local_statements(struct region_client *client)
{
    for (size_t i = 0; i < sizeof local_statements / sizeof *local_statements; i++)
        expect_trips(client, 0, local_statements[i]);
}

static void check_lookups(struct region_client *client)
{
    expect_trips(client, 1, "SELECT * FROM users WHERE id = 14");
    expect_trips(client, 1, "SELECT * FROM users WHERE email = '14'");
    expect_trips(client, 2, "SELECT * FROM users WHERE email = '14' LIMIT 1");
    expect_trips(client, 2, "SELECT * FROM users WHERE email = '14' ORDER BY id LIMIT 1");
    expect_trips(client, 2, "SELECT * FROM users ORDER BY id LIMIT 3");

    /* One partition gets large enough for its index, which lacks a column. */
    regions_must(client, "INSERT INTO users SELECT 4, g, g FROM generate_series(1000, 5000) g");
    regions_must(client, "ANALYZE users_4");
    regions_must(client, "SET enable_seqscan = off");
    expect_trips(client, 2, "SELECT * FROM users WHERE email = '1234'");
    regions_must(client, "RESET enable_seqscan");
}

/* A late scan must see a commit that its leaders have just acknowledged. */
static void check_freshness(struct region_client *client, struct region_client *other)
{
    for (int64_t n = 1; n <= 4; n++) {
        regions_must(other, "UPDATE users SET n = %d WHERE country IN (1, 2) AND id IN (11, 12)",
                     (int)n);
        regions_must(
            client,
            n % 2
                ? "SELECT sum(n) FROM users WHERE id IN (11, 12)"
                : "SELECT 2 * sum(n) FROM users WHERE country = current_setting('app.away')::int");
        if (sql_number(&client->c, 0) != 2 * n)
            regions_fail(client->w, "a late scan misses an acknowledged commit");
    }
}

/* A statement must wait for a table lock on a late partition before it returns rows, even if the
 * direct link from the holder's node is broken. */
static void check_table_locks(struct region_client *client, struct region_client *other)
{
    static const char *const statements[] = {
        "SELECT n FROM users WHERE country = current_setting('app.away')::int",
        "INSERT INTO users SELECT country + 1, -id FROM users_0",
        ("INSERT INTO users SELECT g / 3000, -g FROM generate_series(1, 3000) g "
         "WHERE EXISTS (SELECT FROM users_0) RETURNING repeat('x', 300)"),
    };
    regions_connect(other, FRA * REGION_NODES);
    regions_must(other, "BEGIN; LOCK users_1");
    sim_net_block(client->w->sim, other->machine, client->machine, true);
    regions_pause(client, 2000);

    regions_must(client, "SET lock_timeout = 300");
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
        sql_run(client->task, &client->c, "%s", statements[i]);
        if (strcmp(client->c.sqlstate, "55P03") != 0)
            regions_fail(client->w, "%s does not wait for a table lock: %s", statements[i],
                         client->c.message);
    }

    regions_must(client, "RESET lock_timeout");
    sim_net_heal(client->w->sim);
    regions_must(other, "ROLLBACK");
    regions_pause(client, 3000);
}

static void check_lost_region(struct region_client *client)
{
    static const char *const levels[] = {"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"};
    for (uint32_t a = 0; a < REGION_MACHINES; a++)
        for (uint32_t b = 0; b < REGION_MACHINES; b++)
            if ((a / REGION_NODES == FRA) != (b / REGION_NODES == FRA))
                sim_net_block(client->w->sim, a, b, true);

    /* The cursor asks fra for its snapshot, because the loss is not known yet. */
    regions_must(client, "BEGIN; DECLARE c CURSOR FOR SELECT n FROM users "
                         "WHERE country = current_setting('app.home')::int; FETCH ALL c; COMMIT");
    check_local_statements(client);
    expect_trips(client, 0, "INSERT INTO zone_transfers VALUES ('ams', -1, 1)");

    for (size_t level = 0; level < sizeof levels / sizeof *levels; level++)
        for (size_t i = 0; i < sizeof local_statements / sizeof *local_statements; i++)
            regions_must(client, "BEGIN ISOLATION LEVEL %s; %s; COMMIT", levels[level],
                         local_statements[i]);

    if (sql_run(client->task, &client->c, "SELECT n FROM users WHERE id = 10") != SQL_REFUSED)
        regions_fail(client->w, "a query omits a lost partition");
    sim_net_heal(client->w->sim);
    regions_pause(client, 10000);
}

void regions_check_late(struct region_client *client)
{
    struct region_client other = {.w = client->w, .task = client->task};
    regions_connect(&other, IAD * REGION_NODES);
    regions_connect(client, AMS * REGION_NODES);
    create_users(client);

    check_local_statements(client);
    check_lookups(client);
    check_freshness(client, &other);
    check_table_locks(client, &other);
    check_lost_region(client);
    sql_done(&other.c);
}
