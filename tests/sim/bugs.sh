#!/bin/sh
# bugs.sh verifies that the simulators can fail. It enables injected bugs in the code under test,
# one at a time, and a simulator must detect each of them.
#
#   tests/sim/bugs.sh BUILD_DIR          all injected bugs, which takes minutes
#   tests/sim/bugs.sh BUILD_DIR named    only the classic bugs of distributed databases;
#                                        part of make test-long
#
# PART=I/N selects the Ith of N parts of the bugs.
# It ends with "N passed, N failed", which counts the detected and the missed bugs.
set -u
B=${1:?usage: tests/sim/bugs.sh BUILD_DIR [named]}/tests/sim
found=0
missed=0
listed=0
: "${PART:=1/1}"

# hunt WHAT COMMAND... runs a command that exits with 0 if it detected the bug. An unknown name of a
# bug is a miss.
hunt() {
    listed=$((listed + 1))
    [ $((listed % ${PART#*/} + 1)) -eq "${PART%/*}" ] || return 0

    what=$1
    shift
    if out=$("$@" 2>&1) && ! echo "$out" | grep -q '^0 of 0 '; then
        found=$((found + 1))
        echo "found   $what: $(echo "$out" | grep -m 1 seed | sed 's/^[^ ]* *//; s/  */ /g')"
    else
        missed=$((missed + 1))
        echo "MISSED  $what"
        echo "$out" | tail -n 5
    fi
}
raft() { hunt "raft: $1" "$B/raft_sim" --bug "$1" --hunt "$2"; }
txn() { hunt "transactions: $1" "$B/kv_sim" --seeds "1..$2" --bug "$1"; }
# Injects a bug of storage/txn/entry/txn_fault.h that the cluster simulator's SQL clients must
# detect. A seed counts only if a checker or an assertion reports it, and it passes without the bug.
cluster() { hunt "cluster: $1" detect_in_cluster "$2" "$3" "${4:-}"; }
# shellcheck disable=SC2086 # The options are several words.
detect_in_cluster() { # FAULT_BITS SEED_COUNT OPTIONS
    for seed in $(seq "$2"); do
        said=$("$B/cluster_sim" --seeds "$seed..$seed" --fault "$1" $3 2>&1) && continue
        echo "$said"
        echo "$said" | grep -v 'the process died' | grep -qE "^seed $seed: |Assertion .* failed" &&
            "$B/cluster_sim" --seeds "$seed..$seed" ${3%--store-bug*}
        return
    done
    return 1
}

raft ack_before_sync 100
raft vote_not_persisted 100
raft commit_old_term 6000
raft two_changes_at_once 1000
txn lost-prepare 100
txn lock-only-left-out 3000
txn forbid-in-memory 1500
txn stale-lease-read 1500
txn provisional-snapshot-kept 500
txn unasked-groups-certain 500
txn locked-ahead-unchanged 100
txn claim-unseen 3000
txn own-delete-unseen 300
txn held-after-delete 300
txn held-after-rollback 300
txn key-above-snapshot 300
txn adopts-void 300
txn trail-unread 300
txn stamps-unawaited 100
txn marks-forgiven 200
txn heir-releases 400
txn gateway-unfenced 1500
txn stale-grant-accepted 800
txn commit-uncovered 300
txn read-uncovered 2000
txn untracked-writers-ignored 300
txn snapshot-unbounded 100
for bug in read-index-unapplied closes-above-commits read-lease-unrevoked read-lease-forgotten read-lease-late-grant \
    staleness-unbounded follower-skips-own-writes; do
    txn $bug 500
done
cluster newer-unchecked 512 2
cluster lists-void-kept 16384 1 "--lists --big"
if [ "${2:-all}" = all ]; then
    for bug in lease_from_receipt ignore_support snapshot_regresses append_aba grant_after_boot lease_after_transfer \
        read_old_round quarantined_votes reset_not_written vote_any_log truncate_always leader_counts_unsynced \
        lease_before_own_entry read_limit_forgotten votes_by_what_is_left conf_survives_cut no_joint_step \
        change_before_own_entry conf_not_recovered snapshot_conf_ignored floor_not_passed_on sole_limit_forgotten \
        early_voter floor_not_handed_on; do
        raft $bug 50000
    done
    for bug in publish-late no-marker outcome-unchecked abort-early locks-unchecked newer-unchecked no-restart \
        prepared-dropped void-kept kept-dropped gates-in-memory writers-passed; do
        txn $bug 1500
    done
    for bug in batch-ignores-conflict tentative-writes-kept scan-passes-buffer rollback-drops-buffer lost-response-aborts; do
        txn $bug 500
    done
    hunt "stores: all four of store_sim" "$B/store_sim" --hunt 300
    hunt "stores: kept-file-omitted" "$B/store_sim" --scenes 1 --bug 1024
    hunt "stores: reuse-unpinned" "$B/store_sim" --scenes 1 --bug 2048
    hunt "stores: source-ahead" "$B/store_sim" --scenes 200 --only "under faults" --bug 1048576
    hunt "stores: source-forgotten" "$B/store_sim" --scenes 200 --only "under faults" --bug 2097152
    hunt "stores: trims-ahead" "$B/store_sim" --scenes 200 --only "under faults" --bug 4194304
    cluster locks-unchecked 256 60 --lists
    cluster ticket-unasked $((1 << 46)) 3 --forwarding
    cluster ticket-unconfirmed $((1 << 47)) 5 --forwarding
    cluster distant-unasked $((1 << 46)) 5 --distant
    cluster lists-stamps-unawaited 2097152 4 --lists
    cluster lists-lease-unrevoked $((1 << 56)) 4 "--lists --optimizations eager --ms 2000"
    cluster copy-keeps-deleted 262144 30 "--changes tablets"
    cluster copy-newest-only $((1 << 50)) 5 "--changes tablets"
    cluster copy-keeps-hash $((1 << 51)) 30 "--changes colocate"
    cluster copy-forgets-gaps $((1 << 52)) 3 --gaps
    cluster gaps-unchecked $((1 << 53)) 2 --gaps
    cluster shed-early 0 20 "--members --store-bug 64"
    cluster recovery-drops-tail 0 12 "--recovery --store-bug 32768"
    cluster mend-short 0 60 "--damage --store-bug 128"
    cluster adopts-unflushed 0 30 "--big --store-bug 512"
    cluster adopts-outdated 33554432 10 "--big --changes all"
    cluster finalize-unasked 0 30 "--versions --store-bug 256"
    cluster ceiling-unlogged 0x2000000000000000 10 --sequence
    cluster counter-outdated 0x4000000000000000 3 --sequence
    cluster counter-unpaused 0x8000000000000000 3 --sequence
    cluster history-unwaited 524288 30 --backup
fi
echo "$found passed, $missed failed"
[ "$missed" -eq 0 ]
