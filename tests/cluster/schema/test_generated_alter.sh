#!/bin/sh
# A random ALTER TABLE (generated_alter.awk) has PostgreSQL's effect in every way that it can run:
#
#   locking   in a transaction that has locked the table
#   online    alone
#   block     in a transaction, after a first one has been rolled back
#   job       as a job whose node is killed, and that the client repeats before it is resumed
#   lost      in a transaction whose node is killed, and that the client repeats
#
# SEEDS is a range such as 1..200. Each seed and way has a schema of its own.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
: "${SEEDS:=1..10}" "${NODES:=1}" "${WAYS:=locking online block job lost}" "${PGBIN:=/usr/lib/postgresql/15/bin}"
: "${OPTIMIZATIONS:=online_rewrite_bytes=0,rewrite_step_rows=64}"
SEEDS_PER_KILL=20
use_ram_disk
start_cluster "$1"
[ -x "$PGBIN/initdb" ] || skip 'PostgreSQL 15 is not installed'
start_postgres 'fsync = off'
url=$(node_url 1)

contents="SELECT count(*), md5(string_agg(r, '' ORDER BY r COLLATE \"C\")) FROM (SELECT concat(tableoid::regclass, t) r FROM t) r;
    SELECT attname, format_type(atttypid, atttypmod), attnotnull FROM pg_attribute
        WHERE attrelid = 't'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum;
    SELECT conname, convalidated FROM pg_constraint WHERE conrelid = 't'::regclass ORDER BY 1"

load_seed() { { read -r setup && read -r alter && read -r count; } <"$DIR/$seed.sql"; }
# play SQL... runs the statements in the schema of $seed and $way.
play() {
    [ "$way" = postgres ] && at=$SOURCE || at=$url
    printf '%s;\n' "SET client_min_messages = error; SET search_path = ${way}_$seed" "$@" |
        sql -v ON_ERROR_STOP=0 -v VERBOSITY=sqlstate "$at" 2>&1
}
create() {
    objects=$setup
    [ "$way" = postgres ] || objects=$(echo "$setup" | sed 's,/\*sharded\*/,WITH (tablets = 3),')
    said=$(play BEGIN "CREATE SCHEMA ${way}_$seed" "$objects COMMIT")
    [ -z "$said" ] || check "seed $seed: $objects" '' "$said"
}
before_kill() {
    case $way in
    postgres | online) play "$alter" ;;
    locking) play BEGIN 'LOCK t' "$alter" COMMIT ;;
    block) play BEGIN "$alter" ROLLBACK BEGIN "$alter" COMMIT | uniq ;;
    job) play 'SET detach_jobs = on; SET debug_job_hold_percent = 1' "$alter" ;;
    lost) { play 'SET debug_job_hold_percent = 1' BEGIN "$alter" >/dev/null; echo >>"$DIR/ended"; } & ;;
    esac
}
after_kill() {
    case $way in
    lost) play BEGIN "$alter" COMMIT ;;
    job)
        id=$(play "SELECT id FROM cairn_jobs WHERE relid IN (to_regclass('t'), to_regclass('t1')) AND state = 'paused'")
        [ -z "$id" ] || play BEGIN "$alter" COMMIT "SELECT cairn_job_resume($id), cairn_job_wait($id)" >/dev/null
        ;;
    esac
    play "$contents"
}
# Several parts of a statement can fail in any order, and a job's error does not reach its client.
outcome() {
    if [ "$way" = job ]; then grep -v ERROR; elif [ "$count" -gt 1 ]; then sed 's/ERROR.*/ERROR/'; else cat; fi <"$1" | paste -sd ' '
}
has_no_job() { [ "$(job_sql "SELECT count(*) FROM cairn_jobs WHERE finished IS NULL AND $1")" = 0 ]; }
is_quiet() {
    has_no_job "coalesce(phase, '') NOT LIKE 'held by %'" &&
        [ $(($(job_sql "SELECT count(*) $jobs_in 'lost%'") + $(wc -l <"$DIR/ended"))) = "$clients" ]
}
jobs_in='FROM cairn_jobs, pg_class c WHERE finished IS NULL AND c.oid = relid AND relnamespace::regnamespace::text LIKE'

run_seeds() {
    clients=0
    : >"$DIR/ended"
    for seed; do
        awk -v seed="$seed" -f "$(dirname "$0")/generated_alter.awk" >"$DIR/$seed.sql" && load_seed || exit 1
        for way in postgres $WAYS; do
            create
            before_kill >"$DIR/$seed.$way"
            [ "$way" != lost ] || clients=$((clients + 1))
        done
    done
    eventually is_quiet
    job_sql "SELECT cairn_job_pause(id) $jobs_in 'job%'" >/dev/null
    job_restart_all
    eventually has_no_job "state <> 'paused'"
    for seed; do
        load_seed
        for way in postgres $WAYS; do
            after_kill >>"$DIR/$seed.$way"
            [ "$way" = postgres ] ||
                check "seed $seed, $way: $alter" "$(outcome "$DIR/$seed.postgres")" "$(outcome "$DIR/$seed.$way")"
        done
        # The statement has left indexes and constraints that agree with the rows.
        check "seed $seed, cairn_check: $alter" '' "$(job_sql "BEGIN; SELECT r FROM pg_class, cairn_check(oid::regclass) r
            WHERE relkind = 'r' AND relname LIKE 't%' AND relnamespace::regnamespace::text LIKE '%\\_$seed' AND r ->> 'ok' <> 'true'" 2>&1)"
        for way in $WAYS; do echo "DROP SCHEMA ${way}_$seed CASCADE;"; done | sql "$url" 2>/dev/null
    done
}

for first in $(seq "${SEEDS%..*}" $SEEDS_PER_KILL "${SEEDS#*..}"); do
    # shellcheck disable=SC2046
    run_seeds $(seq "$first" "${SEEDS#*..}" | head -n $SEEDS_PER_KILL)
done
job_sql "SELECT count(*) || ' jobs ' || state FROM cairn_jobs GROUP BY state"
end_rounds
