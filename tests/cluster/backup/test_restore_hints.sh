#!/bin/sh
# After a mistaken drop, a restore waits for the archive, and its errors name the right options.
. "$(dirname "$0")/../support/common.sh"
OPTIMIZATIONS=backup_round_ms=200 start_cluster "$1"
DEST=$DIR/backups
export AT=2

q 'CREATE SCHEMA shop; CREATE TABLE shop.orders AS SELECT 1 AS n; CREATE TABLE shop.t (n int); CREATE TABLE t (n int)'
q 'CREATE DATABASE crm'
sql "$(node_url 1 | sed 's|/cairn$|/crm|')" -c 'CREATE TABLE leads (n int)'
ends 0 'continuous=on' backup schedule "$DEST" --continuous --pace 100 --wait

# A quiet cluster adds no files, so the backup reaches this time only with the drop.
status restore "$DEST" --table shop.orders --as early --as-of "$(q 'SELECT now()')" >"$DIR/early" 2>&1 &
restorer=$!
eventually grep 'waiting for the backup' "$DIR/early"
q 'DROP TABLE shop.orders, shop.t, t'
wait "$restorer"
check 'a time that was not archived yet' 1 "$(q 'TABLE shop.early')"

q 'DROP DATABASE crm'
is_archived() { status backup ls "$DEST" | grep crm.public.leads; }
eventually is_archived
for name in shop.t public.t; do
    ends 5 "table $name" restore "$DEST" --table $name
done
for name in orders shop.orders cairn.shop.orders; do
    ends 5 'use: --database cairn --table shop.orders --as-of' restore "$DEST" --table $name
done
hinted_time() { sed -n "s/.*--as-of '\(.*\)'.*/\1/p" "$DIR/said"; }
ends 0 ' 1 rows' restore "$DEST" --table shop.orders --as-of "$(hinted_time)"
ends 5 'Specify its database' restore "$DEST" --table ders
ends 5 'use --database crm --as crm' restore "$DEST" --database crm
ends 5 'was dropped just after' restore "$DEST" --database crm --as crm
ends 0 'restored database crm' restore "$DEST" --database crm --as crm --as-of "$(hinted_time)"
ends 5 'point in time 2020-01-01 09:30:00' restore "$DEST" --table t --as-of '2020-01-01 10:30+01'
ends 2 'date, time and zone' restore "$DEST" --table t --as-of '2020-01-01 10:30.5+01'
end_rounds
