#!/usr/bin/python3
"""Counts for how many executions in a row a statement is more than 1.2 times slower than under cost_model = analytic."""
import argparse
import random
import shutil
import tempfile
from itertools import groupby
from pathlib import Path

import workload
from learning import CONTROL, LEARNED, ClusterSession, cluster, load

SLOWER = 1.2


def compare(s: ClusterSession, sql: str, source: random.Random) -> dict[str, float]:
    us = {}
    for mode in source.sample([CONTROL, LEARNED], 2):
        s.ask(mode)
        ran = s.time(sql)
        us[mode] = ran[0] if ran else float("inf")
    return us


def run_phase(s: ClusterSession, templates: list[workload.Template], source: random.Random, executions: int) -> None:
    rounds = [[compare(s, t.draw(source), source) for t in templates] for _ in range(executions)]
    for template, times in zip(templates, zip(*rounds)):
        marks = "".join("S" if us[LEARNED] > SLOWER * us[CONTROL] else "." for us in times)
        longest = max((len(list(run)) for mark, run in groupby(marks) if mark == "S"), default=0)
        ratio = sum(us[LEARNED] for us in times) / sum(us[CONTROL] for us in times)
        print(f"{template.name:20} {marks}  slower in a row: {longest}, time: {ratio:.2f} of the control's", flush=True)
    print(s.ask("SELECT status, count(*), round(sum(total_time_saved)) FROM cairn_stat_plan_changes GROUP BY 1"))


def main() -> None:
    arg = argparse.ArgumentParser(description=__doc__)
    arg.add_argument("workload", type=Path, help="a file like those in workloads/")
    arg.add_argument("--dir", type=Path, help="the loaded data of learning.py, of which a copy is used")
    arg.add_argument("--change", required=True, help="SQL that changes the data's distribution between the two phases")
    arg.add_argument("--executions", type=int, default=20, help="of each template in each phase")
    arg.add_argument("--build", type=Path, default=Path("build"))
    arg.add_argument("--port", type=int, default=7732, help="the first SQL port; those 100 and 200 higher are used too")
    arg.add_argument("--nodes", type=int, default=1)
    arg.set_defaults(cores=1, scale=1, optimizations="normal")
    a = arg.parse_args()
    setup, templates = workload.read(a.workload)
    source = random.Random(1)
    with tempfile.TemporaryDirectory() as scratch:
        if a.dir:
            shutil.copytree(a.dir / "nodes", Path(scratch) / "nodes")
        a.dir = Path(scratch)
        load(a, setup)
        with cluster(a) as s:
            run_phase(s, templates, source, a.executions)
            s.ask(a.change)
            run_phase(s, templates, source, a.executions)


if __name__ == "__main__":
    main()
