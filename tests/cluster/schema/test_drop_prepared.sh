#!/bin/sh
# DROP DATABASE refuses a database with prepared transactions, whether or not they hold locks.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 start_cluster "$1"
shop() { sql "$(database_url shop)" -c "$1" || exit 1; }
# The timeout turns a wait for the transaction's locks into a failed check.
drop() {
    sql "$(node_url 1)" -v VERBOSITY=verbose -c "SET lock_timeout = '5s'" -c "DROP DATABASE shop $1" 2>&1 |
        grep -E '^(ERROR|DETAIL)' | paste -sd ' '
}
refusal='ERROR:  55006: database "shop" is being used by prepared transactions DETAIL:  There'

sql "$(node_url 1)" -c 'CREATE DATABASE shop' -c "BEGIN; PREPARE TRANSACTION 'elsewhere'" || exit 1
shop 'CREATE TABLE item (id int PRIMARY KEY)'
shop "BEGIN; INSERT INTO item VALUES (1); PREPARE TRANSACTION 'writer'"
shop "BEGIN; PREPARE TRANSACTION 'empty'"
check 'a transaction with locks' "$refusal are 2 prepared transactions using the database." "$(drop '')"

shop "COMMIT PREPARED 'writer'"
check 'FORCE, and a transaction without locks' "$refusal is 1 prepared transaction using the database." "$(drop '(FORCE)')"

shop "ROLLBACK PREPARED 'empty'"
check_silent 'those of other databases do not count' sql "$(node_url 1)" -c 'DROP DATABASE shop'
end_rounds
