#!/bin/sh
# A backup holds one long row at a time, however many tablets it reads at once.
. "$(dirname "$0")/../support/common.sh"
OPTIMIZATIONS=${OPTIMIZATIONS:+$OPTIMIZATIONS,}backup_parallel_tablets=normal,backup_response_bytes=normal
# A sanitizer keeps freed memory.
case ${1%/} in */asan | */tsan) IS_MEASURED=false ;; *) IS_MEASURED=true ;; esac
! $IS_MEASURED || export SETTINGS='process_mem_limit = 256MB'
NODES=1 start_cluster "$1"
ROW_MB=12
sum_of() { q "SELECT count(*), sum(hashtext(id || body)) FROM $1"; }
peak_mb() {
    python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True, stdout=sys.stderr)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10)' "$@"
}

q 'CREATE TABLE document (id int PRIMARY KEY, body text) WITH (tablets = 4);
    INSERT INTO document SELECT i, md5(i::text) FROM generate_series(100, 2000) i'
idle_mb=$(peak_mb "$BUILD/cairnctl" backup create "$DIR/backup" --url "$(node_http 1)")
for id in $(seq 12); do
    q "INSERT INTO document VALUES ($id, repeat(md5('$id'), $ROW_MB * 32768))"
done

for folder in backup full; do
    used_mb=$(peak_mb "$BUILD/cairnctl" backup create "$DIR/$folder" --url "$(node_http 1)")
    echo "$folder took $used_mb MB, and $idle_mb MB without long rows"
    ! $IS_MEASURED || check "$folder holds few long rows" 1 $((used_mb - idle_mb < 4 * ROW_MB))
done

backups=''
for n in 1 2 3; do
    status backup create "$DIR/parallel$n" --pace 100 >"$DIR/parallel$n.out" 2>&1 &
    backups="$backups $!"
done
for pid in $backups; do
    wait "$pid"
    check 'the node has room for three backups at once' 0 $?
done

for folder in backup full; do
    ends 0 "restored public.${folder}_copy" restore "$DIR/$folder" --table document --as "${folder}_copy"
    check "the rows of $folder" "$(sum_of document)" "$(sum_of "${folder}_copy")"
done
end_rounds
