#!/usr/bin/python3
"""Samples the nodes' call stacks with perf, and prints the share of CPU time that goes into recording and training."""
import argparse
import random
import re
import subprocess
import tempfile
from collections import Counter
from pathlib import Path

import workload
from learning import cluster, load, run_passes

# A stack lists its functions from the innermost one. Operators read the clock only to time themselves.
PARTS = {"timing operators": r"(clock_gettime\S*|get_mono_ns|env_thread_cpu_ns) (op_next|note_time)",
         "recording pipelines": r"cost_log_add",
         "learning row counts": r"row_model_learn|row_counts_of|learning_keep",
         "recording trials": r"record\S* plan_guard_note",
         "fitting, saving and sending": r"cost_fit_improve|cost_log_each|learned_sync_|learned_store_(encode|merge)"}


def sample(a: argparse.Namespace, samples: Path) -> None:
    setup, templates = workload.read(a.workload)
    source = random.Random(1)
    load(a, setup)
    with cluster(a) as s:
        run_passes(s, templates, source, a)
        pids = ",".join(str(node.pid) for node in s.nodes)
        # perf ends with `cat`, whose input is closed at the end of the block.
        with subprocess.Popen(["perf", "record", "-q", "-g", "-e", "cpu-clock", "-o", samples, "-p", pids, "cat"], stdin=subprocess.PIPE):
            run_passes(s, templates, source, a)


def report(samples: Path) -> None:
    text = subprocess.check_output(["perf", "script", "-F", "ip,sym", "-i", samples], text=True)
    stacks = [" ".join(re.findall(r"[0-9a-f]+ (\S+)", stack)) for stack in text.split("\n\n")]
    counts = Counter(part for stack in stacks for part, pattern in PARTS.items() if re.search(pattern, stack))
    for part in PARTS:
        print(f"{part}: {counts[part] / len(stacks):.2%}")
    print(f"total: {counts.total() / len(stacks):.2%} of {len(stacks)} samples")


def main() -> None:
    arg = argparse.ArgumentParser(description=__doc__)
    arg.add_argument("workload", type=Path, help="a file like those in workloads/")
    arg.add_argument("--dir", type=Path, help="keeps the loaded data for the next run")
    arg.add_argument("--draws", type=int, default=40, help="the statements of each template, both before and during the sampling")
    arg.add_argument("--build", type=Path, default=Path("build"))
    arg.add_argument("--port", type=int, default=7732, help="the first SQL port; those 100 and 200 higher are used too")
    arg.add_argument("--nodes", type=int, default=1)
    arg.set_defaults(cores=1, scale=1, passes=1, optimizations="normal")
    a = arg.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        a.dir = a.dir or Path(scratch)
        a.dir.mkdir(parents=True, exist_ok=True)
        sample(a, Path(scratch) / "samples")
        report(Path(scratch) / "samples")


if __name__ == "__main__":
    main()
