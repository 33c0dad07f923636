#!/usr/bin/python3
"""Compares learning with cost_model = analytic on TPC-DS, with new constants for each execution."""
import argparse
import random
import re
import sys
from dataclasses import dataclass
from pathlib import Path

from learning import CONTROL, LEARNED, cluster, load
from regressions import compare

NOTICEABLE_US = 10000
RATIO_MAX = 3


@dataclass
class Execution:
    name: str
    stream: int
    learned_us: float
    control_us: float


def adapt(name: str, sql: str) -> str:
    """Makes the changes that PostgreSQL 15 needs too."""
    sql = re.sub(r"([-+] *\d+) +days", r"\1", sql).replace("c_last_review_date_sk", "c_last_review_date")
    if level := re.search(r"(grouping\(\w+\)\+grouping\(\w+\)) as lochierarchy", sql):
        sql = sql.replace("when lochierarchy", f"when {level[1]}")
    if name not in ("query2", "query14", "query23", "query49"):
        return sql
    for start in reversed([match.end() for match in re.finditer(r"(?:from|from item,)\s*\((?=\s*select)", sql)]):
        end, depth = start, 1
        while depth:
            depth += {"(": 1, ")": -1}.get(sql[end], 0)
            end += 1
        if re.match(r"\s*(\)|$|where\b|order\b|limit\b)", sql[end:]):
            sql = f"{sql[:end]} unnamed{sql[end:]}"
    return sql


def read_stream(path: Path) -> list[tuple[str, str]]:
    """Returns the names and texts of the statements in a file of dsqgen."""
    queries = re.findall(r"-- start query .*? template (\w+)\.tpl\n(.*?)-- end query", path.read_text(), re.DOTALL)
    return [(name + "b" * i, adapt(name, sql)) for name, text in queries for i, sql in enumerate(text.split(";")[:-1])]


def make_setup(data: Path) -> str:
    schema = (data / "tpcds.sql").read_text().replace("c_last_review_date_sk", "c_last_review_date")
    copies = [f"\\copy {path.stem} FROM '{path}' (DELIMITER '|', NULL '', ENCODING 'LATIN1')" for path in data.glob("*.dat")]
    return "\n".join([schema, *copies, "ANALYZE;"])


def total_ratio(executions: list[Execution]) -> float:
    return sum(e.learned_us for e in executions) / sum(e.control_us for e in executions)


def report(executions: list[Execution]) -> bool:
    """Prints the totals and the outliers, and returns whether learning has kept its limits."""
    long = sorted((e for e in executions if e.learned_us > NOTICEABLE_US), key=lambda e: e.control_us / e.learned_us)
    for e in long[:8]:
        print(f"  {e.name} in stream {e.stream}: {e.learned_us / 1e3:.1f} ms, {e.learned_us / e.control_us:.2f} times the control")
    slow = sum(e.learned_us >= RATIO_MAX * e.control_us for e in long)
    fast = sum(2 * e.learned_us < e.control_us for e in executions if e.control_us > NOTICEABLE_US)
    print(f"{len(executions)} executions take {total_ratio(executions):.3f} of the control's CPU time. "
          f"Above 10 ms, {slow} take {RATIO_MAX} times as long, and {fast} less than half.")
    return total_ratio(executions) <= 1 and not slow


def main() -> None:
    arg = argparse.ArgumentParser(description=__doc__)
    arg.add_argument("dir", type=Path, help="has tpcds.sql, TABLE.dat and streams/query_N.sql, and keeps the loaded data")
    arg.add_argument("--streams", type=int, default=10, help="the executions of each statement")
    arg.add_argument("--only", default="", help="a regular expression for the names of the statements")
    arg.add_argument("--times", type=Path, help="writes all times to this file")
    arg.add_argument("--build", type=Path, default=Path("build"))
    arg.add_argument("--port", type=int, default=7732, help="the first SQL port; those 100 and 200 higher are used too")
    arg.add_argument("--cores", type=int, default=1)
    arg.add_argument("--optimizations", default="normal", help="the node's setting debug_optimizations")
    arg.set_defaults(nodes=1, scale=1)
    a = arg.parse_args()
    load(a, make_setup(a.dir))
    source = random.Random(1)
    executions: list[Execution] = []
    with cluster(a) as s:
        # Stream 0 fills the caches under the formulas, which teach nothing.
        s.ask(CONTROL)
        for stream in range(a.streams + 1):
            for name, sql in read_stream(a.dir / f"streams/query_{stream}.sql"):
                if not re.search(a.only, name):
                    continue
                if stream:
                    us = compare(s, sql, source)
                    executions.append(Execution(name, stream, us[LEARNED], us[CONTROL]))
                else:
                    s.ask(sql)
            if stream:
                print(f"stream {stream}: {total_ratio([e for e in executions if e.stream == stream]):.3f}", flush=True)
        print(s.ask("SELECT status, count(*) FROM cairn_stat_plan_changes GROUP BY 1"))
    if a.times:
        a.times.write_text("".join(f"{e.name} {e.stream} {e.learned_us:.0f} {e.control_us:.0f}\n" for e in executions))
    sys.exit(0 if report(executions) else 1)


if __name__ == "__main__":
    main()
