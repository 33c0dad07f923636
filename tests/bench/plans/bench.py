#!/usr/bin/python3
"""How good the planner's plans are, and how well its models tell the time. README.md explains the figures."""
import argparse
import gzip
import re
import shutil
import sys
import tempfile
import time
import zlib
from bisect import bisect
from dataclasses import dataclass, field
from pathlib import Path

import psycopg2

import data
import peer_duckdb
import report
from server import Node, Session
from statements import random_statements

ESTIMATE_MAX_US = 80_000 # A random statement with a higher estimated time is skipped.
COUNTINGS_MAX = 6
ANALYTIC = "SET plan_seed = 0; SET cost_model = analytic"


@dataclass
class Statement:
    data_set: str
    template: str
    sql: str
    # The execution time of each plan, in microseconds.
    times: dict[str, float] = field(default_factory=dict)
    chosen: dict[str, str] = field(default_factory=dict) # The plan that each cost model chose.
    settings: dict[str, str] = field(default_factory=dict) # The settings that produce each plan.
    # The EXPLAIN options that accompany each plan's settings.
    options: dict[str, str] = field(default_factory=dict)
    rows: str = "" # The statement's result, which must be the same for every plan.
    limit_ms: int = 5000
    # The shortest planning time seen. It is subtracted, so an outlier would make a plan look fast.
    planning_us: float = 1e12


class Recorder:
    """The node's pipelines, each with the template that ran at its time, and the least of its times."""

    def __init__(self) -> None:
        self.starts: list[float] = []
        self.statements: list[Statement] = []
        self.read_until = 0.0
        self.pipelines: dict[tuple[int, int, str], float] = {}

    def begin(self, s: Session, statement: Statement) -> None:
        if len(self.starts) % 30 == 29:
            self.read(s)
        self.starts.append(time.time())
        self.statements.append(statement)

    def read(self, s: Session) -> None:
        s.ask("SET statement_timeout = 0")
        since, self.read_until = self.read_until or self.starts[0], time.time()
        for at, us, features, amounts in s.ask(
                "SELECT extract(epoch FROM recorded_at)::float8, cpu_us, features, amounts FROM cairn_pipelines "
                f"WHERE learned_from AND recorded_at > to_timestamp({since})"):
            of = self.statements[bisect(self.starts, at) - 1]
            numbers = " ".join(f"{i}:{x:.3g}" for i, x in enumerate(features + amounts) if x)
            key = (data.SETS.index(of.data_set), zlib.crc32(of.template.encode()), numbers)
            self.pipelines[key] = min(us, self.pipelines.get(key, us))

    def text(self) -> str:
        return "".join(f"{k[0]} {k[1]} {us:.0f} {k[2]}\n" for k, us in sorted(self.pipelines.items()))


def run_once(s: Session, q: Statement, plan: str) -> bool:
    """False: it took too long."""
    started = time.time()
    ran = s.time(f"EXPLAIN (ANALYZE, COSTS OFF{q.options[plan]}) {q.sql}")
    if not ran:
        q.times.setdefault(plan, 1000.0 * q.limit_ms)
        return False
    rows = re.findall(r"rows=(\d+)", ran[1][0][0])[0]
    if q.rows not in ("", rows):
        raise SystemExit(f"{rows} rows after `{q.settings[plan]}`, {q.rows} otherwise: {q.sql}")
    q.rows, q.limit_ms = rows, min(q.limit_ms, int(8000 * (time.time() - started)) + 100)
    q.times[plan] = min(max(ran[0] - q.planning_us, 50.0), q.times.get(plan, 1e12))
    return True


def try_plan(s: Session, q: Statement, settings: str, options: str = "", again: bool = False) -> str | None:
    """Times the plan that the settings give, if it is new, without its planning. None: it took too long."""
    s.ask(f"{settings}; SET statement_timeout = {q.limit_ms}")
    for _ in range(1 if q.times else 3):
        planned = s.time(f"EXPLAIN (COSTS OFF{options}) {q.sql}")
        if not planned:
            return None
        q.planning_us = min(q.planning_us, planned[0])
        plan = str(planned[1])
    q.settings.setdefault(plan, settings)
    q.options.setdefault(plan, options)
    for _ in range(1 if again else 0 if plan in q.times else 2):
        if not run_once(s, q, plan):
            return None
        if q.times[plan] > 3 * min(q.times.values()):
            break
    return plan


def run_off(s: Session, q: Statement, plan: str, rival: str) -> None:
    """Two plans twice more, in turns: the least of many noisy times is too low, and a first run finds nothing in the caches."""
    for each in (plan, rival) * 2 if q.times[plan] > 1.05 * q.times[rival] else ():
        try_plan(s, q, q.settings[each], q.options[each], again=True)


def read_counts(lines: list[tuple[str, ...]]) -> dict[str, int | None]:
    """The rows of the sets that a plan names. None: it has not run once."""
    counts: dict[str, int | None] = {}
    rows = None
    for line, in lines:
        if "->  " in line or not line.startswith(" "):
            ran = re.search(r"rows=(\d+) loops=1\)", line)
            rows = int(ran[1]) if ran else None
        elif line.lstrip().startswith("Set: "):
            counts[line.split()[1]] = rows
    return counts


def find_true_rows(s: Session, q: Statement) -> str:
    """Counts the sets of the chosen plan and tells the planner, until it chooses one without new sets. The option that tells them all."""
    counts: dict[str, int] = {}
    option = ""
    to_the_end = re.sub(r"\s+LIMIT \d+\W*$", "", q.sql, flags=re.IGNORECASE)
    s.ask(f"{ANALYTIC}; SET statement_timeout = 2000")
    for _ in range(COUNTINGS_MAX):
        wanted = read_counts(s.ask(f"EXPLAIN (SETS{option}) {q.sql}"))
        ran = s.time(f"EXPLAIN (ANALYZE, COSTS OFF, SETS{option}) {to_the_end}") if wanted.keys() - counts.keys() else None
        new = {name: n for name, n in read_counts(ran[1] if ran else []).items() if n is not None and name not in counts}
        if not new:
            break
        counts |= new
        option = f", ROWS '{' '.join(f'{name}={n}' for name, n in counts.items())}'"
    return option


def try_true_rows(s: Session, q: Statement) -> None:
    option = find_true_rows(s, q)
    try_plan(s, q, ANALYTIC, option)
    plan = q.chosen["true rows"] = str(s.ask(f"EXPLAIN (COSTS OFF{option}) {q.sql}"))
    for each in {plan, q.chosen["analytic"]}:
        run_off(s, q, each, min(q.times, key=q.times.__getitem__))


def is_bearable(s: Session, sql: str) -> bool:
    costs = re.findall(r"cost=[\d.]+\.\.([\d.]+)", s.ask(f"EXPLAIN {sql}")[0][0])
    return float(costs[0]) < ESTIMATE_MAX_US


def explore(s: Session, name: str, a: argparse.Namespace, recorder: Recorder) -> list[Statement]:
    drawn = [x for x in random_statements(s, name, a.templates, a.draws) if is_bearable(s, x[1])]
    done = []
    for template, sql in data.written_statements(name) + drawn:
        q = Statement(name, template, sql, limit_ms=2000 if "-r" in template else 10000)
        recorder.begin(s, q)
        plan = try_plan(s, q, ANALYTIC)
        if not plan:
            continue
        q.chosen["analytic"] = plan
        for seed in range(1, a.seeds + 1):
            try_plan(s, q, f"SET plan_seed = {seed}")
        run_off(s, q, plan, min(q.times, key=q.times.__getitem__))
        done.append(q)
    recorder.read(s)
    return done


def choose(sessions: dict[str, Session], statements: list[Statement], model: str, name: str) -> None:
    for q in statements:
        s = sessions[q.data_set]
        try_plan(s, q, f"SET plan_seed = 0; SET cost_model = {model}")
        q.chosen[name] = str(s.ask(f"EXPLAIN (COSTS OFF) {q.sql}"))
        run_off(s, q, q.chosen[name], q.chosen["analytic"])


def settle(sessions: dict[str, Session], statements: list[Statement], model: str) -> None:
    """Plan memory gets the ten runs that it needs for each dispute."""
    for q in statements:
        s = sessions[q.data_set]
        s.ask(f"SET plan_seed = 0; SET cost_model = {model}; SET statement_timeout = 5000")
        for _ in range(10 if q.chosen[model] != q.chosen["analytic"] else 0):
            s.time(q.sql)
    choose(sessions, statements, model, f"{model}, settled")


def planning_us(s: Session, sql: str, model: str) -> float:
    s.ask(f"SET cost_model = {model}")
    return min(1000 * float(s.ask(f"EXPLAIN (SUMMARY) {sql}")[-1][0].split()[2]) for _ in range(7))


def promote(s: Session, option: str) -> bool:
    s.ask("SET statement_timeout = 0")
    s.ask(f"TRAIN COST MODEL {option}")
    try:
        s.ask("PROMOTE COST MODEL")
    except psycopg2.errors.ObjectNotInPrerequisiteState as refusal:
        print(f"TRAIN COST MODEL {option}: {refusal.diag.message_primary}")
        return False
    print(f"TRAIN COST MODEL {option}: promoted")
    return True


def drill(sessions: dict[str, Session], statements: list[Statement]) -> None:
    """A model that has learned from shuffled times: refused, then forced in."""
    s = next(iter(sessions.values()))
    if not promote(s, "(SHUFFLE)"):
        s.ask("PROMOTE COST MODEL (FORCE)")
    disputed = 0
    for q in statements:
        here = sessions[q.data_set]
        here.ask("SET cost_model = local; SET statement_timeout = 5000")
        if str(here.ask(f"EXPLAIN (COSTS OFF) {q.sql}")) == q.chosen["analytic"]:
            continue
        disputed += 1
        for _ in range(10):
            here.time(q.sql)
        local = [row for row in s.ask("SHOW COST MODELS") if row[0] == "local"]
        if not local:
            print(f"forced in: plan memory rolled it back after {disputed} disputed statements")
            return
    print(f"forced in: it stayed over {disputed} disputed statements: {s.ask('SHOW COST MODELS')}")
    s.ask("ROLLBACK COST MODEL")


def open_set(first: Session, url: str, name: str, a: argparse.Namespace) -> Session:
    """Its database is made and loaded unless it is there."""
    database = a.prefix + name
    is_new = not first.ask(f"SELECT 1 FROM pg_database WHERE datname = '{database}'")
    if is_new:
        first.ask(f"CREATE DATABASE {database}")
    s = Session(f"{url} dbname={database}")
    if is_new:
        data.load(s, name, a.build / "tests/bench/tpch_gen", a.scale, a.dir / "tpch")
    return s


def start_loaded(a: argparse.Namespace, scratch: Path) -> tuple[Node, dict[str, Session]]:
    """A node that has stopped has all its rows in files, so no flush comes between two measurements. Some are written afterwards."""
    node = Node(a.build / "cairnd", a.dir, a.port)
    try:
        for name in a.sets:
            open_set(node.session("cairn"), node.url, name, a)
    finally:
        node.stop()
    shutil.copytree(a.dir / "store", scratch / "copy/store")
    node = Node(a.build / "cairnd", scratch / "copy", a.port)
    return node, {name: node.session(a.prefix + name) for name in a.sets}


def time_postgres(a: argparse.Namespace, statements: list[Statement]) -> list[float]:
    first = Session(f"{a.postgres} dbname=postgres")
    sessions = {name: open_set(first, a.postgres, name, a) for name in a.sets}
    for name, s in sessions.items():
        data.write_latest(s, name)
        s.ask("VACUUM")
        s.ask("SET max_parallel_workers_per_gather = 0; SET jit = off; SET work_mem = '64MB'; SET statement_timeout = 3000")
    return [sessions[q.data_set].time_warm(q.sql) for q in statements]


def print_peers(sessions: dict[str, Session], statements: list[Statement], a: argparse.Namespace) -> None:
    if not a.postgres and not a.duckdb:
        return
    for s in sessions.values():
        s.ask("SET plan_seed = 0; SET cost_model = default; SET statement_timeout = 3000")
    times = {"Cairn": [sessions[q.data_set].time_warm(q.sql) for q in statements]}
    if a.postgres:
        times["PostgreSQL"] = time_postgres(a, statements)
    if a.duckdb:
        times["DuckDB"] = [us for name, s in sessions.items()
                           for us in peer_duckdb.time_all(a.duckdb, s, a.dir, [q.sql for q in statements if q.data_set == name])]
    report.print_totals(times)


def print_planning(sessions: dict[str, Session], statements: list[Statement]) -> None:
    added = sorted(planning_us(sessions[q.data_set], q.sql, "default") - planning_us(sessions[q.data_set], q.sql, "analytic")
                   for q in statements)
    print(f"\nplanning with the trained model takes longer by {added[len(added) // 2]:.0f} us in the middle, "
          f"{added[len(added) * 99 // 100]:.0f} at p99, {added[-1]:.0f} at most")


def print_worst(sessions: dict[str, Session], statements: list[Statement], n: int) -> None:
    for q in sorted(statements, key=lambda q: min(q.times.values()) / q.times[q.chosen["analytic"]])[:n]:
        print(f"\n== {q.template}: {q.sql}")
        print(f"-- {q.times[q.chosen['true rows']] / 1e3:.2f} ms with true rows")
        for plan in (q.chosen["analytic"], min(q.times, key=q.times.__getitem__)):
            sessions[q.data_set].ask(f"{q.settings[plan]}; SET statement_timeout = 0")
            print(f"-- {q.times[plan] / 1e3:.2f} ms after {q.settings[plan]}{q.options[plan]}")
            print("\n".join(row[0] for row in sessions[q.data_set].ask(f"EXPLAIN (ANALYZE{q.options[plan]}) {q.sql}")))


def run(sessions: dict[str, Session], a: argparse.Namespace) -> None:
    first, recorder = sessions[a.sets[0]], Recorder()
    everything: list[Statement] = []
    if not a.record and not a.busy:
        print("analytic model:", first.ask("TRAIN COST MODEL (CALIBRATE)")[0][1])
    for name, s in sessions.items():
        data.write_latest(s, name)
        everything += explore(s, name, a, recorder)
        print(f"{name}: {len(everything)} statements, {len(recorder.pipelines)} pipelines so far", file=sys.stderr)
    if a.record:
        a.record.write_bytes(gzip.compress(recorder.text().encode(), mtime=0))
        return
    print(f"the analytic model alone has planned {len(everything)} statements, and all their plans gave as many rows")
    statements = [q for q in everything if len(q.times) > 1 and q.times[q.chosen["analytic"]] >= 1000]
    for q in statements:
        try_true_rows(sessions[q.data_set], q)
    choose(sessions, statements, "default", "default")
    settle(sessions, statements, "default")
    drill(sessions, statements)
    if promote(first, ""):
        choose(sessions, statements, "local", "local")
        settle(sessions, statements, "local")
        if any(row[0] == "local" for row in first.ask("SHOW COST MODELS")):
            first.ask("ROLLBACK COST MODEL")
    print_planning(sessions, everything)
    times = {model: [q.times[q.chosen[model]] for q in statements] for model in statements[0].chosen}
    regrets = report.print_regrets([q.template for q in statements], times, [min(q.times.values()) for q in statements])
    print_peers(sessions, statements, a)
    errors = report.print_errors(a.build / "tests/bench/plans/train", recorder.text())
    a.svg.write_text(report.draw({model: curve for model, curve in regrets.items() if "," not in model}, errors))
    print_worst(sessions, statements, a.worst)


def main() -> None:
    arg = argparse.ArgumentParser(description=__doc__)
    arg.add_argument("--build", type=Path, default=Path("build"))
    arg.add_argument("--port", type=int, default=7732, help="of the node that is started; +100 and +200 too")
    arg.add_argument("--dir", type=Path, help="keeps the loaded data for the next run")
    arg.add_argument("--sets", nargs="+", choices=data.SETS, default=list(data.SETS))
    arg.add_argument("--prefix", default="plans_", help="of the databases' names")
    arg.add_argument("--scale", type=float, default=0.1, help="of TPC-H; the skewed one has half")
    arg.add_argument("--templates", type=int, default=60, help="random ones, a data set")
    arg.add_argument("--draws", type=int, default=1, help="statements a template")
    arg.add_argument("--seeds", type=int, default=8, help="tries for other plans, a statement")
    arg.add_argument("--postgres", metavar="'host=H port=P user=U'", help="a peer on this machine")
    arg.add_argument("--duckdb", type=Path, metavar="DIR", help="another: where `npm install @duckdb/node-api` was run")
    arg.add_argument("--worst", type=int, default=0, help="prints so many statements with the chosen and the best plan")
    arg.add_argument("--busy", action="store_true", help="no calibration: on a busy machine it would make each run's plans others")
    arg.add_argument("--record", type=Path, help="only writes the pipelines to this file")
    arg.add_argument("--svg", type=Path, default=Path("build/plans.svg"))
    a = arg.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        a.dir = a.dir or Path(scratch)
        node, sessions = start_loaded(a, Path(scratch))
        try:
            run(sessions, a)
        finally:
            node.stop()


if __name__ == "__main__":
    main()
