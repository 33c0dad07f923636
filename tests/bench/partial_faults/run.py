"""Measures the service of real nodes while random partial network faults last."""
import argparse
import contextlib
import itertools
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path

from cluster import Cluster, Session
from network import Fault

LIMIT_S = 5
FAULT_S_MIN, FAULT_S_MAX = 6, 30
SMALL_PACKET_BYTES = 1400
KINDS = ["dead connections", "broken link", "one-way link", "narrow link", "narrow node",
         "one-way node", "line", "random links", "minority", "slow links", "closed port"]


def draw_fault(kind: str, cluster: Cluster, rng: random.Random) -> Fault:
    hosts = rng.sample(cluster.hosts, len(cluster.hosts))
    pairs = [(a, b) for a in hosts for b in hosts if a != b]
    link = [(hosts[0], hosts[1]), (hosts[1], hosts[0])]
    side = rng.randrange(2)
    one_way = [pair for pair in pairs if pair[side] == hosts[0]]
    minority = hosts[:len(hosts) // 2]
    if kind == "dead connections":
        share = rng.choice([0.2, 0.5, 1])
        return Fault(dead={c for c in cluster.network.connections() if random.random() < share})
    if kind == "closed port":
        return Fault(closed_host=hosts[0], dead={
            c for c in cluster.network.connections() if {host for host, _ in c} == set(link[0])})
    if kind == "slow links":
        return Fault(rate={pair: 500_000 for pair in pairs if hosts[0] in pair})
    if kind == "random links":
        return Fault({pair: rng.choice([0, SMALL_PACKET_BYTES])
                      for pair in rng.sample(pairs, len(pairs) // 3)})
    directions = {
        "broken link": link,
        "one-way link": link[:1],
        "narrow link": link[side:],
        "narrow node": rng.choice([one_way, [pair for pair in pairs if hosts[0] in pair]]),
        "one-way node": one_way,
        "line": [(a, b) for a, b in pairs if abs(hosts.index(a) - hosts.index(b)) > 1],
        "minority": [(a, b) for a, b in pairs if (a in minority) != (b in minority)],
    }[kind]
    return Fault(dict.fromkeys(directions, SMALL_PACKET_BYTES if "narrow" in kind else 0))


def reaches_majority(host: int, hosts: list[int], fault: Fault) -> bool:
    """TCP needs both directions of a link. The others give up a node whose port is closed."""
    if host == fault.closed_host:
        return False
    reached = {host}
    for _ in hosts:
        reached |= {b for a in reached for b in hosts if not {(a, b), (b, a)} & set(fault.size_max)}
    return 2 * len(reached) > len(hosts)


class Writer(threading.Thread):
    """Commits to rows of its own through one node. A commit needs packets of full size."""

    def __init__(self, cluster: Cluster, host: int) -> None:
        super().__init__(daemon=True)
        self.cluster, self.host = cluster, host
        self.commits = [0.0]
        self.start()

    def run(self) -> None:
        while self.cluster.processes[0].returncode is None:
            with contextlib.suppress(OSError), self.cluster.connect(self.host) as connection:
                session = Session(connection)
                while True:
                    value = os.urandom(250).hex()
                    if session.run(f"UPDATE beat SET v = '{value}' WHERE id % 5 = {self.host - 1}"):
                        self.commits.append(time.monotonic())
                    time.sleep(0.25)
            time.sleep(0.25)

    def longest_gap(self, start: float) -> float:
        times = [start, *(at for at in self.commits if at > start), time.monotonic()]
        return max(b - a for a, b in itertools.pairwise(times))


def wait_until(condition: Callable[[], bool], seconds: float) -> bool:
    end = time.monotonic() + seconds
    while not (holds := condition()) and time.monotonic() < end:
        time.sleep(0.2)
    return holds


def await_service(cluster: Cluster, writers: list[Writer]) -> None:
    """A link that has failed repeatedly may still be relayed when this returns."""
    start = time.monotonic()
    if not wait_until(lambda: all(w.commits[-1] > start for w in writers) and
                      all(cluster.ask_ready(h).startswith("ready") for h in cluster.hosts), 90):
        sys.exit(f"the nodes do not serve without a fault; see {cluster.folder}")
    wait_until(lambda: not any("link:" in cluster.ask_ready(h) for h in cluster.hosts), 3)


def measure(cluster: Cluster, writers: list[Writer], fault: Fault) -> tuple[float, float]:
    """Returns the longest time without a commit, and the time until /ready failed for good."""
    serving = [w for w in writers if reaches_majority(w.host, cluster.hosts, fault)]
    cut_off = [w.host for w in writers if w not in serving]
    cluster.network.fault = fault
    start, unready_s, was_ready = time.monotonic(), 0.0, bool(cut_off)

    def is_over() -> bool:
        nonlocal unready_s, was_ready
        is_ready = any(not cluster.ask_ready(host).startswith("not ready") for host in cut_off)
        if was_ready or is_ready:
            unready_s = time.monotonic() - start
        was_ready = is_ready
        served_at = min((w.commits[-1] for w in serving), default=time.monotonic())
        return not is_ready and served_at > start + FAULT_S_MIN

    wait_until(is_over, FAULT_S_MAX)
    gap_s = max((w.longest_gap(start) for w in serving), default=0)
    cluster.network.fault = Fault(dead=fault.dead)
    return gap_s, unready_s


def run_faults(cluster: Cluster, kinds: list[str], rng: random.Random) -> list[tuple[float, float]]:
    await_service(cluster, [])
    if len(cluster.hosts) == 5:
        cluster.control("replication", "set", "5", "--wait")
    if not Session(cluster.connect(1)).run(
            "CREATE TABLE beat (id int PRIMARY KEY, v text) WITH (tablets = 6);"
            "INSERT INTO beat SELECT generate_series(1, 60)"):
        sys.exit(f"could not create the table; see {cluster.folder}")
    stop = cluster.folder / "stop"
    ports = [str(cluster.forward_sql(host)) for host in cluster.hosts]
    lists = subprocess.Popen([str(cluster.build / "tests/cluster/lists"), str(stop), "3", *ports],
                             stdout=subprocess.PIPE, env={**os.environ, "LISTS_PAUSE_MS": "400"})
    cluster.processes.append(lists)
    assert lists.stdout and lists.stdout.readline() == b"ready\n"
    writers = [Writer(cluster, host) for host in cluster.hosts]
    results = []
    for kind in kinds:
        await_service(cluster, writers)
        fault, began = draw_fault(kind, cluster, rng), time.strftime("%T", time.gmtime())
        gap_s, unready_s = measure(cluster, writers, fault)
        results.append((gap_s, unready_s))
        print(f"{began} {len(writers)} nodes, {kind:16}  commit {gap_s:4.1f} s  not ready",
              f"{unready_s:4.1f} s" if unready_s else "   -  ",
              *(f"{a}>{b}" for a, b in sorted(fault.size_max)),
              "(starved of CPU)" if cluster.is_starved() else "", flush=True)
    await_service(cluster, writers)
    stop.touch()
    print(lists.communicate(timeout=300)[0].decode().splitlines()[-1])
    if lists.returncode:
        sys.exit(f"the check of the history failed; see {cluster.folder}")
    return results


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--faults", type=int, default=100)
    parser.add_argument("--nodes", type=int, nargs="+", choices=[3, 5], default=[3, 5])
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--cores", type=int, default=1)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--port", type=int, default=21000)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    rng = random.Random(options.seed)
    results = []
    for index, count in enumerate(options.nodes):
        share = len(range(index, options.faults, len(options.nodes)))
        kinds = [k for _ in range(share) for k in rng.sample(options.kinds, len(options.kinds))]
        cluster = Cluster(options.build.resolve(), Path(tempfile.mkdtemp()), count, options.port)
        try:
            cluster.start(options.cores)
            measured = run_faults(cluster, kinds[:share], rng)
        finally:
            cluster.stop()
        results += measured
        if all(max(result) <= LIMIT_S for result in measured):
            shutil.rmtree(cluster.folder)
        else:
            print(f"the logs are in {cluster.folder}")
    failed = sum(max(result) > LIMIT_S for result in results)
    print(f"longest time without a commit: {max(gap for gap, _ in results):.1f} s")
    print(f"longest time until /ready failed: {max(unready for _, unready in results):.1f} s")
    print(f"{len(results) - failed} passed, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
