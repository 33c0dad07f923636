#!/bin/sh
# growth.sh times statements at several data sizes, to show whether their time grows faster than
# their work.
#
#   growth.sh [-h HOST] [-p PORT] [-U USER] [-d DB] [-n "ROWS ..."] [-a ANSWERS]
#
# For each size N, it uses a table of N narrow rows, a table of N / 100 rows with 1,000 columns, and
# N / 500 small tables. It also plans joins of 8 and of 10 tables in which every pair is joined.
# Statements run back to back, so background work that one leaves behind slows down the next one and
# is included in the total.
set -u
. "$(dirname "$0")/lib.sh"
. "$HERE/engine.sh"
SIZES="10000 100000 1000000" A=$BENCH_DIR/answers/growth-$TARGET
# shellcheck disable=SC2034 # run_psql reads them
while getopts h:p:U:d:n:a: o; do case $o in
    h) HOST=$OPTARG ;; p) PORT=$OPTARG ;; U) DBUSER=$OPTARG ;; d) DB=$OPTARG ;; n) SIZES=$OPTARG ;; a) A=$OPTARG ;;
    *) exit 2 ;;
esac; done

# COUNT TEXT SEPARATOR: repeats TEXT, with each & replaced by the repetition number.
each() { seq "$1" | sed "s/.*/$2/" | paste -sd "$3" -; }

narrow() {
    cat <<SQL
--: -
drop table if exists grow, grow_copy;
create table grow (id int primary key, k int not null, v text not null);
create table grow_copy (id int primary key, k int not null, v text not null);
--: insert_series
insert into grow select i, (i::bigint * 7919 % 100003)::int, 'row number ' || i from generate_series(1, $1) i;
--: insert_select
insert into grow_copy select * from grow;
--: update_all
update grow set k = k + 1;
--: create_index
create index on grow (k);
--: delete_tenth_indexed
delete from grow where id <= $1 / 10;
--: delete_all
delete from grow_copy;
--: count_after
select (select count(*) from grow_copy), count(*), sum(k) from grow;
--: -
drop table grow, grow_copy;
SQL
}

wide() {
    cat <<SQL
drop table if exists grow_wide;
create table grow_wide (id int primary key, $(each 999 'c& int' ,));
--: wide_insert
insert into grow_wide select i, $(each 999 'i + &' ,) from generate_series(1, $1) i;
--: wide_update
update grow_wide set c500 = c500 + 1;
--: wide_read
select $(each 999 'sum(c&)' +) from grow_wide;
--: -
drop table grow_wide;
SQL
}

plan_clique() {
    echo "--: plan_$1_joined"
    seq "$1" | awk '{ from = from (NR > 1 ? ", " : "") "grow_" NR
            for (i = 1; i < NR; i++) where = where " and grow_" i ".k < grow_" NR ".id + " i * NR }
        END { print "select count(*) from " from " where true" where ";" }'
}

tables() {
    echo "--: create_tables"
    each "$1" 'create table grow_& (id int primary key, k int);' '\n'
    echo "--: insert_each_table"
    each "$1" 'insert into grow_& values (&, 0);' '\n'
    plan_clique 8
    plan_clique 10
    echo "--: drop_tables"
    each "$1" 'drop table grow_&;' '\n'
}

bad=0
for n in $SIZES; do
    { narrow "$n"; wide $((n / 100)); tables $((n < 5000 ? 10 : n / 500)); } |
        measure_all "bench=growth rows=$n" 0 "$A/$n" || bad=1
    for answer in "$A/$n"/*.out; do mv "$answer" "$A/$n-${answer##*/}"; done
done
exit $bad
