#!/usr/bin/python3
"""Finds small changes of a query that make it much slower. README.md describes the method."""
import argparse
import random
import re
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psycopg2

import data
import peer_duckdb
import workload
from server import Node, Session

SLOT = re.compile(r"\{(?:(\w+)=)?([^{}]+)\}")
SLOW_US = 10_000
CLIFF_FACTOR = 5

# Each wrapper returns the rows of its query, or needs less work than the query does.
WRAPPERS = (
    "SELECT * FROM (@) q",
    "WITH q AS (@) SELECT * FROM q",
    "WITH q AS MATERIALIZED (@) SELECT * FROM q",
    "SELECT count(*) FROM (@) q",
    "SELECT EXISTS (@)",
    "SELECT DISTINCT * FROM (@) q",
    "SELECT q.*, count(*) OVER () FROM (@) q",
    "SELECT q.* FROM (VALUES (1)) v (one), LATERAL (@) q",
    "SELECT q.* FROM region LEFT JOIN (@) q ON true WHERE r_regionkey = 1",
    "(@) UNION ALL SELECT * FROM (@) q WHERE false",
)


@dataclass
class Variant:
    family: str
    sql: str
    is_base: bool
    cpu_us: float = 0
    rows: int | None = None  # The rows that the operators returned; None after a timeout.
    peer_us: float = float("inf")
    fault: str = ""


def fill(text: str, picks: dict[int, int]) -> str:
    """Gives each slot its first choice, or the one that `picks` has for the slot's position."""
    named: dict[str, str] = {}

    def replace(slot: re.Match[str]) -> str:
        name, choices = slot.groups()
        value = named[choices] if choices in named else choices.split("|")[picks.get(slot.start(), 0)]
        if name:
            named[name] = value
        return value

    return " ".join(SLOT.sub(replace, text).split())


def generate(families: list[tuple[str, str]], source: random.Random) -> Iterator[Variant]:
    """Yields the bases, then every single change, and then random combinations without end."""
    changes = {name: [(slot.start(), i) for slot in SLOT.finditer(text) for i in range(1, slot[2].count("|") + 1)]
               for name, text in families}
    for name, text in families:
        yield Variant(name, fill(text, {}), True)
    for name, text in families:
        for position, choice in changes[name]:
            yield Variant(name, fill(text, {position: choice}), False)

    while True:
        name, text = source.choice(families)
        sql = fill(text, dict(source.sample(changes[name], min(len(changes[name]), source.randint(1, 3)))))
        is_wrapped = not changes[name] or source.random() < 0.4
        yield Variant(name, source.choice(WRAPPERS).replace("@", sql) if is_wrapped else sql, False)


def count_rows(plan: Any) -> int:
    if isinstance(plan, dict):
        return int(plan.get("Actual Rows", 0)) + count_rows(list(plan.values()))
    return sum(map(count_rows, plan)) if isinstance(plan, list) else 0


def measure(cairn: Session, variant: Variant) -> list[tuple[Any, ...]] | None:
    """Returns the answer, or None after a timeout."""
    before = cairn.cpu_us()
    first = cairn.time(variant.sql)
    variant.cpu_us = cairn.cpu_us() - before
    if not first:
        return None

    explained = cairn.time(f"EXPLAIN (ANALYZE, TIMING OFF, FORMAT JSON) {variant.sql}")
    variant.rows = count_rows(explained[1][0][0]) if explained else None
    return first[1]


def normalize(rows: list[tuple[Any, ...]]) -> list[str]:
    return sorted(repr([f"{value:.9g}" if isinstance(value, float) else value for value in row]) for row in rows)


def compare(postgres: Session, variant: Variant, answer: list[tuple[Any, ...]] | None, timeout_ms: int) -> None:
    postgres.ask(f"SET statement_timeout = {timeout_ms}")
    if result := postgres.time(variant.sql):
        variant.peer_us = result[0]
        if answer is not None and normalize(answer) != normalize(result[1]):
            variant.fault = "another answer than PostgreSQL's"


def peer_timeout_ms(variant: Variant) -> int:
    """A peer matters only if it is much faster. The margin is for a busy machine."""
    return int(3 * variant.cpu_us / CLIFF_FACTOR / 1000)


def run(cairn: Session, postgres: Session | None, variant: Variant, options: argparse.Namespace) -> None:
    try:
        answer = measure(cairn, variant)
        if postgres and options.answers:
            compare(postgres, variant, answer, options.timeout)
        elif postgres and variant.cpu_us > SLOW_US:
            compare(postgres, variant, answer, peer_timeout_ms(variant))
    except psycopg2.Error as error:
        variant.fault = str(error).splitlines()[0]


def is_cliff(v: Variant) -> bool:
    """The time of a canceled statement is unknown, so it counts if any peer has finished."""
    is_outrun = v.cpu_us > max(SLOW_US, CLIFF_FACTOR * v.peer_us) or (v.rows is None and v.peer_us < float("inf"))
    return is_outrun or bool(v.fault)


def describe_rows(v: Variant, base_rows: dict[str, int]) -> str:
    return "a timeout" if v.rows is None else f"{v.rows / base_rows[v.family]:.1f} times the base's rows"


def report(variants: list[Variant]) -> int:
    """Prints the cliffs and faults, and returns their number."""
    base_rows = {v.family: v.rows or 1 for v in variants if v.is_base}
    cliffs = [v for v in variants if is_cliff(v)]
    for v in sorted(cliffs, key=lambda v: (v.family, -v.cpu_us / v.peer_us)):
        figures = f"{v.cpu_us / 1e3:.0f} ms, the best peer {v.peer_us / 1e3:.1f} ms, {describe_rows(v, base_rows)}"
        print(f"{v.family}: {v.fault or figures}\n    {v.sql}")

    for v in variants:
        has_more_rows = v.rows is None or (v.cpu_us > SLOW_US and v.rows > 20 * base_rows[v.family])
        if has_more_rows and v.peer_us == float("inf") and v not in cliffs:
            print(f"{v.family}: no peer is much faster, but {describe_rows(v, base_rows)}\n    {v.sql}")
    print(f"{len(variants) - len(cliffs)} passed, {len(cliffs)} failed")
    return len(cliffs)


def open_database(s: Session, url: str, pid: int | None, options: argparse.Namespace, folder: Path) -> Session:
    """Connects to the database of the data set, and loads it unless it exists."""
    name = f"cliffs_{options.data}"
    is_new = not s.ask(f"SELECT 1 FROM pg_database WHERE datname = '{name}'")
    if is_new:
        s.ask(f"CREATE DATABASE {name}")
    session = Session(f"{url} dbname={name}", pid)
    if is_new:
        print(f"Loading {name} at {url}", file=sys.stderr)
        data.load(session, options.data, options.build / "tests/bench/tpch_gen", options.scale, folder / "files")
        session.ask("VACUUM")
    return session


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--build", type=Path, default=Path("build"), help="the folder with cairnd and tpch_gen")
    parser.add_argument("--dir", type=Path, help="keeps the loaded store here for later runs")
    parser.add_argument("--port", type=int, default=7640, help="the node's SQL port; it also uses those 100 and 200 above")
    parser.add_argument("--postgres", metavar="CONNINFO", help="a PostgreSQL server on this machine, without parallel workers")
    parser.add_argument("--duckdb", type=Path, metavar="DIR", help="where @duckdb/node-api is installed")
    parser.add_argument("--data", choices=("tpch", "skew"), default="tpch", help="uniform or skewed TPC-H tables")
    parser.add_argument("--scale", type=float, default=0.1, help="the scale of TPC-H")
    parser.add_argument("--count", type=int, default=2000, help="the number of distinct variants")
    parser.add_argument("--seed", type=int, default=1, help="chooses the combinations of changes")
    parser.add_argument("--only", metavar="REGEX", default="", help="selects families by their names")
    parser.add_argument("--timeout", type=int, default=10_000, metavar="MS", help="cancels longer statements")
    parser.add_argument("--answers", action="store_true", help="compares all answers with PostgreSQL's, however long it takes")
    return parser.parse_args()


def draw_variants(options: argparse.Namespace) -> list[Variant]:
    families = [(t.name, t.text) for t in workload.read(data.HERE / "cliffs.sql")[1]]
    families += [(name, sql.rstrip(";")) for name, sql in data.written_statements("tpch")]
    families = [family for family in families if re.search(options.only, family[0])]
    if not families:
        raise SystemExit(f"no family's name matches {options.only}")

    distinct: dict[str, Variant] = {}
    for attempt, variant in enumerate(generate(families, random.Random(options.seed))):
        if len(distinct) == options.count or attempt > 20 * options.count:
            break
        distinct.setdefault(variant.sql, variant)
    return list(distinct.values())


def check(node: Node, options: argparse.Namespace, folder: Path) -> int:
    variants = draw_variants(options)
    cairn = open_database(node.session("cairn"), node.url, node.process.pid, options, folder)
    postgres = options.postgres and open_database(Session(options.postgres), options.postgres, None, options, folder)
    cairn.ask(f"SET statement_timeout = {options.timeout}")
    for done, variant in enumerate(variants):
        if done % 100 == 0:
            print(f"{done} of {len(variants)} variants", file=sys.stderr)
        run(cairn, postgres, variant, options)

    slow = [v for v in variants if v.cpu_us > SLOW_US]
    if options.duckdb and slow:
        print(f"{len(slow)} variants in DuckDB", file=sys.stderr)
        times = peer_duckdb.time_all(options.duckdb, cairn, folder, [v.sql for v in slow], [peer_timeout_ms(v) for v in slow])
        for variant, time_us in zip(slow, times):
            variant.peer_us = time_us if time_us < variant.peer_us else variant.peer_us  # It is NaN after an error.
    return report(variants)


def main() -> int:
    options = parse_options()
    with tempfile.TemporaryDirectory() as temporary:
        folder = options.dir or Path(temporary)
        node = Node(options.build / "cairnd", folder, options.port)
        try:
            return 1 if check(node, options, folder) else 0
        finally:
            node.stop()


if __name__ == "__main__":
    sys.exit(main())
