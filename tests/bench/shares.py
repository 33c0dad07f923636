#!/usr/bin/env python3
"""Measures how fairly a node divides its CPU time among roles, and exits with 1 if it misses a target.

Lookups: four sessions read rows by key, alone and beside 24 sessions of another role whose queries
take 1, 5, 70 or 5,000 ms. The lookups must keep a quarter of their rate.

Weights: two roles with weights of 3 to 1 run the same query in 8 and 24 sessions. The numbers of
their completed queries must be within a fifth of that ratio.
"""
import argparse
import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile
import time
from typing import Iterator

ROWS = 20000
LOOKUP = f"\\set id random(1, {ROWS})\nSELECT v FROM t WHERE id = :id"
SETUP = f"""CREATE ROLE reports LOGIN; CREATE ROLE shop LOGIN;
CREATE TABLE t (id int PRIMARY KEY, v text); GRANT SELECT ON t TO PUBLIC;
INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, {ROWS}) g; ANALYZE t;"""


def make_report(rows: int) -> str:
    if rows <= ROWS:
        return f"SELECT max(md5(v)) FROM t WHERE id <= {rows}"
    return f"SELECT max(md5(a.v || b.id)) FROM t a, t b WHERE b.id <= {round(rows / ROWS)}"


class Node:
    def __init__(self, folder: pathlib.Path, port: int) -> None:
        self.folder, self.port = folder, port

    def url(self, role: str = "cairn") -> str:
        return f"postgresql://{role}@127.0.0.1:{self.port}/cairn?sslmode=disable"

    def sql(self, text: str) -> str:
        command = ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", self.url()]
        return subprocess.run(command, input=text, text=True, check=True, stdout=subprocess.PIPE).stdout

    @contextlib.contextmanager
    def load(self, role: str, clients: int, query: str) -> Iterator[None]:
        script = self.folder / f"{role}.sql"
        script.write_text(f"{query};\n")
        sessions = f"FROM pg_stat_activity WHERE usename = '{role}'"
        command = ["pgbench", "-n", "-c", str(clients), "-T", "86400", "-f", str(script), self.url(role)]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as run:
            try:
                while run.poll() is None and int(self.sql(f"SELECT count(*) {sessions}")) < clients:
                    time.sleep(0.05)
                yield
                if run.poll() is not None:
                    sys.exit("shares.py: pgbench has failed")
            finally:
                run.kill()
        while self.sql(f"SET client_min_messages = error; SELECT pg_terminate_backend(pid) {sessions}"):
            time.sleep(0.05)

    def measure(self, seconds: float) -> list[float]:
        """Returns the queries per second of the roles shop and reports."""
        sample = """SELECT extract(epoch FROM clock_timestamp()),
            coalesce(sum(calls) FILTER (WHERE userid = 'shop'::regrole), 0),
            coalesce(sum(calls) FILTER (WHERE userid = 'reports'::regrole), 0) FROM cairn_node_stat_statements;"""
        lines = self.sql(f"SELECT pg_sleep({seconds / 4}); {sample} SELECT pg_sleep({seconds}); {sample}").split()
        elapsed, *counts = (float(b) - float(a) for a, b in zip(lines[0].split("|"), lines[1].split("|")))
        return [count / elapsed for count in counts]

    def calibrate(self) -> float:
        """Returns the number of rows for which a report takes one millisecond."""
        output = self.sql("SET max_parallel_workers_per_gather = 0;\n\\timing on\n" + f"{make_report(ROWS)};\n" * 10)
        return ROWS / min(float(ms) for ms in re.findall(r"Time: ([\d.]+)", output))


@contextlib.contextmanager
def start_node(build: str, port: int, cores: int) -> Iterator[Node]:
    with tempfile.TemporaryDirectory() as folder:
        node = Node(pathlib.Path(folder), port)
        command = [f"{build}/cairnd", "start", "--store", f"{folder}/store", "--socket-dir", folder,
                   "--sql", f"127.0.0.1:{port}", "--rpc", f"127.0.0.1:{port + 1}", "--http", f"127.0.0.1:{port + 2}",
                   "--cores", str(cores)]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
            try:
                while subprocess.run(["pg_isready", "-q", "-d", node.url()], check=False).returncode:
                    if server.poll() is not None:
                        sys.exit("shares.py: the node did not start")
                    time.sleep(0.1)
                node.sql(SETUP)
                yield node
            finally:
                server.kill()


def measure_node(node: Node, seconds: float) -> bool:
    rows_per_ms, is_met = node.calibrate(), True
    with node.load("shop", 4, LOOKUP):
        alone = node.measure(seconds)[0]
        print(f"  lookups alone: {alone:.0f}/s")
        for ms in (1, 5, 70, 5000):
            with node.load("reports", 24, make_report(round(ms * rows_per_ms))):
                lookups, reports = node.measure(seconds)
            print(f"  beside queries of {ms} ms ({reports:.0f}/s): {lookups:.0f}/s, {lookups / alone:.0%}")
            is_met &= lookups >= alone / 4
    node.sql("ALTER ROLE shop SET cpu_weight = 300")
    for ms in (1, 5):
        query = make_report(round(ms * rows_per_ms))
        with node.load("shop", 8, query), node.load("reports", 24, query):
            heavier, lighter = node.measure(seconds)
        ratio = heavier / lighter if lighter else float("inf")
        print(f"  weights of 3 to 1, queries of {ms} ms: {heavier:.0f}/s and {lighter:.0f}/s, {ratio:.2f} to 1")
        is_met &= abs(ratio / 3 - 1) <= 0.2
    return is_met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", help="the build directory")
    parser.add_argument("port", type=int, help="the first of three free ports")
    parser.add_argument("--seconds", type=float, default=5, help="the length of each measurement")
    parser.add_argument("--cores", type=int, nargs="+", default=[1, 2], help="the sizes of the node")
    options = parser.parse_args()
    is_met = True
    for cores in options.cores:
        print(f"--cores {cores}")
        with start_node(options.build, options.port, cores) as node:
            is_met &= measure_node(node, options.seconds)
    sys.exit(0 if is_met else "shares.py: a target was missed")


if __name__ == "__main__":
    main()
