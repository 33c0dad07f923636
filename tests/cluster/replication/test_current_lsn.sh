#!/bin/sh
# The current LSN advances after a commit in several groups, even before they have resolved it. The
# rows are too large for an early release, and the stores are on disk, which delays the resolves.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
start_cluster "$1"
run() { sql "$(node_url 1)" -c "$1" 2>&1; }

check 'a slot' feed "$(run "SELECT slot_name FROM pg_create_logical_replication_slot('feed', 'pgoutput')")"
check 'an unpublished table' '' "$(run 'CREATE TABLE t (id int PRIMARY KEY, v text) WITH (tablets = 3);
    INSERT INTO t SELECT generate_series(1, 12)')"
check 'the LSN advances' '' "$(run "DO \$\$ DECLARE lsn pg_lsn; BEGIN
    FOR i IN 1..6 LOOP
        lsn = pg_current_wal_lsn();
        UPDATE t SET v = repeat('x', 70000);
        COMMIT;
        ASSERT pg_current_wal_lsn() > lsn;
        PERFORM pg_sleep(0.05);
    END LOOP; END \$\$")"
run 'CREATE SEQUENCE s'
before=$(run 'SELECT pg_current_wal_lsn()')
check 'setval advances it' '7 t' "$(run "SELECT setval('s', 7)") $(run "SELECT pg_current_wal_lsn() > '$before'")"
end_rounds
