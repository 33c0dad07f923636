#!/usr/bin/env python3
"""Compares two builds of Cairn. A ratio below 1 means that the new build is better.

A machine's speed can vary twofold within minutes, so both builds run at the same time. Each
workload gets new clusters. The ratio is the median of the ratios of the runs.

  select tpcb sysbench  CPU time and p99 latency of the transactions in costs/
  tpcc                  the same for TPC-C with four small warehouses
  thread                the same for TPC-B on one node with 16 cores and 96 clients
  latency               a lone client's median latency; here the builds take turns of a second
  everyday tpch         CPU time of the queries in these folders, and whether their answers agree
  idle                  the resident memory of an empty node
  DIRECTORY             like tpch, for a workload of analytics.mjs such as TPC-DS
"""
import argparse
import contextlib
import os
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator, Sequence

from scaling import Cluster, read_thread_times, start_cluster

HERE = pathlib.Path(__file__).resolve().parent
WORKLOADS = ["idle", "select", "tpcb", "sysbench", "tpcc", "thread", "latency", "everyday", "tpch"]
TPCC_SCALE = {"warehouses": 4, "items": 2000, "customers": 60}
QUERY_RUN_SECONDS = 0.02  # A short query is repeated for about this long in each run.
SBTEST_CHECK = "SELECT 'sbtest has lost or gained rows' FROM sbtest HAVING count(*) <> 20000"

Figures = dict[str, float]


def read(path: str) -> str:
    return (HERE / path).read_text()


def report(workload: str, old_runs: Sequence[Figures], new_runs: Sequence[Figures]) -> None:
    for name in old_runs[0]:
        old, new = ([run[name] for run in runs] for runs in (old_runs, new_runs))
        ratios = [after / before for before, after in zip(old, new)]
        print(f"{workload:9} {name:28} {statistics.median(old):10.1f} {statistics.median(new):10.1f}"
              f" {statistics.median(ratios):6.2f}  ({min(ratios):.2f} to {max(ratios):.2f})", flush=True)


def read_cpu_us(cluster: Cluster) -> float:
    # The clock's number is that of clock_getcpuclockid(3).
    return 1e6 * sum(time.clock_gettime(~node.pid << 3 | 2) for node in cluster.nodes)


def set_affinity(cluster: Cluster, cpus: list[int]) -> None:
    for node in cluster.nodes:
        for task in os.listdir(f"/proc/{node.pid}/task"):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(task), cpus)


@contextlib.contextmanager
def start_both(args: argparse.Namespace, setup: str, is_pinned: bool = True) -> Iterator[list[Cluster]]:
    """Starts the old and the new cluster, and runs the psql script `setup` in both.

    Pinned clusters share the same CPUs, because virtual CPUs can differ in speed. They also start
    there, because a node that sees a spare CPU spends time on polling.
    """
    all_cpus = sorted(os.sched_getaffinity(0))
    cpus = all_cpus[:args.nodes * args.cores] if is_pinned else all_cpus
    clause = f" WITH (tablets = {args.tablets})" if args.tablets else ""
    setup = re.sub(r"(?im)^(create table [^;]*)", r"\1" + clause, setup.replace("WITH (tablets = :tablets)", ""))

    with contextlib.ExitStack() as cleanup, ThreadPoolExecutor() as pool:
        def start(build: pathlib.Path, port: int) -> Cluster:
            os.sched_setaffinity(0, cpus)  # This affects only this thread and its children.
            place = argparse.Namespace(build=build, port=port)
            cluster = cleanup.enter_context(start_cluster(place, args.nodes, args.cores))
            set_affinity(cluster, all_cpus)
            cluster.sql("SET client_min_messages = warning;\n" + setup)
            set_affinity(cluster, cpus)
            return cluster

        yield list(pool.map(start, (args.old, args.new), (args.port, args.port + 50)))


# ---- Transactions ----

def start_clients(cluster: Cluster, script: str, clients: int, seconds: int) -> list[subprocess.Popen[bytes]]:
    """Divides the clients among the nodes. They log each transaction in the cluster's folder."""
    environment = {**os.environ, "TPCC": str(HERE / "tpcc"), **{k.upper(): str(v) for k, v in TPCC_SCALE.items()}}
    gateways, first, processes = min(clients, len(cluster.nodes)), 1, []
    for node in range(gateways):
        if script == "tpcc":
            command = ["sh", "-c", '. "$TPCC/lib.sh"; tpcc_write_scripts "$0"; tpcc_pgbench "$@"',
                       tempfile.mkdtemp(dir=cluster.folder)]
        else:
            command = ["pgbench", "-n", "-M", "prepared", "--max-tries=100", "-f", f"{HERE}/costs/{script}.pgbench"]

        share = (clients + node) // gateways
        command += ["-c", str(share), "-D", f"first_client={first}", "-T", str(seconds), "-l",
                    f"--log-prefix={cluster.folder}/commits", cluster.url(node)]
        processes.append(subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL))
        first += share
    return processes


def collect_commits(cluster: Cluster, clients: list[subprocess.Popen[bytes]]) -> list[tuple[float, int]]:
    """Waits for the clients. Returns the end of each transaction, and its latency in microseconds."""
    if any([client.wait() for client in clients]):
        sys.exit("versus.py: pgbench has failed")

    commits = []
    for path in cluster.folder.glob("commits.*"):
        for _, _, latency, _, seconds, micros, *_ in map(str.split, path.read_text().splitlines()):
            if latency.isdigit():
                commits.append((int(seconds) + int(micros) / 1e6, int(latency)))
        path.unlink()
    return commits


class Sample:
    """The clocks of a cluster at one time."""

    def __init__(self, cluster: Cluster) -> None:
        self.time, self.cpu_us = time.time(), read_cpu_us(cluster)
        self.thread_ns = {task: ns for node in cluster.nodes for task, ns in read_thread_times(node.pid).items()}


def summarize_run(before: Sample, after: Sample, commits: list[tuple[float, int]]) -> Figures:
    latencies = sorted(latency for end, latency in commits if before.time <= end < after.time)
    if not latencies:
        sys.exit("versus.py: a run has committed nothing; raise --warm or --seconds")

    busiest_ns = max(ns - before.thread_ns.get(task, 0) for task, ns in after.thread_ns.items())
    return {"CPU time, us": (after.cpu_us - before.cpu_us) / len(latencies),
            "busiest thread, us": busiest_ns / 1000 / len(latencies),
            "p99 latency, us": latencies[len(latencies) * 99 // 100]}


def compare_transactions(args: argparse.Namespace, workload: str, script: str) -> None:
    """The runs are consecutive periods of one load, so they contain no logins."""
    if script == "tpcc":
        scale = "".join(f"\\set {name} {value}\n" for name, value in TPCC_SCALE.items())
        setup, check = scale + read("tpcc/load.sql"), scale + read("tpcc/check.sql")
    elif script == "sysbench":
        setup, check = read("costs/sbtest.sql"), SBTEST_CHECK
    else:
        setup, check = read("costs/bank.sql"), read("costs/bank_check.sql")

    with start_both(args, setup) as clusters:
        pauses = [args.warm] + [args.seconds] * args.runs
        loads = [start_clients(cluster, script, args.clients, sum(pauses)) for cluster in clusters]
        samples = []
        for pause in pauses:
            time.sleep(pause)
            samples.append([Sample(cluster) for cluster in clusters])

        runs = []
        for cluster, clients, own in zip(clusters, loads, zip(*samples)):
            commits = collect_commits(cluster, clients)
            runs.append([summarize_run(before, after, commits) for before, after in zip(own, own[1:])])
            if violations := cluster.sql(check):
                sys.exit(f"versus.py: {cluster.url()} is inconsistent: {violations}")
    report(workload, *runs)


def compare_latency(args: argparse.Namespace) -> None:
    def measure(cluster: Cluster, script: str) -> Figures:
        commits = collect_commits(cluster, start_clients(cluster, script, 1, 1))
        return {f"{script}, us": statistics.median(latency for _, latency in commits)}

    with start_both(args, read("costs/bank.sql"), is_pinned=False) as clusters:
        for script in ("select", "tpcb"):
            turns = [[measure(cluster, script) for cluster in clusters] for _ in range(args.runs)]
            report("latency", *zip(*turns))


def compare_idle_memory(args: argparse.Namespace) -> None:
    def measure(cluster: Cluster) -> Figures:
        pages = max(int(read(f"/proc/{node.pid}/statm").split()[1]) for node in cluster.nodes)
        return {"resident memory, MB": pages * os.sysconf("SC_PAGE_SIZE") / 2**20}

    runs = []
    for _ in range(args.runs):
        with start_both(args, "", is_pinned=False) as clusters:
            time.sleep(args.seconds)
            runs.append([measure(cluster) for cluster in clusters])
    report("idle", *zip(*runs))


# ---- Queries ----

class QuerySession:
    """A psql process that stays connected."""

    def __init__(self, cluster: Cluster, cleanup: contextlib.ExitStack) -> None:
        self.cluster = cluster
        self.psql = cleanup.enter_context(subprocess.Popen(["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", cluster.url()],
                                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

    def ask(self, query: str) -> list[str]:
        """Returns the sorted rows."""
        assert self.psql.stdout
        print(query.rstrip().rstrip(";") + "\n;\n\\echo @@", file=self.psql.stdin, flush=True)
        rows: list[str] = []
        for line in self.psql.stdout:
            if line == "@@\n":
                return sorted(rows)
            rows.append(line)
        sys.exit(f"versus.py: this query has failed:\n{query}")

    def measure(self, query: str, count: int) -> float:
        """Returns the CPU microseconds of one execution."""
        before = read_cpu_us(self.cluster)
        for _ in range(count):
            self.ask(query)
        time.sleep(0.002)  # A thread's clock is exact only while the thread sleeps.
        return (read_cpu_us(self.cluster) - before) / count


def copy_commands(folder: pathlib.Path, suffix: str, options: str) -> str:
    return "".join(f"\n\\copy {path.stem} from '{path}' ({options})\n" for path in sorted(folder.glob("*." + suffix)))


def prepare_queries(args: argparse.Namespace, workload: str, data: pathlib.Path) -> tuple[str, dict[str, str]]:
    """Generates the files of a workload in `data`. Returns the script that loads them, and the queries."""
    if workload == "everyday":
        subprocess.run([HERE / "everyday/make_data.sh", data, str(args.rows)], check=True)
        sections = (read("everyday/queries.sql") + read("everyday/siblings.sql")).split("--: ")[1:]
        setup = read("everyday/schema.sql") + copy_commands(data, "csv", "format csv")
        return (setup + read("everyday/psql.sql") + read("everyday/index.sql"),
                {section.split()[0]: section.split("\n", 1)[1] for section in sections})

    if workload == "tpch":
        subprocess.run([args.tpch_gen, "-s", str(args.scale), "-o", data], check=True)
        folder, pattern = HERE / "tpch", "q*.sql"
    else:
        folder = data = pathlib.Path(workload)
        pattern = "queries/*.sql"
    setup = (folder / "schema.sql").read_text() + copy_commands(data, "tbl", "delimiter '|', null ''")
    return (setup + "".join(path.read_text() for path in folder.glob("keys.sql")),
            {path.stem: path.read_text().replace(":fraction", f"{0.0001 / args.scale:.10f}")
             for path in sorted(folder.glob(pattern))})


def compare_queries(args: argparse.Namespace, workload: str) -> None:
    with contextlib.ExitStack() as cleanup, ThreadPoolExecutor() as pool:
        setup, queries = prepare_queries(args, workload, pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory())))
        clusters = cleanup.enter_context(start_both(args, setup + "VACUUM ANALYZE;"))
        sessions = [QuerySession(cluster, cleanup) for cluster in clusters]
        time.sleep(args.warm)

        counts = {}
        for name, query in queries.items():
            began = time.monotonic()
            old, new = pool.map(lambda session: session.ask(query), sessions)
            counts[name] = 1 + int(QUERY_RUN_SECONDS / (time.monotonic() - began))
            if old != new:  # Ties under a LIMIT can cause this too, so it is not an error.
                print(f"{workload:9} THE ANSWERS TO {name} DIFFER")

        runs = [{name: list(pool.map(lambda session: session.measure(query, counts[name]), sessions))
                 for name, query in queries.items()} for _ in range(args.runs)]

    worst = max(queries, key=lambda name: statistics.median(run[name][1] / run[name][0] for run in runs))
    report(workload, *([{"geometric mean, us": statistics.geometric_mean(us[side] for us in run.values()),
                         "total, ms": sum(us[side] for us in run.values()) / 1000,
                         f"worst ({worst}), us": run[worst][side]} for run in runs] for side in (0, 1)))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=pathlib.Path, help="the folder with the old cairnd and cairnctl")
    parser.add_argument("new", type=pathlib.Path, help="the folder with the new ones")
    parser.add_argument("workloads", nargs="*", default=WORKLOADS, help="the default is all that have a name")
    for name, default, meaning in (
            ("port", 7440, "the first of 300 ports"), ("nodes", 1, "the nodes of each cluster"),
            ("tablets", 0, "the tablets of each table; 0 leaves them to Cairn"), ("cores", 1, "the cores of each node"),
            ("clients", 8, "the clients of each cluster"), ("runs", 3, "the number of runs"),
            ("seconds", 3, "the length of a run"), ("warm", 3, "the seconds before the first run"),
            ("rows", 500000, "the purchases of everyday"), ("scale", 0.1, "the scale of tpch"),
            ("tpch-gen", str(HERE.parent.parent / "build/tests/bench/tpch_gen"), "the generator of tpch")):
        parser.add_argument("--" + name, type=type(default), default=default, help=meaning + " (%(default)s)")

    args = parser.parse_intermixed_args()
    for workload in args.workloads:
        if workload not in WORKLOADS and not pathlib.Path(workload, "queries").is_dir():
            parser.error(f"there is no workload {workload}")
    return args


def main() -> None:
    args = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    print(f"{'':38} {'old':>10} {'new':>10} {'ratio':>6}")
    for workload in args.workloads:
        if workload == "idle":
            compare_idle_memory(args)
        elif workload == "latency":
            compare_latency(args)
        elif workload == "thread":
            many_cores = argparse.Namespace(**{**vars(args), "nodes": 1, "cores": 16, "clients": 96})
            compare_transactions(many_cores, workload, "tpcb")
        elif workload in ("select", "tpcb", "sysbench", "tpcc"):
            compare_transactions(args, workload, workload)
        else:
            compare_queries(args, workload)


if __name__ == "__main__":
    main()
