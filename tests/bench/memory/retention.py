#!/usr/bin/env python3
"""Runs a shop on three nodes whose data is many times their memory, and replaces one of them.

Each node has default settings and a memory control group, so the script needs root. It loads orders
of 2 kB that do not compress, beside reads and updates. For the given time, one client on each node
then also inserts orders, while another deletes the oldest quarter. After a third of that time, a
node is killed and replaced by an empty one. The stores are under TMPDIR.

The exit status is 1 if a statement fails other than by that kill, or if a row is wrong at the end.
"""
import argparse
import asyncio
import collections
import contextlib
import hashlib
import random
import shutil
import struct
import sys
import tempfile
import time
from pathlib import Path

from nodes import HOST, LOST, MB, Client, Failure, Node

SCHEMA = '''CREATE TABLE orders (id bigserial PRIMARY KEY, at timestamptz NOT NULL,
    token uuid NOT NULL, customer int, changes int NOT NULL DEFAULT 0, receipt bytea);
CREATE INDEX ON orders (at); CREATE INDEX ON orders (token)'''
COLUMNS = 'orders (id, at, token, customer, receipt)'
COPY_ROW = struct.Struct('!h iq iq i16s ii i')
RECEIPT_BYTES, ROWS_PER_GB, CUSTOMERS = 1900, 500_000, 10_000
BATCH_ROWS, DELETE_ROWS, INSERT_ROWS, PAGE_ROWS = 10_000, 2000, 10, 20
NOISE_BYTES = 16 * MB
NOISE = random.Random(1).randbytes(NOISE_BYTES + RECEIPT_BYTES)
ATTEMPTS_MAX, SLOW_SECONDS, SAMPLE_SECONDS = 120, 2, 60


def say(text: str) -> None:
    print(time.strftime('%T', time.gmtime()), text, flush=True)


# The values of an order follow from its key.
def receipt(key: int) -> bytes:
    start = key * 2003 % NOISE_BYTES
    return NOISE[start:start + RECEIPT_BYTES]


def token(key: int) -> bytes:
    return hashlib.md5(b'%d' % key).digest()


def order_time(key: int) -> str:
    year_2000 = 946_684_800
    return time.strftime("'%F %T+00'", time.gmtime(year_2000 + key))


def encode_copy(keys: range) -> bytes:
    rows = (COPY_ROW.pack(5, 8, key, 8, key * 1_000_000, 16, token(key), 4, key % CUSTOMERS,
                          RECEIPT_BYTES) + receipt(key) for key in keys)
    return b''.join([b'PGCOPY\n\xff\r\n\0', bytes(8), *rows, b'\xff\xff'])


async def read_metrics(node: Node) -> dict[str, float]:
    lines = [line.rsplit(' ', 1) for line in (await node.http('GET /metrics')).splitlines()
             if line.startswith('cairn_')]
    return collections.defaultdict(
        float, {name.removeprefix('cairn_'): float(value) for name, value in lines})


def measure_store(node: Node) -> int:
    size_bytes = 0
    for path in node.folder.glob('store/*/*'):
        with contextlib.suppress(FileNotFoundError):
            size_bytes += path.stat().st_blocks * 512
    return size_bytes


class Shop:
    """The clients, and the writes that the cluster has acknowledged to them."""

    def __init__(self, args: argparse.Namespace, nodes: list[Node]) -> None:
        self.args, self.nodes = args, nodes
        self.row_count = max(round(args.gb * ROWS_PER_GB / BATCH_ROWS), 1) * BATCH_ROWS
        self.last_deleted = self.last_loaded = 0
        self.inserted: set[int] = set()
        self.changes: collections.Counter[int] = collections.Counter()

        self.phase = 'load'
        self.absent: Node | None = None
        self.idle: dict[Node, list[Client]] = {node: [] for node in nodes}
        self.seconds: dict[tuple[str, str], list[float]] = collections.defaultdict(list)
        self.fault_count = 0

    def report_fault(self, text: str) -> None:
        self.fault_count += 1
        say(f'FAULT: {text}')

    async def run(self, node: Node, kind: str, sql: str, copy_data: bytes = b'') -> list[str]:
        """Repeats a statement until it succeeds, so a second execution must change nothing."""
        began = time.monotonic()
        for _ in range(ATTEMPTS_MAX):
            via = self.nodes[0] if node is self.absent else node
            try:
                client = self.idle[via].pop() if self.idle[via] else await via.connect('cairn')
                values = await client.run(sql, copy_data)
            except Failure as failure:
                if via is not self.absent or not str(failure).startswith(LOST):
                    self.report_fault(f'{kind} on port {via.port}: {failure}')
                    await asyncio.sleep(1)
                continue

            if via is not self.absent:
                self.idle[via].append(client)
            elapsed = time.monotonic() - began
            self.seconds[self.phase, kind].append(elapsed)
            if elapsed > SLOW_SECONDS and not copy_data:
                say(f'{kind} on port {via.port} took {elapsed:.1f} s')
            return values
        raise Failure(f'{kind} has failed {ATTEMPTS_MAX} times')

    async def expect(self, node: Node, kind: str, sql: str, expected: object) -> None:
        values = await self.run(node, kind, sql)
        if values != [str(expected)]:
            self.report_fault(f'{sql} returned {values} instead of {expected}')

    async def load(self) -> None:
        await self.run(self.nodes[0], 'nextval', f"SELECT setval('orders_id_seq', {self.row_count})")
        while self.last_loaded < self.row_count:
            keys = range(self.last_loaded + 1, self.last_loaded + BATCH_ROWS + 1)
            await self.run(random.choice(self.nodes), 'copy',
                           f'COPY {COLUMNS} FROM STDIN (FORMAT binary)',
                           await asyncio.to_thread(encode_copy, keys))
            self.last_loaded = keys[-1]

    async def insert(self, node: Node) -> None:
        keys = [int(key) for key in await self.run(
            node, 'nextval', f"SELECT nextval('orders_id_seq') FROM generate_series(1, {INSERT_ROWS})")]
        rows = ', '.join(f"({key}, {order_time(key)}, '{token(key).hex()}', {key % CUSTOMERS}, "
                         f"'\\x{receipt(key).hex()}')" for key in keys)
        await self.run(node, 'insert', f'INSERT INTO {COLUMNS} VALUES {rows} ON CONFLICT DO NOTHING')
        self.inserted.update(keys)

    async def visit(self, node: Node, key: int) -> None:
        await self.expect(node, 'by key', f'SELECT changes FROM orders WHERE id = {key}',
                          self.changes[key])
        self.changes[key] += 1
        await self.run(node, 'update',
                       f'UPDATE orders SET changes = {self.changes[key]} WHERE id = {key}')
        await self.expect(node, 'by token',
                          f"SELECT md5(receipt) FROM orders WHERE token = '{token(key).hex()}'",
                          hashlib.md5(receipt(key)).hexdigest())
        await self.expect(node, 'page', f'''SELECT sum(length(receipt)) FROM (SELECT receipt FROM orders
            WHERE at <= {order_time(key)} ORDER BY at DESC LIMIT {PAGE_ROWS}) page''',
                          PAGE_ROWS * RECEIPT_BYTES)

    async def serve(self, index: int) -> None:
        """Each client has its own orders, which are too new to be deleted."""
        node, step = self.nodes[index], len(self.nodes)
        while self.phase != 'check':
            await asyncio.sleep(random.expovariate(self.args.rate))
            keys = range(index, self.last_loaded, step)
            if keys:
                await self.visit(node, random.choice(keys[len(keys) // 3:]))
            if self.phase != 'load':
                await self.insert(node)

    async def delete_oldest(self) -> None:
        began, total = time.monotonic(), self.row_count // 4
        while self.last_deleted < total:
            last = min(self.last_deleted + DELETE_ROWS, total)
            await asyncio.sleep(began + self.args.seconds * last / total - time.monotonic())
            await self.run(random.choice(self.nodes), 'delete',
                           f'DELETE FROM orders WHERE at <= {order_time(last)}')
            self.last_deleted = last

    async def replace_node(self) -> None:
        await asyncio.sleep(self.args.seconds / 3)
        node = self.nodes[-1]
        pids_per_node = 10_000_000
        number = int((await self.run(node, 'admin', 'SELECT pg_backend_pid()'))[0]) // pids_per_node

        say(f'node {number} is killed')
        self.phase, self.absent, self.idle[node] = 'replace', node, []
        node.kill()
        await asyncio.to_thread(shutil.rmtree, node.folder / 'store')
        began = time.monotonic()
        node.start()
        await wait_for_start(node)
        self.absent = None

        is_done = f"SELECT cairn_node_replace({number}, true) ->> 'done'"
        while await self.run(self.nodes[0], 'admin', is_done) != ['true']:
            await asyncio.sleep(5)
        self.phase = 'after'
        metrics = await read_metrics(node)
        say(f'node {number} is replaced after {time.monotonic() - began:.0f} s: the new node received '
            f'{metrics["rpc_bytes_received_total"] / MB:.0f} MB for '
            f'{metrics["table_file_bytes"] / MB:.0f} MB of files')

    async def watch(self) -> None:
        peak_bytes = dict.fromkeys(self.nodes, 0)
        while self.phase != 'check':
            due = time.monotonic() + SAMPLE_SECONDS
            while time.monotonic() < due and self.phase != 'check':
                await asyncio.sleep(0.2)
                peak_bytes = {node: max(peak, node.resident_bytes()) for node, peak in peak_bytes.items()}

            live_rows = self.last_loaded + len(self.inserted) - self.last_deleted
            parts = await self.run(self.nodes[0], 'admin', '''SELECT format('%s tablets in %s groups',
                count(*), count(DISTINCT group_id)) FROM cairn_tablets''')
            for node in self.nodes:
                compacted = (await read_metrics(node))['compaction_written_bytes_total']
                parts.append(f'store {measure_store(node) // MB}, compacted {compacted / MB:.0f}, '
                             f'peak memory {peak_bytes[node] // MB} MB')
            say(f'{self.phase}: {live_rows * RECEIPT_BYTES // MB} MB of receipts, ' + '; '.join(parts))

    async def check_rows(self) -> None:
        for first in range(1, max(self.inserted, default=self.last_loaded) + 1, BATCH_ROWS):
            keys = range(first, first + BATCH_ROWS)
            text = ''.join(f'{key} {self.changes[key]} {hashlib.md5(receipt(key)).hexdigest()}'
                           for key in keys
                           if self.last_deleted < key <= self.last_loaded or key in self.inserted)
            await self.expect(random.choice(self.nodes), 'rows', f'''SELECT md5(coalesce(string_agg(
                id || ' ' || changes || ' ' || md5(receipt), '' ORDER BY id), ''))
                FROM orders WHERE id BETWEEN {first} AND {keys[-1]}''',
                              hashlib.md5(text.encode()).hexdigest())
        say('all rows are compared with the acknowledged writes')

    async def check_replicas(self) -> None:
        check = await asyncio.create_subprocess_exec(
            self.args.build / 'cairnctl', 'check', '--url', f'{HOST}:{self.nodes[0].port + 2}')
        if await check.wait():
            self.report_fault('cairnctl check has failed')

    def print_latencies(self) -> None:
        print(f'{"phase":8}{"statement":10}{"count":>8}{"median ms":>11}{"99% ms":>11}{"max ms":>11}')
        for (phase, kind), seconds in self.seconds.items():
            seconds.sort()
            figures = (seconds[round((len(seconds) - 1) * share)] for share in (0.5, 0.99, 1))
            print(f'{phase:8}{kind:10}{len(seconds):8}' + ''.join(f'{s * 1000:11.1f}' for s in figures))

    async def run_phases(self) -> None:
        await self.load()
        self.phase = 'before'
        await asyncio.gather(self.delete_oldest(), self.replace_node())
        self.phase = 'check'

    async def run_all(self) -> None:
        await asyncio.gather(self.run_phases(), self.watch(), *map(self.serve, range(len(self.nodes))))
        self.print_latencies()
        await self.check_rows()
        await self.check_replicas()
        say(f'{self.fault_count} faults')


async def wait_for_start(node: Node) -> None:
    while node.exit_status() is None:
        with contextlib.suppress(Failure):
            (await node.connect('cairn')).close()
            return
        await asyncio.sleep(0.5)
    raise Failure('a node did not start:\n' + (node.folder / 'log').read_text()[-2000:])


async def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('build', type=Path, help='the folder with cairnd and cairnctl')
    parser.add_argument('port', type=int, help='the first of nine ports')
    parser.add_argument('--gb', type=float, default=12, help='the data of each node (%(default)s)')
    parser.add_argument('--memory', type=int, default=512, help='the MB of each node (%(default)s)')
    parser.add_argument('--seconds', type=int, default=3600, help='the time after the load (%(default)s)')
    parser.add_argument('--rate', type=float, default=2,
                        help='the most rounds of six statements per second and client (%(default)s)')
    args = parser.parse_args()
    args.build = args.build.resolve()

    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as cleanup:
        ports = range(args.port, args.port + 9, 3)
        join = ','.join(f'{HOST}:{port + 1}' for port in ports)
        nodes = [Node(args.build, Path(folder, str(port)), port, join) for port in ports]
        for node in nodes:
            cleanup.callback(node.remove)
            node.limit(args.memory, uses_cgroup=True, cpus=0)
            node.start()
        await asyncio.gather(*map(wait_for_start, nodes))

        shop = Shop(args, nodes)
        await shop.run(nodes[0], 'admin', SCHEMA)
        await shop.run_all()
    return 1 if shop.fault_count else 0


if __name__ == '__main__':
    sys.exit(asyncio.run(main()))
