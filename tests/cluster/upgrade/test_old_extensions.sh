#!/bin/sh
# A user's extension keeps its meaning when a later release builds in one of the same name.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/stores.sh"
use_ram_disk
unpack_store namesakes
NODES=1 start_cluster "$1"
gives() { check "$2" "$1" "$(sql -v VERBOSITY=sqlstate "$URLS" -c "$2" 2>&1 | xargs)"; }

gives 1 "INSERT INTO book VALUES ('9780000000002'::isbn13) ON CONFLICT DO NOTHING; SELECT count(*) FROM book"
gives 9780000000002 "SELECT code FROM book WHERE shelf = 'top left'::geometry"
gives '1|0' "SELECT count(*), count(to_regproc('isn_weak')) FROM pg_type WHERE typname IN ('isbn13', 'ean13')"
gives 'isn|1|1 pg_cron|1|1 postgis|1|1' "SELECT name, default_version, installed_version FROM pg_available_extensions
    WHERE name IN ('isn', 'postgis', 'pg_cron') ORDER BY 1"
for name in isn postgis pg_cron; do
    gives 2 "ALTER EXTENSION $name UPDATE TO '2'; SELECT own_$name()"
    gives '' "BEGIN; CREATE SCHEMA apart; ALTER EXTENSION $name SET SCHEMA apart; ALTER EXTENSION $name ADD TABLE book; ROLLBACK"
    gives 'ERROR: 2BP01' "SELECT cairn_uninstall_extension('$name')"
done
check 'a dump loads into another database' 'top left' \
    "$({ pg_dump "$URLS" && echo 'SELECT shelf FROM public.book'; } | sql "${URLS%/*}/postgres" 2>&1 | xargs)"
gives '' 'DROP DATABASE postgres'
gives 3 "SELECT FROM cairn_install_extension('pg_cron', '{pg_cron.control,pg_cron--3.sql}', '{default_version=3,SELECT}');
    SELECT version FROM pg_available_extension_versions WHERE name = 'pg_cron'"

ends 0 'is finalized' upgrade finalize --wait
gives '' "DROP TABLE book; DROP EXTENSION isn; SELECT cairn_uninstall_extension('isn')"
gives 978-0-00-000000-2 "CREATE EXTENSION isn; SELECT '9780000000002'::isbn13"
gives 'ERROR: 42939' "SELECT cairn_install_extension('isn', '{}', '{}')"
end_rounds
