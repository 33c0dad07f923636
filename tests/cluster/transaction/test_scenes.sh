#!/bin/sh
# Runs the transcripts in scenes/ with tests/sql/iso.c. They use sessions on several nodes while
# nodes are paused, killed and restarted. iso calls this script for each node command, which is
# `sleep SECONDS`, or pause, resume, kill or start with a node number. start accepts several.
#
# With REMOTE=1, the node of the session under test leads nothing when a scene starts, and the
# tables have five tablets and scattered updates.
. "$(dirname "$0")/../support/common.sh"
if [ -n "${SCENE_DIR:-}" ]; then
    trap - EXIT # The cluster belongs to the calling script, so do not stop it on exit.
    DIR=$SCENE_DIR
    export BUILD="$SCENE_BUILD"
    case $1 in
    sleep) sleep "$2" ;;
    pause) pause_node "$2" ;;
    resume) kill -CONT "$(node_pid "$2")" ;;
    kill) kill_node "$2" ;;
    start)
        shift
        for n; do start_node "$n"; done
        for n; do
            until sql -c 'SELECT 1' "$(node_url "$n")" >/dev/null 2>&1; do sleep 0.05; done
        done
        ;;
    *) exit 1 ;;
    esac
    exit
fi
use_ram_disk
[ -z "${REMOTE:-}" ] || export SETTINGS='rebalance_delay = -1'
start_cluster "$1"
for scene in tests/cluster/transaction/scenes/${SCENE:-*}.iso; do
    case $scene in
    # These scenes kill node 3 during a transaction, which would fail if that node were its leader.
    *_behind_restart.iso) follower=3 ;;
    *_behind_pause.iso) follower=${REMOTE:+3} ;;
    *) follower=${REMOTE:+1} ;;
    esac
    if [ -n "$follower" ]; then
        eventually status node drain "$follower" --wait
        eventually status node recommission "$follower"
    fi
    SCENE_DIR=$DIR SCENE_BUILD=$1 "$1/tests/sql/iso" ${REMOTE:+--tablets 5} --nodes "$0" --url "$URLS" "$scene" >"$DIR/said"
    round_is "$(basename "$scene"): $(cat "$DIR/said")" $?
    wait_healthy || exit 1
done
# Nodes that a transcript started are not children of this script, so stop them explicitly.
for n in 1 2 3; do
    stop_node "$n"
done
end_rounds
