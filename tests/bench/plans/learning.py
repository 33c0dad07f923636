#!/usr/bin/python3
"""Measures what the planner gains by learning from a workload, against cost_model = analytic."""
import argparse
import gzip
import random
import re
import subprocess
import tempfile
import time
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from statistics import geometric_mean, median

import workload
from server import Session

CONTROL = "SET cost_model = analytic; SET plan_seed = 0"
LEARNED = "SET cost_model = local; SET plan_seed = 0"
TIMEOUT = "SET statement_timeout = '60s'"
RECORDED_SET = 4  # The data sets of bench.py have the numbers below this one.


class ClusterSession(Session):
    """A session whose statements are timed by the CPU time of all nodes."""

    def __init__(self, nodes: list[Session]) -> None:
        super().__init__(nodes[0].connection.dsn, nodes[0].pid)
        self.nodes = nodes

    def cpu_us(self) -> float:
        return sum(node.cpu_us() for node in self.nodes)

    def explain(self, options: str, sql: str) -> str:
        return "\n".join(row[0] for row in self.ask(f"EXPLAIN ({options}) {sql}"))

    def plan(self, sql: str) -> str:
        return re.sub(r"\n *(Learned Rows|Plan Choice):.*", "", self.explain("COSTS OFF", sql))

    def execution_us(self, mode: str, sql: str) -> float:
        """Plans and runs the statement. Unlike a plain execution, EXPLAIN ANALYZE takes no part in trials."""
        self.ask(mode)
        ran = self.time(f"EXPLAIN (ANALYZE, TIMING OFF) {sql}")
        return ran[0] if ran else float("inf")

    def planning_us(self, mode: str, sql: str) -> float:
        self.ask(mode)
        return 1e3 * float(re.findall(r"Planning Time: (\S+)", self.explain("SUMMARY", sql))[0])


@contextmanager
def cluster(a: argparse.Namespace) -> Iterator[ClusterSession]:
    settings = a.dir / "settings"
    settings.write_text(f"debug_optimizations = '{a.optimizations}'\n")
    command = [a.build / "cairnd", "demo", "--nodes", str(a.nodes), "--cores", str(a.cores), "--dir", a.dir / "nodes",
               "--sql-port", str(a.port), "--settings", settings, "--no-shell", "--insecure"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as demo:
        try:
            lines = ""
            for line in demo.stdout or []:
                lines += line
                if line.startswith("ready"):
                    break
            else:
                raise SystemExit("the cluster did not start")
            s = ClusterSession([Session(url, int(pid)) for pid, url in re.findall(r"pid=(\d+) sql=(\S+)", lines)])
            s.ask(TIMEOUT)
            yield s
        finally:
            demo.terminate()


def load(a: argparse.Namespace, setup: str) -> None:
    """Leaves stopped nodes that have the data in table files and have learned nothing."""
    if not (a.dir / "nodes").exists():
        with cluster(a) as s:
            subprocess.run(["psql", "-Xq", "-o", "/dev/null", "-v", "ON_ERROR_STOP=1", "-v", f"scale={a.scale}", s.connection.dsn],
                           input=setup, text=True, check=True)
    for path in a.dir.glob("nodes/*/LEARNED"):
        path.unlink()


@dataclass
class Outcome:
    """The measurements of one statement. Each dictionary has the keys CONTROL and LEARNED."""
    template: workload.Template
    sql: str
    plans: dict[str, str]
    us: dict[str, float]
    errors: dict[str, list[float]]
    added_planning_us: float = 0
    best_us: float = 0
    best_plan: str = ""
    comparison: str = ""


def join_errors(plan: str) -> list[float]:
    """Returns the q-errors of the joins in the output of EXPLAIN ANALYZE."""
    joins = re.findall(r"(?:Join|Nested Loop).*cost=\S+ rows=(\d+).* rows=(\d+) loops=(\d+)", plan)
    ratios = [max(int(planned), 1) / max(int(found) * int(loops), 1) for planned, found, loops in joins]
    return [max(ratio, 1 / ratio) for ratio in ratios]


def find_best(s: ClusterSession, sql: str, modes: dict[str, str], limit_ms: int) -> str:
    """Returns the fastest plan. `modes` has the settings that produce each plan."""
    s.ask(f"SET statement_timeout = {limit_ms}")
    times: dict[str, list[float]] = {plan: [] for plan in modes}
    for factor in (1.8, 1.3, 1):
        for plan, runs in times.items():
            runs.append(s.execution_us(modes[plan], sql))
        best_us = min(median(runs) for runs in times.values())
        times = {plan: runs for plan, runs in times.items() if median(runs) <= factor * best_us}
        if len(times) == 1:
            break
    s.ask(TIMEOUT)
    return next(iter(times))


def measure(s: ClusterSession, template: workload.Template, sql: str, seeds: int) -> Outcome:
    """Times every distinct plan. Nothing is learned, so the constants stay new and the template stays held back."""
    out = Outcome(template, sql, {}, {}, {})
    modes: dict[str, str] = {}
    started = time.monotonic()
    for mode in (LEARNED, CONTROL):
        s.ask(mode)
        out.plans[mode] = s.plan(sql)
        modes.setdefault(out.plans[mode], mode)
        out.errors[mode] = join_errors(s.explain("ANALYZE", sql))
    limit_ms = 100 + int(2000 * (time.monotonic() - started))
    out.added_planning_us = median(s.planning_us(LEARNED, sql) - s.planning_us(CONTROL, sql) for _ in range(21))
    for seed in range(1, seeds + 1):
        mode = f"SET cost_model = {'local' if seed % 2 else 'analytic'}; SET plan_seed = {seed}"
        s.ask(mode)
        modes.setdefault(s.plan(sql), mode)
    out.best_plan = find_best(s, sql, modes, limit_ms)
    # The times that selected the best plan favor it, so the figures come from new executions.
    times: dict[str, list[float]] = {plan: [] for plan in (out.best_plan, *out.plans.values())}
    for _ in range(3 if out.best_plan == out.plans[LEARNED] else 11):
        for plan in random.sample(list(times), len(times)):
            times[plan].append(s.execution_us(modes[plan], sql))
    best = times[out.best_plan]
    out.best_us = median(best)
    out.us = {mode: out.best_us * median(a / b for a, b in zip(times[plan], best)) for mode, plan in out.plans.items()}
    for mode in (LEARNED, modes[out.best_plan]) if out.best_plan != out.plans[LEARNED] else ():
        s.ask(mode)
        out.comparison += s.explain("ANALYZE, TIMING OFF", sql) + "\n\n"
    return out


def percentile(values: list[float], share: float) -> float:
    return sorted(values)[int(share * len(values))] if values else float("nan")


def report(title: str, outcomes: list[Outcome]) -> None:
    if not outcomes:
        return
    control_us = sum(o.us[CONTROL] for o in outcomes)
    changed = sum(o.plans[CONTROL] != o.plans[LEARNED] for o in outcomes)
    print(f"{title}: {len(outcomes)} statements, {changed} plans changed; "
          f"the best plans found take {sum(o.best_us for o in outcomes) / control_us:.2f} of the control's time")
    for name, mode in (("control", CONTROL), ("learned", LEARNED)):
        regrets = [o.us[mode] / o.best_us for o in outcomes]
        us = sum(o.us[mode] for o in outcomes)
        print(f"  {name}: {us / 1e3:.0f} ms ({us / control_us:.2f}), regret {geometric_mean(regrets):.2f}, "
              f"worst {max(regrets):.2f}, join error p90 {percentile([e for o in outcomes for e in o.errors[mode]], 0.9):.1f}")
    longer = [o.added_planning_us for o in outcomes]
    print(f"  planning: {percentile(longer, 0.5):+.0f} us at the median, {percentile(longer, 0.99):+.0f} us at p99")


def run_passes(s: ClusterSession, templates: list[workload.Template], source: random.Random, a: argparse.Namespace) -> None:
    for number in range(1, a.passes + 1):
        statements = [t.draw(source) for _ in range(a.draws) for t in templates if not t.is_held_back]
        before = s.cpu_us()
        for sql in statements:
            s.time(sql)
        print(f"pass {number}: {(s.cpu_us() - before) / 1e3:.0f} ms", flush=True)


def record(s: ClusterSession, templates: list[workload.Template], source: random.Random, a: argparse.Namespace) -> None:
    """Appends the pipelines of various plans to the training data, in the format of train.c."""
    pipelines: dict[tuple[int, str], float] = {}
    for template in templates:
        since = time.time()
        for seed in range(a.seeds):
            s.ask(f"SET cost_model = analytic; SET plan_seed = {seed}")
            s.time_warm("EXPLAIN ANALYZE " + template.draw(source))
        for node in s.nodes:
            for us, features, amounts in node.ask("SELECT cpu_us, features, amounts FROM cairn_pipelines "
                                                  f"WHERE learned_from AND recorded_at > to_timestamp({since})"):
                key = (zlib.crc32(template.name.encode()), " ".join(f"{i}:{x:.3g}" for i, x in enumerate(features + amounts) if x))
                pipelines[key] = min(us, pipelines.get(key, us))
    text = "".join(f"{RECORDED_SET} {key[0]} {us:.0f} {key[1]}\n" for key, us in sorted(pipelines.items()))
    with a.record.open("ab") as file:
        file.write(gzip.compress(text.encode(), mtime=0))


def run(a: argparse.Namespace) -> None:
    setup, templates = workload.read(a.workload)
    source = random.Random(a.seed)
    load(a, setup)
    with cluster(a) as s:
        if a.record:
            record(s, templates, source, a)
            return
        run_passes(s, templates, source, a)
    a.optimizations += ",learning_execution_rows=off"
    with cluster(a) as s:
        outcomes = [measure(s, t, t.draw(source), a.seeds) for t in templates for _ in range(2)]
    report("seen templates", [o for o in outcomes if not o.template.is_held_back])
    report("held-back templates", [o for o in outcomes if o.template.is_held_back])
    for o in sorted(outcomes, key=lambda o: o.best_us / o.us[LEARNED])[:a.worst]:
        print(f"\n{o.template.name}: learned {o.us[LEARNED]:.0f} us, best {o.best_us:.0f} us, control {o.us[CONTROL]:.0f} us, "
              f"join error {max(o.errors[LEARNED], default=1):.1f}, planning {o.added_planning_us:+.0f} us\n{o.sql}\n{o.comparison}")


def main() -> None:
    arg = argparse.ArgumentParser(description=__doc__)
    arg.add_argument("workload", type=Path, help="a file like those in workloads/")
    arg.add_argument("--build", type=Path, default=Path("build"))
    arg.add_argument("--port", type=int, default=7732, help="the first SQL port; those 100 and 200 higher are used too")
    arg.add_argument("--dir", type=Path, help="keeps the loaded data for the next run")
    arg.add_argument("--nodes", type=int, default=1)
    arg.add_argument("--cores", type=int, default=1)
    arg.add_argument("--scale", type=int, default=1, help="the psql variable that multiplies the largest tables")
    arg.add_argument("--passes", type=int, default=3)
    arg.add_argument("--draws", type=int, default=4, help="the statements of each template in a pass")
    arg.add_argument("--seed", type=int, default=1, help="selects the constants")
    arg.add_argument("--seeds", type=int, default=8, help="the attempts to find a better plan for a statement")
    arg.add_argument("--optimizations", default="normal", help="the nodes' setting debug_optimizations")
    arg.add_argument("--worst", type=int, default=0, help="prints the plans of this many statements with the largest regret")
    arg.add_argument("--record", type=Path, help="only appends the measured pipelines to this file")
    a = arg.parse_args()
    if a.record and a.cores > 1:
        arg.error("--record needs --cores 1, because cairn_pipelines shows one core")
    with tempfile.TemporaryDirectory() as scratch:
        a.dir = a.dir or Path(scratch)
        a.dir.mkdir(parents=True, exist_ok=True)
        run(a)


if __name__ == "__main__":
    main()
