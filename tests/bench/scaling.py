#!/usr/bin/env python3
"""Charts how the throughput of an unchanged application grows with nodes and with cores.

Nodes: each node gets 15% of a core from a control group, and so stands for a machine of its own.
Each has 24 clients, which make transfers within 36 tenants. The tenants have their own schemas, or
share tables whose keys begin with the tenant. No table has a sharding clause. This part needs root.

Cores: one node runs a fixed number of transactions from 48 clients. No machine can run them faster
than the busiest thread does, so that thread's CPU time gives the speed-up over one core. Contention
for mutexes and cache lines does not show in it.
"""
import argparse
import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile
import time
from typing import Iterator, Sequence

TENANTS, ACCOUNTS, CLIENTS_PER_NODE = 36, 500, 24
QUOTA_US, PERIOD_US = 1500, 10000
CORE_CLIENTS = 48
# The name of each built-in script of pgbench, and the transactions of each client.
CORE_WORKLOADS = {"Select by key": ("select-only", 2000), "TPC-B": ("tpcb-like", 200)}
TRANSFER = r"""\set t 1 + (:first + :client_id) % {tenants}
\set a random(1, {accounts})
\set amount random(1, 100)
\set id random(1, 9000000000000000000)
BEGIN;
SELECT balance FROM {schema}.account WHERE tenant = :t AND id = :a;
UPDATE {schema}.account SET balance = balance + :amount WHERE tenant = :t AND id = :a;
INSERT INTO {schema}.entry VALUES (:t, :id, :a, :amount);
COMMIT;
"""

Curves = dict[str, dict[int, float]]


class Cluster:
    """Running nodes. Node i has the SQL port `port + i`, and its other ports 100 and 200 above."""

    def __init__(self, folder: pathlib.Path, port: int) -> None:
        self.folder, self.port = folder, port
        self.nodes: list[subprocess.Popen[bytes]] = []

    def url(self, node: int = 0) -> str:
        return f"postgresql://cairn@127.0.0.1:{self.port + node}/cairn"

    def sql(self, text: str) -> str:
        command = ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", self.url()]
        return subprocess.run(command, input=text, text=True, check=True, stdout=subprocess.PIPE).stdout

    def pgbench(self, clients: int, *options: str) -> int:
        """Runs that many clients on each node, and returns the number of their transactions."""
        runs = [subprocess.Popen(["pgbench", "-n", "-c", str(clients), "-D", f"first={i * clients}",
                                  "--max-tries=100", *options, self.url(i)], stdout=subprocess.PIPE, text=True)
                for i in range(len(self.nodes))]
        outputs = [run.communicate()[0] for run in runs]
        if any(run.returncode for run in runs):
            sys.exit("scaling.py: pgbench has failed")
        return sum(int(count) for output in outputs for count in re.findall(r"actually processed: (\d+)", output))


def limit_cpu(pid: int, cleanup: contextlib.ExitStack) -> None:
    root = pathlib.Path("/sys/fs/cgroup")
    is_version_1 = (root / "cpu").is_dir()
    group = (root / "cpu" if is_version_1 else root) / f"cairn-scaling-{pid}"
    group.mkdir()
    cleanup.callback(group.rmdir)
    if is_version_1:
        (group / "cpu.cfs_period_us").write_text(str(PERIOD_US))
        (group / "cpu.cfs_quota_us").write_text(str(QUOTA_US))
    else:
        (group / "cpu.max").write_text(f"{QUOTA_US} {PERIOD_US}")
    (group / "cgroup.procs").write_text(str(pid))


def mount_disk(path: pathlib.Path, size_bytes: int, cleanup: contextlib.ExitStack) -> None:
    path.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size_bytes},mode=700", "tmpfs", path], check=True)
    cleanup.callback(subprocess.check_call, ["umount", path])


@contextlib.contextmanager
def start_cluster(args: argparse.Namespace, nodes: int, cores: int, options: Sequence[str] = (),
                  disk_bytes: int = 0) -> Iterator[Cluster]:
    """Starts nodes with further `options`. With `disk_bytes`, each store is a RAM disk of that size."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as mounts:
        cluster = Cluster(pathlib.Path(folder), args.port)
        peers = ",".join(f"127.0.0.1:{args.port + 100 + i}" for i in range(nodes))
        try:
            for i in range(nodes):
                if disk_bytes:
                    mount_disk(cluster.folder / str(i), disk_bytes, mounts)
                ports = [f"--{name}=127.0.0.1:{args.port + offset + i}"
                         for name, offset in (("sql", 0), ("rpc", 100), ("http", 200))]
                with open(f"{folder}/{i}.log", "wb") as log:
                    cluster.nodes.append(subprocess.Popen(
                        [args.build / "cairnd", "start", "--insecure", f"--store={folder}/{i}", f"--cores={cores}",
                         f"--join={peers}", *ports, *options], stdin=subprocess.DEVNULL, stdout=log, stderr=log))
            for i in range(nodes):
                deadline = time.monotonic() + 60
                while subprocess.run(["psql", "-Xc", "SELECT", cluster.url(i)], capture_output=True).returncode:
                    if time.monotonic() > deadline:
                        sys.exit("scaling.py: a node did not start:\n" + (cluster.folder / f"{i}.log").read_text())
                    time.sleep(0.2)
            subprocess.run([args.build / "cairnctl", "rebalance", "status", "--wait", "--url",
                            f"127.0.0.1:{args.port + 200}"], capture_output=True, check=True)
            yield cluster
        finally:
            for node in cluster.nodes:
                node.kill()
                node.wait()


def measure_nodes(args: argparse.Namespace, nodes: int, has_schemas: bool) -> float:
    """Returns the transfers per second."""
    schemas = {f"s{t}": (t, t) for t in range(1, TENANTS + 1)} if has_schemas else {"s0": (1, TENANTS)}
    with contextlib.ExitStack() as cleanup, start_cluster(args, nodes, 1) as cluster:
        for name, (first, last) in schemas.items():
            cluster.sql(f"""CREATE SCHEMA {name}; SET search_path = {name};
                CREATE TABLE account (tenant int, id int, balance bigint, PRIMARY KEY (tenant, id));
                CREATE TABLE entry (tenant int, id bigint, account int, amount int, PRIMARY KEY (tenant, id),
                    FOREIGN KEY (tenant, account) REFERENCES account);
                INSERT INTO account SELECT t, a, 0
                    FROM generate_series({first}, {last}) t, generate_series(1, {ACCOUNTS}) a""")
        script = cluster.folder / "transfer.sql"
        script.write_text(TRANSFER.format(tenants=TENANTS, accounts=ACCOUNTS, schema="s:t" if has_schemas else "s0"))
        for node in cluster.nodes:
            limit_cpu(node.pid, cleanup)
        cluster.pgbench(CLIENTS_PER_NODE, "-f", str(script), "-T", str(args.warm))
        began = time.monotonic()
        rate = cluster.pgbench(CLIENTS_PER_NODE, "-f", str(script), "-T", str(args.seconds)) / (time.monotonic() - began)
        for name in schemas:
            if cluster.sql(f"SELECT sum(balance) = (SELECT sum(amount) FROM {name}.entry) FROM {name}.account") != "t\n":
                sys.exit(f"scaling.py: the balances of schema {name} do not match its entries")
    return rate


def read_thread_times(pid: int) -> dict[str, int]:
    return {task.name: int((task / "schedstat").read_text().split()[0])
            for task in pathlib.Path(f"/proc/{pid}/task").iterdir()}


def measure_cores(args: argparse.Namespace, cores: int, curves: Curves) -> None:
    """Adds the transactions per second of the busiest thread's CPU time to the curves."""
    with start_cluster(args, 1, cores) as cluster:
        subprocess.run(["pgbench", "-iq", "-s", "20", cluster.url()], capture_output=True, check=True)
        for name, (script, count) in CORE_WORKLOADS.items():
            options = ["-M", "prepared", "-b", script, "-t"]
            cluster.pgbench(CORE_CLIENTS, *options, str(count // 4))
            before = read_thread_times(cluster.nodes[0].pid)
            done = cluster.pgbench(CORE_CLIENTS, *options, str(count))
            busiest_ns = max(ns - before.get(task, 0) for task, ns in read_thread_times(cluster.nodes[0].pid).items())
            curves.setdefault(name, {})[cores] = done / busiest_ns * 1e9
            print(f"{name}, {cores} cores: {busiest_ns / done / 1000:.1f} us on the busiest thread", flush=True)


def draw_panel(left: int, title: str, unit: str, curves: Curves) -> list[str]:
    """Draws each curve relative to its first point, beside a dashed line for linear growth."""
    sizes = sorted(next(iter(curves.values())))
    top = sizes[-1] / sizes[0]

    def place(size: float, gain: float) -> tuple[float, float]:
        return round(left + 40 + 250 * size / sizes[-1], 1), round(210 - 170 * gain / top, 1)

    def text(x: float, y: float, words: str, anchor: str = "middle", color: str = "#333") -> str:
        return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" fill="{color}">{words}</text>'

    def line(points: list[tuple[float, float]], style: str) -> str:
        return f'<polyline fill="none" {style} points="{" ".join(f"{x},{y}" for x, y in points)}"/>'

    parts = [text(left + 175, 20, title), text(left + 165, 245, unit),
             line([place(0, top), place(0, 0), place(sizes[-1], 0)], 'stroke="#333"'),
             line([place(sizes[0], 1), place(sizes[-1], top)], 'stroke="#999" stroke-dasharray="4"')]
    parts += [text(place(size, 0)[0], 226, str(size)) for size in sizes]
    parts += [text(left + 34, place(0, gain)[1] + 4, f"{gain:g}x", "end") for gain in (1, top)]
    label_y = 0.0
    ranked = sorted(curves.items(), key=lambda item: -item[1][sizes[-1]] / item[1][sizes[0]])
    for i, ((name, rates), color) in enumerate(zip(ranked, ("#1565c0", "#c75b00"))):
        points = [place(size, rates[size] / rates[sizes[0]]) for size in sizes]
        label_y = max(points[-1][1] + 4, label_y + 13)
        parts += [line(points, f'stroke="{color}" stroke-width="2"'), text(left + 50, 52 + 16 * i, name, "start", color),
                  text(points[-1][0] + 6, label_y, f"{rates[sizes[-1]] / rates[sizes[0]]:.1f}x", "start", color)]
    return parts


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=pathlib.Path, help="the folder with cairnd and cairnctl")
    parser.add_argument("chart", type=pathlib.Path, help="the SVG file to write")
    parser.add_argument("--port", type=int, default=7440, help="the first SQL port (%(default)s)")
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 6, 9])
    parser.add_argument("--cores", type=int, nargs="+", default=[1, 2, 4, 8, 16])
    parser.add_argument("--warm", type=int, default=100, help="seconds of load before a measurement (%(default)s)")
    parser.add_argument("--seconds", type=int, default=30, help="the length of a measurement (%(default)s)")
    args = parser.parse_args()
    by_nodes: Curves = {}
    by_cores: Curves = {}
    for cores in args.cores:
        measure_cores(args, cores, by_cores)
    for name, has_schemas in (("A schema for each tenant", True), ("Shared tables", False)):
        for nodes in args.nodes:
            rate = by_nodes.setdefault(name, {})[nodes] = measure_nodes(args, nodes, has_schemas)
            print(f"{name}, {nodes} nodes: {rate:.0f} transfers per second", flush=True)
    args.chart.write_text("\n".join([
        '<svg xmlns="http://www.w3.org/2000/svg" width="700" height="255" font-family="sans-serif" font-size="12">',
        '<rect width="700" height="255" fill="white"/>',
        *draw_panel(0, "Throughput without sharding clauses", "Nodes", by_nodes),
        *draw_panel(350, "Speed-up that the busiest thread allows", "Cores of one node", by_cores), "</svg>\n"]))
    print(f"The chart is in {args.chart}.")


if __name__ == "__main__":
    main()
