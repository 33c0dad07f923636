#!/usr/bin/python3
"""Times the first executions of statements that the cost formulas misjudge, against their best plans."""
import argparse
import random
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

import workload
from learning import CONTROL, LEARNED, TIMEOUT, ClusterSession, cluster, load

RUNS = 6
MISJUDGED_FACTOR = 2
NOTICEABLE_US = 5000


@dataclass
class Outcome:
    name: str
    sql: str
    runs_us: list[float]
    control_us: float
    best_us: float

    def is_misjudged(self) -> bool:
        return self.control_us > max(MISJUDGED_FACTOR * self.best_us, NOTICEABLE_US)

    def is_first_slow(self) -> bool:
        return self.runs_us[0] > 5 * self.best_us + 20000

    def is_third_slow(self) -> bool:
        return self.runs_us[2] > 1.5 * self.best_us


def time_us(s: ClusterSession, sql: str) -> float:
    ran = s.time(sql)
    return ran[0] if ran else float("inf")


def measure(s: ClusterSession, number: int, name: str, sql: str, seeds: int) -> Outcome:
    """Each role learns for itself, so a new role knows nothing about the statement."""
    s.ask(f"RESET ROLE; DROP ROLE IF EXISTS first_{number}; CREATE ROLE first_{number} SUPERUSER; SET ROLE first_{number}")
    s.ask(f"{CONTROL}; {TIMEOUT}")
    started = time.monotonic()
    control_us = s.time_warm(sql)
    limit_ms = 50 + int(500 * (time.monotonic() - started))
    plans = {s.plan(sql)}
    s.ask(LEARNED)
    runs_us = [time_us(s, sql) for _ in range(RUNS)]
    # The least of many noisy times would be too low, so the learned plan counts with its second best.
    best_us = min(control_us, sorted(runs_us)[1])
    for seed in range(1, seeds + 1 if control_us > NOTICEABLE_US else 0):
        s.ask(f"SET cost_model = {'local' if seed % 2 else 'analytic'}; SET plan_seed = {seed}; {TIMEOUT}")
        if (plan := s.plan(sql)) not in plans:
            plans.add(plan)
            s.ask(f"SET statement_timeout = {limit_ms}")
            if time_us(s, sql) < 1.5 * best_us:
                best_us = min(best_us, time_us(s, sql))
    return Outcome(name, sql, runs_us, control_us, best_us)


def report(outcomes: list[Outcome]) -> None:
    for title, part in (("misjudged", [o for o in outcomes if o.is_misjudged()]),
                        ("other", [o for o in outcomes if not o.is_misjudged()])):
        first, third, control, best = (sum(us) / 1e3 for us in (
            [o.runs_us[0] for o in part], [o.runs_us[2] for o in part], [o.control_us for o in part], [o.best_us for o in part]))
        print(f"{len(part)} {title} statements: first runs {first:.0f} ms, third runs {third:.0f} ms, "
              f"control {control:.0f} ms, best plans {best:.0f} ms; {sum(o.is_first_slow() for o in part)} first runs "
              f"exceed five times the best plan plus 20 ms, and {sum(o.is_third_slow() for o in part)} third runs 1.5 times")


def main() -> None:
    arg = argparse.ArgumentParser(description=__doc__)
    arg.add_argument("workload", type=Path, help="a file like those in workloads/")
    arg.add_argument("--build", type=Path, default=Path("build"))
    arg.add_argument("--port", type=int, default=7732, help="the first SQL port; those 100 and 200 higher are used too")
    arg.add_argument("--dir", type=Path, help="keeps the loaded data for the next run")
    arg.add_argument("--nodes", type=int, default=1)
    arg.add_argument("--seed", type=int, default=1, help="selects the constants")
    arg.add_argument("--seeds", type=int, default=8, help="the attempts to find a better plan for a statement")
    arg.add_argument("--scale", type=int, default=1, help="the psql variable that multiplies the largest tables")
    arg.add_argument("--draws", type=int, default=1, help="the statements of each template")
    arg.set_defaults(cores=1, optimizations="normal")
    a = arg.parse_args()
    setup, templates = workload.read(a.workload)
    source = random.Random(a.seed)
    outcomes = []
    with tempfile.TemporaryDirectory() as scratch:
        a.dir = a.dir or Path(scratch)
        a.dir.mkdir(parents=True, exist_ok=True)
        load(a, setup)
        with cluster(a) as s:
            for number, template in enumerate(templates * a.draws):
                o = measure(s, number, template.name, template.draw(source), a.seeds)
                outcomes.append(o)
                print(f"{o.name:20} {'misjudged' if o.is_misjudged() else '':9} control {o.control_us / 1e3:7.1f}  best {o.best_us / 1e3:6.1f}  runs",
                      *(f"{us / 1e3:6.1f}" for us in o.runs_us), flush=True)
    report(outcomes)


if __name__ == "__main__":
    main()
