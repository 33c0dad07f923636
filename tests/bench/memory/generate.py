#!/usr/bin/env -S python3 -Bu
"""Runs random combinations of memory-hungry loads against nodes with little memory.

Each round draws a value size, a number of tablets, and some loads of loads.py with their numbers of
clients. The run fails if a node ends or exceeds its limit, if a statement gets an internal error,
if an administrator cannot clean up, or if more than a tenth of the limit is unexplained.
With --standby, it also fails if the standby does not catch up at the end.
"""
import argparse
import asyncio
import collections
import contextlib
import itertools
import json
import random
import re
import resource
import shutil
import signal
import sys
import tempfile
import time
from pathlib import Path

from loads import LOADS, SCHEMA, Load
from nodes import HOST, MB, Client, Failure, Node

VALUE_SIZES = [64, 1000, 1000, 10_000, 100_000, 100_000, MB, 8 * MB]
UNEXPLAINED_SHARE_MAX = 0.1
ADMIN_SECONDS = 300


class Run:
    def __init__(self, options: argparse.Namespace, nodes: list[Node], standby: Node | None) -> None:
        self.options, self.nodes, self.standby = options, nodes, standby
        self.all_nodes = nodes + ([standby] if standby else [])
        self.limit = options.memory * MB
        self.logins = asyncio.Semaphore(80)  # A node drops slow logins if many are pending.
        self.keys = itertools.count(10_000, 10_000)
        self.errors: collections.Counter[str] = collections.Counter()
        self.steps: collections.Counter[str] = collections.Counter()
        self.peaks: dict[str, float] = collections.defaultdict(float)
        self.round_peaks: dict[str, float] = collections.defaultdict(float)
        self.literal = ''
        self.kills = self.size = self.tablets = self.rows = self.busy = 0

    def note(self, figures: dict[str, float]) -> None:
        for peaks, (name, value) in itertools.product((self.peaks, self.round_peaks), figures.items()):
            peaks[name] = max(peaks[name], value)

    async def watch(self, node: Node) -> None:
        while True:
            if node.exit_status() is not None:
                self.kills += 1
                print(f'the node on port {node.port} ended with status {node.exit_status()}:',
                      (node.folder / 'log').read_text(errors='replace')[-600:])
                node.start()
                await asyncio.sleep(1)
            self.note({'resident_bytes': node.resident_bytes()})
            await asyncio.sleep(0.05)

    async def sample(self, node: Node) -> None:
        while True:
            self.note(await node.memory_metrics())
            await asyncio.sleep(0.25)

    def fill(self, sql: str, key: int, client: int = 0, clients: int = 1) -> str:
        return sql.format(c=client, clients=clients, i=f'o{key}', rows=self.rows, size=self.size,
                          tablets=self.tablets, value=f'repeat(md5(g::text), {self.size // 32})',
                          series=f'generate_series({key}::bigint, {key + self.rows - 1}) g',
                          literal=self.literal)

    async def administer(self, sql: str, user: str = 'cairn') -> list[str]:
        """Repeats a statement until it works, because a node may be starting or still busy."""
        deadline = time.monotonic() + ADMIN_SECONDS
        while True:
            try:
                with contextlib.closing(await self.nodes[0].connect(user)) as client:
                    return await asyncio.wait_for(client.run(sql), ADMIN_SECONDS)
            except Failure as failure:
                if str(failure)[:5] in ('42704', '42710', '42P07', '42723', '23505'):
                    return []  # An earlier attempt has worked.
                if time.monotonic() > deadline or str(failure)[:2] in ('42', 'XX'):
                    raise Failure(f'{failure} in {sql[:80]}') from None
                await asyncio.sleep(0.2)

    async def back_up(self, node: Node) -> None:
        folder = node.folder / f'backup{next(self.keys)}'
        process = await asyncio.create_subprocess_exec(
            self.options.build / 'cairnctl', 'backup', 'create', folder, '--url',
            f'http://{HOST}:{node.port + 2}', stdout=asyncio.subprocess.DEVNULL,
            stderr=asyncio.subprocess.PIPE)
        try:
            message = (await process.communicate())[1].decode()
            if process.returncode:
                raise Failure('backup: ' + message.strip()[-100:])
        finally:
            if process.returncode is None:
                process.kill()
                await process.wait()
            shutil.rmtree(folder, ignore_errors=True)

    async def step(self, load: Load, node: Node, client: Client, sql: str) -> None:
        if load.via == 'unread':
            client.send(b'Q', sql.encode() + b'\0')
        elif load.via == 'backup':
            await self.back_up(node)
        elif load.via == 'http':
            response = await node.http('POST /api/v1/sql', json.dumps({'sql': sql}))
            if response[9:12] != '200':
                is_refusal = '53200' in response or response[9:12] == '429'
                raise Failure('53200 over HTTP' if is_refusal else 'HTTP ' + response[9:12])
        else:
            await client.run(sql, (b'x' * self.size + b'\n') * self.rows if 'STDIN' in sql else b'')

    async def client(self, name: str, index: int, count: int, steps: int, end: asyncio.Event) -> None:
        load, node, key = LOADS[name], self.nodes[index % len(self.nodes)], next(self.keys)
        with contextlib.ExitStack() as stack:
            try:
                try:
                    async with self.logins:
                        client = stack.enter_context(contextlib.closing(await node.connect('app')))
                    await client.run(self.fill(load.begin, key, index))
                    for _ in itertools.takewhile(lambda _: not end.is_set(), range(steps)):
                        await self.step(load, node, client,
                                        self.fill(load.step, next(self.keys), index, count))
                        self.steps[name] += 1
                finally:
                    self.busy -= 1
                await end.wait()
                if load.via == 'sql':
                    await client.run(self.fill(load.end, key, index))
            except Failure as failure:
                self.errors[str(failure)[:8] + re.sub(r'\d+', 'N', str(failure)[8:110])] += 1
                await end.wait()  # A session keeps what it holds after an error.

    async def clean_up(self) -> None:
        for _ in range(ADMIN_SECONDS * 5):
            if not await self.administer('SELECT pg_terminate_backend(pid) FROM pg_stat_activity '
                                         "WHERE usename = 'app'"):
                break
            await asyncio.sleep(0.2)
        for query in ("SELECT format('ROLLBACK PREPARED %L', gid) FROM pg_prepared_xacts",
                      "SELECT format('SELECT pg_drop_replication_slot(%L)', slot_name) "
                      'FROM pg_replication_slots'):
            for statement in await self.administer(query):
                await self.administer(statement)
        await self.administer('DROP OWNED BY app CASCADE; GRANT ALL ON SCHEMA public TO app')

    async def round(self, seed: int) -> None:
        rng, options = random.Random(seed), self.options
        self.size, self.tablets = rng.choice(VALUE_SIZES), rng.choice([1, 1, 4, 16, 64])
        self.size = options.value_size or self.size
        self.rows = max(1, MB // (self.size + 200))
        self.literal = repr('x' * self.size)
        self.round_peaks.clear()
        names = rng.sample(options.loads, min(len(options.loads), rng.randint(2, 5)))
        counts = [max(1, LOADS[name].clients_max // rng.choice([1, 1, 2, 4, 20])) for name in names]
        print(f'seed {seed}: values of {self.size} bytes, {self.tablets} tablets,',
              ', '.join(f'{count} {name}' for count, name in zip(counts, names)))
        await self.administer(self.fill(SCHEMA, 0), 'app')
        for part in range(max(3, self.limit // 16 // max(MB, self.size))):
            await self.administer(self.fill('INSERT INTO doc SELECT g, 0, {value} FROM {series}',
                                            1 + part * self.rows), 'app')
        for name in names:
            await self.administer(LOADS[name].setup, 'app')
        end, tasks, self.busy = asyncio.Event(), [], sum(counts)
        for name, count in zip(names, counts):
            volume = self.limit * rng.choice([0.2, 0.5, 1.5])
            steps = max(1, int(volume / count / max(LOADS[name].step_bytes or MB, self.size)))
            tasks += [asyncio.create_task(self.client(name, index, count, steps, end))
                      for index in range(count)]
        deadline = time.monotonic() + options.round_seconds
        while self.busy and time.monotonic() < deadline:
            await asyncio.sleep(0.1)
        await asyncio.sleep(1)
        end.set()
        done, pending = await asyncio.wait(tasks, timeout=options.round_seconds / 2)
        for task in pending:
            task.cancel()
        await asyncio.gather(*done)
        await asyncio.wait(tasks)
        await self.clean_up()
        print('    peaks in MB:', self.describe(self.round_peaks))

    def describe(self, peaks: dict[str, float]) -> str:
        return ', '.join(f'{name.removesuffix("_bytes")} {value / MB:.0f}' for name, value
                         in sorted(peaks.items(), key=lambda item: -item[1])
                         if value > self.limit / 64 and name != 'limit_bytes')

    def start_standby(self, standby: Node) -> None:
        archive = str(standby.folder / 'archive')
        self.nodes[0].control('backup', 'schedule', archive, '--continuous', '--with-indexes', '--wait')
        standby.control('standby', 'follow', archive, '--wait')

    async def await_standby(self, standby: Node) -> None:
        await self.administer('CREATE TABLE finish ()')
        start = time.monotonic()
        while True:
            try:
                with contextlib.closing(await standby.connect('cairn')) as client:
                    await client.run('TABLE finish')
                break
            except Failure as failure:
                if time.monotonic() > start + ADMIN_SECONDS:
                    raise Failure(f'{failure} on the standby') from None
                await asyncio.sleep(1)
        print(f'the standby caught up after {time.monotonic() - start:.0f} s')

    async def run(self) -> None:
        watchers = [asyncio.create_task(watch(node)) for node in self.all_nodes
                    for watch in (self.watch, self.sample)]
        await self.administer('CREATE ROLE app LOGIN REPLICATION; CREATE EXTENSION vector; '
                              'CREATE EXTENSION postgis; GRANT ALL ON SCHEMA public TO app')
        if self.standby:
            self.start_standby(self.standby)
        deadline = time.monotonic() + self.options.seconds
        for seed in range(self.options.seed, self.options.seed + self.options.rounds):
            if time.monotonic() >= deadline:
                break
            await self.round(seed)
        if self.standby:
            await self.await_standby(self.standby)
        for watcher in watchers:
            watcher.cancel()

    def report(self) -> bool:
        unexplained = self.peaks['unexplained_bytes'] / self.limit
        resident = self.peaks['resident_bytes'] / self.limit
        print('completed steps:', dict(sorted(self.steps.items())))
        for text, count in sorted(self.errors.items()):
            print(f'{count:8} {text}')
        print('peaks in MB:', self.describe(self.peaks))
        print('processes that the kernel killed:', sum(n.kernel_kills() for n in self.all_nodes))
        print(f'kills: {self.kills}, steps: {self.steps.total()}, refusals:',
              f'{sum(count for text, count in self.errors.items() if text[:2] == "53")},',
              f'peak resident: {resident:.1%}, peak unexplained: {unexplained:.1%}')
        return (not self.kills and resident < 1 and unexplained <= UNEXPLAINED_SHARE_MAX
                and 'limit_bytes' in self.peaks and not any(e[:2] == 'XX' for e in self.errors))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add('build', type=lambda path: Path(path).resolve())
    add('port', type=int, help='the first of three ports for each node')
    add('--memory', type=int, default=256, help='the limit of each node in MB')
    add('--cgroup', action='store_true', help='let the kernel enforce the limit (needs root)')
    add('--cpus', type=float, default=0, help='the CPU quota of each node (needs root)')
    add('--nodes', type=int, default=1, choices=[1, 3])
    add('--standby', action='store_true',
        help='archive continuously, and let one more node with the same limit follow the archive')
    add('--seed', type=int, default=1, help='the seed of the first round; each round adds 1')
    add('--seconds', type=float, default=600, help='no round starts after this time')
    add('--rounds', type=int, default=sys.maxsize // 2)
    add('--round-seconds', type=float, default=20, help='the time for the steps of a round')
    add('--value-size', type=int, help='use this size in every round')
    add('--loads', nargs='+', default=list(LOADS), choices=list(LOADS), metavar='LOAD')
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    ports = range(options.port, options.port + 3 * options.nodes, 3)
    join = ','.join(f'{HOST}:{port + 1}' for port in ports) if options.nodes > 1 else ''
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        nodes = [Node(options.build, Path(folder, str(p)), p, join) for p in ports]
        standby = Node(options.build, Path(folder, 'standby'), ports.stop, '') if options.standby else None
        run = Run(options, nodes, standby)
        for node in run.all_nodes:
            stack.callback(node.remove)
            node.limit(options.memory, options.cgroup, options.cpus)
            node.start()
        try:
            asyncio.run(run.run())
        finally:
            has_passed = run.report()
    print('PASS' if has_passed else 'FAIL')
    return 0 if has_passed else 1


if __name__ == '__main__':
    sys.exit(main())
