#!/usr/bin/env python3
"""Measures an HNSW index on local servers: Cairn, or PostgreSQL with pgvector.

The vectors and the queries are files in the fvecs format: each vector is a 32-bit count followed by
that many floats. Times are the CPU time of all processes of a server. Those of builds and loads last
until the server is idle again. Recall is that of the nearest ten, against an exact search by NumPy.
Queries are sent as text, to each URL of a server in turn.

Steps:
  build     loads the table "vectors", and builds its index
  query     searches with default settings
  sweep     searches with several values of hnsw.ef_search
  filter    searches the 1 % of the rows that have one tag; pgvector uses its iterative scan
  updates   changes a tenth of the vectors, and goes on changing them between searches
  grow      creates the index on an empty table, fills it with COPY, and searches
  replace   indexes two thirds of the vectors, replaces half of those with the rest, and searches
"""
import argparse
import io
import itertools
import math
import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import psycopg2

OPERATORS = {"l2": "<->", "cosine": "<=>", "ip": "<#>"}
STEPS = "build,query,sweep,filter,updates,grow,replace"
NEAREST, TAGS, COPY_ROWS, QUERIES = 10, 100, 5000, 300
Array = Any
Curve = list[tuple[float, float]]


def read_vectors(path: str) -> Array:
    dimensions = int(np.fromfile(path, "<i4", 1)[0])
    return np.memmap(path, "<f4", "r").reshape(-1, dimensions + 1)[:, 1:]


def format_vector(vector: Array) -> str:
    return "[" + ",".join(f"{x:.7g}" for x in vector.tolist()) + "]"


def cpu_seconds(pid: int) -> float:
    """Returns the time of a process and of its running and ended children."""
    try:
        own = time.clock_gettime(~pid << 3 | 2)  # This is Linux's clock_getcpuclockid.
        ended = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15]
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    except OSError:
        return 0.0  # A child has just ended.
    ticks = sum(map(int, ended))
    return own + ticks / os.sysconf("SC_CLK_TCK") + sum(cpu_seconds(int(c)) for c in children)


class Benchmark:
    def __init__(self, options: argparse.Namespace, label: str, urls: str, pids: str) -> None:
        self.options, self.label = options, label
        self.pids = [int(pid) for pid in pids.split(",")]
        self.cursors = [psycopg2.connect(url).cursor() for url in urls.split(",")]
        for cursor in self.cursors:
            cursor.connection.autocommit = True
        self.vectors = read_vectors(options.vectors)[: options.rows]
        self.queries = read_vectors(options.queries)[:QUERIES]
        self.ids = np.arange(len(self.vectors))
        self.is_cairn = "Cairn" in self.run("SELECT version()")
        self.curve: Curve = []
        self.run("CREATE EXTENSION IF NOT EXISTS vector")

    def run(self, statement: str) -> Any:
        self.cursors[0].execute(statement)
        return self.cursors[0].fetchone()[0] if self.cursors[0].description else None

    def configure(self, name: str, value: object) -> None:
        for cursor in self.cursors:
            cursor.execute(f"SET {name} = {value}")

    def report(self, step: str, figures: str) -> None:
        print(f"{self.label:<12} {step:<10} {figures}", flush=True)

    def cpu(self) -> float:
        return sum(map(cpu_seconds, self.pids))

    def cpu_when_idle(self) -> float:
        before, now = -math.inf, self.cpu()
        while now - before > 0.04 * len(self.pids):
            time.sleep(2)
            before, now = now, self.cpu()
        return before

    def create_table(self) -> None:
        tablets = self.options.tablets if len(self.pids) > 1 else None
        self.run("DROP TABLE IF EXISTS vectors")
        self.run(f"CREATE TABLE vectors (id int PRIMARY KEY, tag int, v vector({self.vectors.shape[1]}))"
                 + (f" WITH (tablets = {tablets})" if tablets else ""))

    def create_index(self) -> None:
        self.run(f"CREATE INDEX nearest ON vectors USING hnsw (v vector_{self.options.metric}_ops)")

    def copy(self, ids: Array) -> None:
        dimensions = self.vectors.shape[1]
        for start in range(0, len(ids), COPY_ROWS):
            part = ids[start : start + COPY_ROWS]
            fields = [3, 4, part, 4, part % TAGS, 4 + 4 * dimensions, dimensions, 0, self.vectors[part]]
            rows = np.zeros(len(part), f">i2,>i4,>i4,>i4,>i4,>i4,>i2,>i2,({dimensions},)>f4")
            for name, field in zip(rows.dtype.names, fields):
                rows[name] = field
            data = b"PGCOPY\n\xff\r\n\0" + bytes(8) + rows.tobytes() + b"\xff\xff"
            self.cursors[0].copy_expert("COPY vectors FROM STDIN BINARY", io.BytesIO(data), 1 << 16)

    def find_nearest(self, ids: Array) -> list[set[int]]:
        best_scores, best_ids = [], []
        for part in np.array_split(ids, len(ids) // COPY_ROWS + 1):
            rows = self.vectors[part]
            scores, squares = -self.queries @ rows.T, (rows * rows).sum(1)
            if self.options.metric != "ip":
                scores = scores + squares / 2 if self.options.metric == "l2" else scores / squares**0.5
            best = scores.argpartition(NEAREST)[:, :NEAREST]
            best_scores.append(np.take_along_axis(scores, best, 1))
            best_ids.append(part[best])
        best = np.hstack(best_scores).argsort()[:, :NEAREST]
        return [set(row) for row in np.take_along_axis(np.hstack(best_ids), best, 1).tolist()]

    def search(self, step: str, nearest: list[set[int]], seconds: float, where: str = "",
               between: Callable[[], None] = lambda: None) -> tuple[float, float]:
        """Returns milliseconds and recall. `between` runs after each 20 queries and is not timed."""
        order = f"ORDER BY v {OPERATORS[self.options.metric]}"
        statements = [f"SELECT id FROM vectors {where} {order} '{format_vector(query)}' LIMIT {NEAREST}"
                      for query in self.queries]
        cursors, end = itertools.cycle(self.cursors), time.monotonic() + seconds
        spent, count, returned, found = 0.0, 0, 0, 0
        while count < len(statements) or time.monotonic() < end:
            start = self.cpu()
            for cursor in itertools.islice(cursors, 20):
                cursor.execute(statements[count % len(statements)])
                returned += cursor.rowcount
                found += len(nearest[count % len(statements)] & {row[0] for row in cursor})
                count += 1
            spent += self.cpu() - start
            between()
        ms, recall = 1000 * spent / count, 100 * found / count / NEAREST
        self.report(step, f"{ms:.3f} ms, recall {recall:.1f} %, {returned / count:.1f} rows")
        return ms, recall

    def build(self) -> None:
        self.create_table()
        self.copy(self.ids)
        self.run("ANALYZE vectors")
        start = self.cpu_when_idle()
        self.create_index()
        spent, size = self.cpu_when_idle() - start, self.run("SELECT pg_relation_size('nearest')")
        self.report("build", f"{spent:.2f} s, {size / 1e6:.1f} MB")

    def query(self) -> None:
        self.search("query", self.find_nearest(self.ids), self.options.seconds)

    def sweep(self) -> None:
        nearest = self.find_nearest(self.ids)
        for value in ([2, 5, 10, 20, 30, 40, 80] if self.is_cairn else [10, 15, 20, 40, 80, 120, 200]):
            self.configure("hnsw.ef_search", value)
            self.curve.append(self.search(f"ef={value}", nearest, self.options.seconds / 7))
        self.configure("hnsw.ef_search", "DEFAULT")

    def filter(self) -> None:
        if not self.is_cairn:
            self.configure("hnsw.iterative_scan", "strict_order")
        self.search("filter", self.find_nearest(self.ids[7::TAGS]), self.options.seconds, "WHERE tag = 7")
        self.configure("hnsw.iterative_scan", "DEFAULT")

    def updates(self) -> None:
        # Each update changes the stored value, but too little to change the nearest rows.
        factors = itertools.cycle(format_vector(np.full(self.vectors.shape[1], factor))
                                  for factor in (1.00001, 0.99999))
        random = np.random.default_rng(1)

        def update(count: int) -> None:
            ids = ",".join(map(str, random.choice(self.ids, count)))
            self.run(f"UPDATE vectors SET v = v * '{next(factors)}' WHERE id IN ({ids})")

        for _ in range(len(self.ids) // 1000):
            update(100)
        self.search("updates", self.find_nearest(self.ids), self.options.seconds, between=lambda: update(5))

    def grow(self) -> None:
        self.create_table()
        self.create_index()
        start = self.cpu_when_idle()
        self.copy(self.ids)
        self.report("copy", f"{1000 * (self.cpu_when_idle() - start) / len(self.ids):.3f} ms for a row")
        self.search("grown", self.find_nearest(self.ids), self.options.seconds)

    def replace(self) -> None:
        third = len(self.ids) // 3
        self.create_table()
        self.copy(self.ids[: 2 * third])
        self.create_index()
        self.run(f"DELETE FROM vectors WHERE id < {third}")
        self.copy(self.ids[2 * third :])
        self.cpu_when_idle()
        self.search("replaced", self.find_nearest(self.ids[third:]), self.options.seconds)


def draw_chart(title: str, curves: dict[str, Curve]) -> str:
    """Returns an SVG image of recall from 80 % upward against time."""
    curves = {label: [point for point in curve if point[1] >= 80] for label, curve in curves.items()}
    ms_max = math.ceil(2 * max(ms for curve in curves.values() for ms, _ in curve)) / 2
    lines = ['<svg xmlns="http://www.w3.org/2000/svg" width="480" height="320" font-family="sans-serif"'
             ' font-size="12" text-anchor="middle"><rect width="480" height="320" fill="white"/>',
             f'<text x="255" y="18">{title}: recall of the nearest ten</text>',
             '<text x="255" y="310">CPU time of a query (ms)</text>']
    lines += [f'<path d="M55 {270 - 60 * i}h400" stroke="#ddd"/>'
              f'<text x="30" y="{274 - 60 * i}">{80 + 5 * i} %</text>' for i in range(5)]
    lines += [f'<text x="{55 + 80 * i}" y="288">{ms_max * i / 5:g}</text>' for i in range(6)]
    colors = itertools.cycle(["#0072b2", "#d55e00", "#009e73"])
    for i, ((label, curve), color) in enumerate(zip(curves.items(), colors)):
        points = [(round(55 + 400 * ms / ms_max), round(30 + 12 * (100 - recall))) for ms, recall in curve]
        path = " ".join(f"{x},{y}" for x, y in points)
        lines.append(f'<g fill="{color}"><polyline points="{path}" fill="none" stroke="{color}"/>')
        lines += [f'<circle cx="{x}" cy="{y}" r="3"/>' for x, y in points]
        lines.append(f'<text x="400" y="{228 + 16 * i}">{label}</text></g>')
    return "\n".join(lines + ["</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("vectors")
    parser.add_argument("queries")
    parser.add_argument("metric", choices=OPERATORS)
    parser.add_argument("--server", nargs=3, action="append", required=True, metavar=("LABEL", "URLS", "PIDS"),
                        help="a server to measure; separate its nodes with commas")
    parser.add_argument("--steps", default=STEPS, help="default: %(default)s")
    parser.add_argument("--rows", type=int, help="use only the first vectors")
    parser.add_argument("--tablets", type=int, default=12, help="for several nodes (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=30, help="of searches in a step (default: %(default)s)")
    parser.add_argument("--chart", type=Path, help="write the sweep to this SVG file")
    options = parser.parse_args()
    steps = options.steps.split(",")
    if not set(steps) <= set(STEPS.split(",")) or (options.chart and "sweep" not in steps):
        parser.error(f"the steps are {STEPS}, and a chart needs the sweep")
    benchmarks = [Benchmark(options, *server) for server in options.server]
    for step, benchmark in itertools.product(steps, benchmarks):
        getattr(benchmark, step)()
    if options.chart:
        options.chart.write_text(draw_chart(Path(options.vectors).stem, {b.label: b.curve for b in benchmarks}))


if __name__ == "__main__":
    main()
