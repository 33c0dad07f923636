#!/bin/sh
# Runs tests/sql/pg on three nodes and expects PostgreSQL 15's results. A node aborts if a core
# computes for 100 ms without yielding.
#
# With EVERY=N, only every Nth file runs, and each file that mentions parallel execution. With
# SQL_FOLDER=SUBSYSTEM, only the files of that folder run. PART=I/N runs the Ith of N equal parts.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1 OWN_DATABASE=1
STALL_MS=${STALL_MS:-100}
start_cluster "$1"
files=$({
    pg_files | awk -v every="${EVERY:-1}" 'NR % every == 0'
    pg_files | xargs grep -ilE 'parallel|worker| cores'
} | by_file_name)
# shellcheck disable=SC2086
slt_everywhere "$1" $files
