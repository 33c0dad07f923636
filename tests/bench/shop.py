#!/usr/bin/env python3
"""Measures how a shop with serial keys, foreign keys and no tenant behaves as it grows. It needs root.

throughput: each node gets 15% of a core and 24 clients, as in scaling.py. The shop runs with small
tables, and with a split size of a twentieth of its orders, which gives them the tablets of 10 GB.

growth: in a scale model, the orders grow from 4 to 256 times the split size, on RAM disks that end
about 70% full. Overlapping reports, backups and probes run meanwhile. A machine's speed varies, so
each statement then runs in turns on this cluster and on one of the first size. The figures are
medians of the rounds. The customers grow too, so that a statement returns as many rows at both sizes.
"""
import argparse
import collections
import contextlib
import http.client
import pathlib
import random
import re
import shutil
import statistics
import subprocess
import sys
import threading
import time
from typing import Callable, Iterator, NamedTuple

from regions import Session
from scaling import CLIENTS_PER_NODE, Cluster, limit_cpu, read_thread_times, start_cluster

PRODUCTS, ORDERS_PER_CUSTOMER, BATCH_ROWS = 2000, 5, 1000
# An order takes these bytes in its table, and on a disk with its items, customer and index entries.
ORDER_BYTES, ORDER_DISK_BYTES = 190, 290
WAL_BYTES, DISK_SHARE = 24 << 20, 0.7
SCALE, FIRST_SIZE, READ_SECONDS = 1024, 4, 2
SETTLED_SECONDS, LONG_WAIT_SECONDS = 10, 0.1
NODE_OPTIONS = ["-c", "rebalance_delay=3000"]

SCHEMA = f"""
CREATE TABLE customer (id serial PRIMARY KEY, mail text UNIQUE);
CREATE TABLE product (id serial PRIMARY KEY, name text, cents int);
CREATE TABLE orders (id bigserial PRIMARY KEY, customer int REFERENCES customer,
    at timestamptz DEFAULT clock_timestamp(), state text DEFAULT 'new', address text);
CREATE TABLE item (id bigserial PRIMARY KEY, order_id bigint REFERENCES orders,
    product int REFERENCES product, note text);
CREATE INDEX ON orders (customer, at);
CREATE INDEX ON orders (at);
CREATE INDEX ON item (order_id);
INSERT INTO product (name, cents) SELECT 'p' || i, i FROM generate_series(1, {PRODUCTS}) i"""
# The weight and the text of each transaction. :c is a customer, :o an order and :p a product.
STATEMENTS = {
    "A customer by mail": (15, "SELECT * FROM customer WHERE mail = 'c' || :c;"),
    "An order with its items": (30, """SELECT * FROM orders WHERE id = :o;
        SELECT name, cents FROM item JOIN product ON product.id = product WHERE order_id = :o;"""),
    "A customer's orders": (20, "SELECT * FROM orders WHERE customer = :c ORDER BY at DESC LIMIT 10;"),
    "The newest orders": (5, "SELECT * FROM orders ORDER BY at DESC LIMIT 20;"),
    "A keyset page": (5, "SELECT * FROM orders WHERE id > :o ORDER BY id LIMIT 20;"),
    "A payment": (10, "UPDATE orders SET state = 'paid' WHERE id = :o;"),
    "A new order": (15, r"""BEGIN;
        INSERT INTO orders (customer, address) VALUES (:c, 'here') RETURNING id \gset
        INSERT INTO item (order_id, product) VALUES (:id, :p), (:id, :p + 1);
        END;"""),
}
# The first probe uses no table, so its waits show what the machine alone causes.
PROBES = {
    "Probe without a table": "SELECT :o",
    "Reading probe": "SELECT state FROM orders WHERE id = :o",
    "Updating probe": "UPDATE orders SET state = 'sent' WHERE id = :o",
    "Inserting probe": "INSERT INTO orders (customer, address) VALUES (1, 'here')",
}
REPORTS = {
    "Report on orders (4 s)": "SELECT count(address), pg_sleep(4) FROM orders",
    "Report on items (5 s)": "SELECT count(note), pg_sleep(5) FROM item",
}


class Figures(NamedTuple):
    """The transactions per second, and what each costs on all nodes, including background work."""
    rate: float
    cpu_us: float
    requests: float
    cache_misses: float


class Shop:
    """The shop's tables in a running cluster."""

    def __init__(self, build: pathlib.Path, cluster: Cluster) -> None:
        self.build, self.cluster = build, cluster
        self.customers, self.last_order = 0, 0
        cluster.sql(SCHEMA)

    def control(self, *words: str) -> None:
        """Runs cairnctl, and raises OSError if it fails."""
        result = subprocess.run([self.build / "cairnctl", *words, "--url", f"127.0.0.1:{self.cluster.port + 200}"],
                                text=True, capture_output=True)
        if result.returncode:
            raise OSError(result.stdout + result.stderr)

    def add_orders(self, count: int, pause_seconds: float = 0) -> None:
        """Adds customers and their orders. The orders of one customer are far apart."""
        session = Session(self.cluster.port)
        first, added = self.customers + 1, count // ORDERS_PER_CUSTOMER
        self.customers += added
        for low in range(first, first + added, BATCH_ROWS):
            high = min(low + BATCH_ROWS - 1, self.customers)
            session.run(f"INSERT INTO customer SELECT i, 'c' || i FROM generate_series({low}, {high}) i")

        for low in range(0, count, BATCH_ROWS):
            self.last_order = int(session.run(f"""
                WITH placed AS (INSERT INTO orders (customer, address)
                    SELECT {first} + i * 1000003::bigint % {added},
                        encode(sha512(int4send(i)) || sha512(int4send(~i)), 'base64')
                    FROM generate_series({low}, {min(low + BATCH_ROWS, count) - 1}) i RETURNING id),
                items AS (INSERT INTO item (order_id, product, note)
                    SELECT id, 1 + (id * 613 + k) % {PRODUCTS}, md5((2 * id + k)::text)
                    FROM placed, generate_series(0, 1) k ORDER BY id)
                SELECT max(id) FROM placed"""))
            time.sleep(pause_seconds)

    def order_bytes(self) -> int:
        return int(self.cluster.sql("SELECT pg_table_size('orders')"))

    def settle(self) -> str:
        """Waits until the orders have split and the layout is steady, and describes their tablets."""
        layout, changed, deadline = "", time.monotonic(), time.monotonic() + 300
        while time.monotonic() < changed + SETTLED_SECONDS:
            if time.monotonic() > deadline:
                sys.exit("shop.py: the tablets did not settle in five minutes")
            time.sleep(1)
            now = self.cluster.sql("SELECT storage_id, range_number, group_id FROM cairn_tablets ORDER BY 1, 2, 3")
            if now != layout or self.count_tablets()[0] == 1:
                layout, changed = now, time.monotonic()

        try:
            self.control("rebalance", "status", "--wait")
        except OSError as error:
            print(f"shop.py: the cluster may not be balanced: {error}", file=sys.stderr)
        return "tablets: {}, groups: {}".format(*self.count_tablets())

    def count_tablets(self) -> tuple[int, int]:
        """Returns the number of the orders' tablets, and of their groups."""
        groups = self.cluster.sql("""SELECT group_id FROM cairn_tablets
            WHERE relation = 'orders'::regclass AND index_name IS NULL""").split()
        return len(groups), len(set(groups))

    def write_scripts(self, *names: str) -> list[str]:
        """Returns the options that make pgbench run these statements on the present rows."""
        bounds = {"c": self.customers, "o": self.last_order, "p": PRODUCTS - 1}
        draws = "".join(f"\\set {variable} random(1, {bound})\n" for variable, bound in bounds.items())
        options = ["-M", "prepared"]
        for name in names:
            weight, text = STATEMENTS[name]
            (self.cluster.folder / name).write_text(draws + text + "\n")
            options += ["-f", f"{self.cluster.folder / name}@{weight}"]
        return options


def read_counters(cluster: Cluster) -> collections.Counter[str]:
    """Returns the sums of the nodes' counters."""
    totals: collections.Counter[str] = collections.Counter()
    for node in range(len(cluster.nodes)):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", cluster.port + 200 + node)) as connection:
            connection.request("GET", "/metrics")
            metrics = connection.getresponse().read().decode()
        for name, value in re.findall(r"^cairn_(\w+)_total\S* (\d+)$", metrics, re.MULTILINE):
            totals[name] += int(value)
    return totals


def read_cpu_us(cluster: Cluster) -> float:
    return sum(sum(read_thread_times(node.pid).values()) for node in cluster.nodes) / 1000


def measure(cluster: Cluster, clients: int, *options: str) -> Figures:
    counts_before, cpu_us_before, began = read_counters(cluster), read_cpu_us(cluster), time.monotonic()
    done = cluster.pgbench(clients, *options)
    seconds, cpu_us = time.monotonic() - began, read_cpu_us(cluster) - cpu_us_before
    counts = read_counters(cluster) - counts_before
    return Figures(done / seconds, cpu_us / done, counts["rpc_requests_sent"] / done, counts["block_cache_misses"] / done)


def measure_throughput(args: argparse.Namespace, nodes: int, is_grown: bool) -> tuple[Figures, str]:
    """Returns the figures of the whole mix, and a description of the tables."""
    with contextlib.ExitStack() as cleanup, start_cluster(args, nodes, 1, NODE_OPTIONS) as cluster:
        shop = Shop(args.build, cluster)
        shop.add_orders(args.orders)
        cluster.sql("VACUUM ANALYZE")
        tables = "small"
        if is_grown:
            cluster.sql(f"ALTER SYSTEM SET tablet_size_max = {shop.order_bytes() // 20 // 1024}")
            tables = f"grown ({shop.settle()})"

        for node in cluster.nodes:
            limit_cpu(node.pid, cleanup)
        scripts = shop.write_scripts(*STATEMENTS)
        cluster.pgbench(CLIENTS_PER_NODE, *scripts, "-T", str(args.warm))
        figures = measure(cluster, CLIENTS_PER_NODE, *scripts, "-T", str(args.seconds))
    return figures, tables


def run_throughput(args: argparse.Namespace) -> int:
    first_rate = 0.0
    for nodes in args.nodes:
        for is_grown in False, True:
            figures, tables = measure_throughput(args, nodes, is_grown)
            first_rate = first_rate or figures.rate
            print(f"{nodes} nodes, {tables}: {figures.rate:.0f} transactions per second"
                  f" ({figures.rate / first_rate:.2f} times the first), {figures.cpu_us:.0f} us and"
                  f" {figures.requests:.1f} requests each", flush=True)
    return 0


class Repeater(threading.Thread):
    """Repeats an action until `stop` is set, and records its durations and errors."""

    def __init__(self, name: str, action: Callable[[], object], pause_seconds: float) -> None:
        super().__init__(name=name, daemon=True)
        self.action, self.pause_seconds, self.stop = action, pause_seconds, threading.Event()
        self.durations: list[float] = []
        self.errors: list[str] = []
        self.start()

    def run(self) -> None:
        while not self.durations or not self.stop.wait(self.pause_seconds):
            began = time.monotonic()
            try:
                self.action()
            except OSError as error:
                self.errors.append(str(error))
            self.durations.append(time.monotonic() - began)


def start_repeaters(shop: Shop) -> list[Repeater]:
    def connect(number: int, text: str) -> Callable[[], str]:
        session = Session(shop.cluster.port + number % len(shop.cluster.nodes))
        return lambda: session.run(text.replace(":o", str(random.randint(1, shop.last_order))))

    def back_up() -> None:
        shop.control("backup", "create", str(shop.cluster.folder / "backup"))

    clients = [Repeater(name, connect(i, text), 0.02) for i, (name, text) in enumerate((PROBES | REPORTS).items())]
    return [*clients, Repeater("Backup", back_up, 15)]


def print_waits(repeaters: list[Repeater]) -> None:
    print(f"\n{'During the growth':24} {'Runs':>6} {'Failed':>7} {'Over 100 ms':>12}  Longest (ms)")
    for repeater in repeaters:
        durations = sorted(repeater.durations, reverse=True)
        long_count = sum(seconds > LONG_WAIT_SECONDS for seconds in durations) if repeater.name in PROBES else "-"
        print(f"{repeater.name:24} {len(durations):6} {len(repeater.errors):7} {long_count:>12} ",
              ", ".join(f"{seconds * 1000:.0f}" for seconds in durations[:3]), *repeater.errors[:1])


def describe_disks(cluster: Cluster) -> str:
    disks = [shutil.disk_usage(cluster.folder / str(node)) for node in range(len(cluster.nodes))]
    return f"the fullest disk is {max(disk.used / disk.total for disk in disks):.0%} full"


def analyze_and_describe(args: argparse.Namespace, shop: Shop) -> None:
    shop.cluster.sql("VACUUM ANALYZE")
    tablets = shop.settle()
    print(f"{shop.last_order} orders have {shop.order_bytes() / 1024 / args.split_kb:.0f} times the split size"
          f" ({tablets}), and {describe_disks(shop.cluster)}.", flush=True)


def measure_statement(args: argparse.Namespace, shop: Shop, name: str) -> Figures:
    # Each node must fill its cache, and get a read lease from each group, which takes more than a
    # second. As many writes would multiply the small tables.
    is_read = STATEMENTS[name][1].startswith("SELECT")
    scripts = shop.write_scripts(name)
    if is_read:
        shop.cluster.pgbench(1, *scripts, "-T", str(READ_SECONDS))
    length = ["-T", str(READ_SECONDS)] if is_read else ["-t", str(args.transactions)]
    return measure(shop.cluster, 1, *scripts, *length)


def take_medians(runs: list[Figures]) -> Figures:
    return Figures(*(statistics.median(run[i] for run in runs) for i in range(len(Figures._fields))))


def compare_statements(args: argparse.Namespace, shops: list[Shop]) -> None:
    print(f"\n{'Statement':24} {'Requests':>14} {'CPU time (us)':>16} {'Cache misses':>14}  Ratio of CPU time")
    for name in STATEMENTS:
        rounds = [[measure_statement(args, shop, name) for shop in shops] for _ in range(args.rounds)]
        ratios = [large.cpu_us / small.cpu_us for small, large in rounds]
        small, large = (take_medians([pair[side] for pair in rounds]) for side in (0, 1))
        print(f"{name:24} {small.requests:5.2f} -> {large.requests:5.2f} {small.cpu_us:7.0f} -> {large.cpu_us:5.0f}"
              f" {small.cache_misses:5.2f} -> {large.cache_misses:5.2f}"
              f"  {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})", flush=True)


@contextlib.contextmanager
def start_small_shop(args: argparse.Namespace, port: int) -> Iterator[Shop]:
    """Starts a scale model with the first size, whose disks suffice for the final size."""
    orders_per_split = args.split_kb * 1024 // ORDER_BYTES
    final_bytes = WAL_BYTES + args.size * orders_per_split * ORDER_DISK_BYTES
    options = [*NODE_OPTIONS, "-c", f"debug_optimizations=scale={SCALE}", "-c", f"tablet_size_max={args.split_kb * SCALE}"]
    place = argparse.Namespace(build=args.build, port=port)
    with start_cluster(place, 3, 1, options, args.disk_mb << 20 or int(final_bytes / DISK_SHARE)) as cluster:
        shop = Shop(args.build, cluster)
        shop.add_orders(FIRST_SIZE * orders_per_split)
        analyze_and_describe(args, shop)
        yield shop


def run_growth(args: argparse.Namespace) -> int:
    """Returns 1 if a probe, a report or a backup has failed."""
    with start_small_shop(args, args.port) as shop:
        repeaters = start_repeaters(shop)
        try:
            shop.add_orders((args.size - FIRST_SIZE) * (args.split_kb * 1024 // ORDER_BYTES), args.pause)
            shop.settle()
        finally:
            for repeater in repeaters:
                repeater.stop.set()
            for repeater in repeaters:
                repeater.join()
        print(f"After the growth, {describe_disks(shop.cluster)}.", flush=True)
        analyze_and_describe(args, shop)

        with start_small_shop(args, args.port + 3) as control:
            compare_statements(args, [control, shop])

    print_waits(repeaters)
    return int(any(repeater.errors for repeater in repeaters))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=pathlib.Path, help="the folder with cairnd and cairnctl")
    parser.add_argument("port", type=int, help="the first SQL port; the nodes also use ports 100 and 200 above")
    modes = parser.add_subparsers(dest="mode", required=True)

    add = modes.add_parser("throughput").add_argument
    add("--nodes", type=int, nargs="+", default=[3, 9])
    add("--orders", type=int, default=100000, help="the number of orders (%(default)s)")
    add("--warm", type=int, default=30, help="seconds of load before a measurement (%(default)s)")
    add("--seconds", type=int, default=15, help="the length of a measurement (%(default)s)")

    add = modes.add_parser("growth").add_argument
    add("--split-kb", type=int, default=128, help="the split size (%(default)s)")
    add("--size", type=int, default=256, help="the final multiple of the split size (%(default)s)")
    add("--disk-mb", type=int, default=0, help="the size of each disk, in place of the estimate")
    add("--pause", type=float, default=0.3, help=f"seconds between batches of {BATCH_ROWS} orders (%(default)s)")
    add("--transactions", type=int, default=500, help="the runs of a write on each node in a round (%(default)s)")
    add("--rounds", type=int, default=3, help="the measurements of a statement at each size (%(default)s)")

    args = parser.parse_args()
    return run_growth(args) if args.mode == "growth" else run_throughput(args)


if __name__ == "__main__":
    sys.exit(main())
