"""Starts nodes with a memory limit, and talks to them with a minimal PostgreSQL client."""
import asyncio
import contextlib
import os
import struct
import subprocess
import time
from pathlib import Path

MB = 1 << 20
HOST = '127.0.0.1'
LOST = '08006'
CGROUPS = Path('/sys/fs/cgroup')


class Failure(Exception):
    """An error from the server. Its text starts with the SQLSTATE."""


class Client:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer

    def send(self, kind: bytes, body: bytes) -> None:
        self.writer.write(kind + struct.pack('!I', len(body) + 4) + body)

    async def answer(self, copy_data: bytes = b'') -> list[str]:
        """Returns the values of the short rows of a result with one column."""
        values, error = [], ''
        try:
            while True:
                kind, size = struct.unpack('!cI', await self.reader.readexactly(5))
                body = await self.reader.readexactly(size - 4)
                if kind == b'Z':
                    break
                if kind == b'D' and size < 100:
                    values.append(body[6:].decode(errors='replace'))
                elif kind == b'E':
                    error = error or ' '.join(f[1:].decode() for f in body.split(b'\0')
                                              if f[:1] in (b'C', b'M'))
                elif kind == b'G':
                    self.send(b'd', copy_data)
                    self.send(b'c', b'')
        except (OSError, asyncio.IncompleteReadError):
            error = error or LOST + ' connection lost'
        if error:
            raise Failure(error)
        return values

    async def run(self, sql: str, copy_data: bytes = b'') -> list[str]:
        self.send(b'Q', sql.encode() + b'\0')
        return await self.answer(copy_data)

    def close(self) -> None:
        self.writer.transport.abort()


def make_cgroup(controller: str, name: str, v1: tuple[str, str], v2: tuple[str, str]) -> Path:
    is_v1 = (CGROUPS / controller / v1[0]).exists()
    group = (CGROUPS / controller if is_v1 else CGROUPS) / name
    group.mkdir(exist_ok=True)
    file, value = v1 if is_v1 else v2
    (group / file).write_text(value)
    return group


class Node:
    def __init__(self, build: Path, folder: Path, port: int, join: str) -> None:
        self.build, self.folder, self.port = build, folder, port
        self.groups: set[Path] = set()
        self.process: subprocess.Popen[bytes] | None = None
        self.command = [str(build / 'cairnd'), 'start', '--store', 'store', '--insecure',
                        '--settings', 'settings', '--cores', '2', *(['--join', join] if join else [])]
        for offset, option in enumerate(('--sql', '--rpc', '--http')):
            self.command += [option, f'{HOST}:{port + offset}']
        folder.mkdir()

    def limit(self, memory_mb: int, uses_cgroup: bool, cpus: float) -> None:
        name, size, quota = f'cairn-memory-{self.port}', str(memory_mb * MB), int(cpus * 100000)
        (self.folder / 'settings').write_text(
            '' if uses_cgroup else f'process_mem_limit = {memory_mb}MB\n')
        if uses_cgroup:
            self.groups.add(make_cgroup('memory', name, ('memory.limit_in_bytes', size),
                                        ('memory.max', size)))
        if quota:
            self.groups.add(make_cgroup('cpu', name, ('cpu.cfs_quota_us', str(quota)),
                                        ('cpu.max', f'{quota} 100000')))

    def start(self) -> None:
        enter = ''.join(f'echo $$ >{group}/cgroup.procs; ' for group in self.groups)
        with open(self.folder / 'log', 'ab') as log:
            self.process = subprocess.Popen(['sh', '-ec', enter + 'exec "$@"', 'sh', *self.command],
                                            cwd=self.folder, stdout=log, stderr=log)

    def exit_status(self) -> int | None:
        return self.process.poll() if self.process else None

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def remove(self) -> None:
        self.kill()
        for group in self.groups:
            time.sleep(0.2)
            group.rmdir()

    def kernel_kills(self) -> int:
        """Returns how many processes of the node, its children included, ran out of memory."""
        files = [group / name for group in self.groups
                 for name in ('memory.oom_control', 'memory.events')]
        return sum(int(line.split()[1]) for file in files if file.exists()
                   for line in file.read_text().splitlines() if line.startswith('oom_kill '))

    def control(self, *arguments: str) -> None:
        """Runs cairnctl against the node."""
        subprocess.run([str(self.build / 'cairnctl'), *arguments, '--url',
                        f'http://{HOST}:{self.port + 2}'], stdout=subprocess.DEVNULL, check=True)

    def resident_bytes(self) -> int:
        """Returns the resident memory that is not backed by files, as the kernel reports it."""
        with contextlib.suppress(OSError):
            if self.process:
                pages = Path(f'/proc/{self.process.pid}/statm').read_text().split()
                return (int(pages[1]) - int(pages[2])) * os.sysconf('SC_PAGESIZE')
        return 0

    async def connect(self, user: str, database: str = 'cairn') -> Client:
        try:
            client = Client(*await asyncio.open_connection(HOST, self.port))
        except OSError as error:
            raise Failure(LOST + ' cannot connect') from error
        try:
            client.send(b'', f'\0\3\0\0user\0{user}\0database\0{database}\0\0'.encode())
            await client.answer()
        except BaseException:
            client.close()
            raise
        return client

    async def http(self, request: str, body: str = '') -> str:
        """Returns the response with its head, or nothing if the connection fails."""
        with contextlib.suppress(OSError):
            reader, writer = await asyncio.open_connection(HOST, self.port + 2)
            with contextlib.closing(writer):
                writer.write(f'{request} HTTP/1.0\r\nHost: {HOST}:{self.port + 2}\r\n'
                             f'Content-Type: application/json\r\nContent-Length: {len(body)}\r\n'
                             f'\r\n{body}'.encode())
                return (await reader.read()).decode()
        return ''

    async def memory_metrics(self) -> dict[str, float]:
        """Returns the accounts by name, and the other memory metrics without their prefix."""
        lines = [line.split() for line in (await self.http('GET /metrics')).splitlines()
                 if line.startswith('cairn_memory_') and 'refusals' not in line]
        return {name.split('"')[1] if '"' in name else name.removeprefix('cairn_memory_'):
                float(value) for name, value in lines}
