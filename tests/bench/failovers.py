#!/usr/bin/env python3
"""Counts the errors of clients that never retry while other nodes are drained and killed.

In each round, pgbench runs READ COMMITTED transactions of up to two seconds through two of three
nodes. The third node leads some of their data, and is drained and stopped, or killed, at a random
moment. One set of clients uses distinct rows. The other increments three shared rows, and computes
the new values at the client. The exit status is 1 if a transaction fails or an update is lost.
"""
import argparse
import collections
import pathlib
import random
import re
import subprocess
import sys
import time

from scaling import Cluster, start_cluster

NODES, CLIENTS, ROUND_SECONDS = 3, 8, 3
SCHEMA = """CREATE TABLE {name} (id int PRIMARY KEY, n int) WITH (tablets = 6);
INSERT INTO {name} SELECT generate_series(0, 99), 0;
CREATE TABLE {name}_entry (id bigserial PRIMARY KEY, owner int REFERENCES {name}) WITH (tablets = 6);"""
SCRIPT = r"""\set id {row}
\set pause random_exponential(0, {pause_ms}, 3)
BEGIN;
SELECT n FROM {name} WHERE id = :id FOR UPDATE \gset
INSERT INTO {name}_entry (owner) VALUES (:id);
\sleep :pause ms
UPDATE {name} SET n = :n + 1 WHERE id = :id;
\sleep :pause ms
COMMIT;
"""
# The row that a client chooses, and the longest of its two pauses.
WORKLOADS = {"distinct_rows": (":first + :client_id", 1000), "shared_rows": ("random(0, 2)", 200)}


def control(args: argparse.Namespace, node: int, *words: str) -> str:
    command = [args.build / "cairnctl", *words, "--url", f"127.0.0.1:{args.port + 200 + node}"]
    return subprocess.run(command, text=True, check=True, capture_output=True).stdout


def run_round(args: argparse.Namespace, cluster: Cluster, is_drain: bool,
              counts: collections.Counter[tuple[str, str]]) -> None:
    tablets = control(args, 0, "tablet", "ls", "distinct_rows", "--plain").splitlines()
    victim = int(random.choice(tablets).split("\t")[4]) - 1
    runs = [(name, subprocess.Popen(
        ["pgbench", "-n", "-c", str(CLIENTS), "-T", str(ROUND_SECONDS), "-D", f"first={node * CLIENTS}",
         "-f", cluster.folder / name, cluster.url(node)], stdout=subprocess.PIPE, text=True))
        for name in WORKLOADS for node in range(NODES) if node != victim]
    time.sleep(random.uniform(0.7, 2))
    process = cluster.nodes[victim]
    if is_drain:
        control(args, victim, "node", "drain", str(victim + 1), "--wait")
        process.terminate()
    else:
        process.kill()
    process.wait()
    for name, run in runs:
        output = run.communicate()[0]
        counts[name, "committed"] += sum(map(int, re.findall(r"actually processed: (\d+)", output)))
        counts[name, "failed"] += sum(map(int, re.findall(r"failed transactions: (\d+)", output)))
        counts[name, "failed"] += run.returncode != 0
    with open(cluster.folder / f"{victim}.log", "ab") as log:
        cluster.nodes[victim] = subprocess.Popen(process.args, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    control(args, victim, "status", "--wait")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=pathlib.Path, help="the folder with cairnd and cairnctl")
    parser.add_argument("port", type=int, help="the first SQL port; the nodes also use ports 100 and 200 above")
    parser.add_argument("--drains", type=int, default=20)
    parser.add_argument("--kills", type=int, default=50)
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    random.seed(args.seed)
    rounds = [True] * args.drains + [False] * args.kills
    random.shuffle(rounds)
    counts: collections.Counter[tuple[str, str]] = collections.Counter()
    is_right = True
    with start_cluster(args, NODES, 2) as cluster:
        for name, (row, pause_ms) in WORKLOADS.items():
            cluster.sql(SCHEMA.format(name=name))
            (cluster.folder / name).write_text(SCRIPT.format(name=name, row=row, pause_ms=pause_ms))
        for number, is_drain in enumerate(rounds, 1):
            run_round(args, cluster, is_drain, counts)
            print(f"round {number} of {len(rounds)} ({'drain' if is_drain else 'kill'}): "
                  f"{sum(counts[name, 'failed'] for name in WORKLOADS)} failed so far", flush=True)
        for name in WORKLOADS:
            committed, failed = counts[name, "committed"], counts[name, "failed"]
            updates, entries = map(int, cluster.sql(f"SELECT sum(n) FROM {name};"
                                                    f"SELECT count(*) FROM {name}_entry").split())
            print(f"{name}: {committed} committed, {failed} failed; found {updates} updates and {entries} entries")
            is_right &= not failed and committed == updates == entries
    return 0 if is_right else 1


if __name__ == "__main__":
    sys.exit(main())
