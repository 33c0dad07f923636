"""A node of the bench's own, and sessions whose statements are timed by their server's CPU time."""
import subprocess
import time
from functools import cached_property
from pathlib import Path
from typing import Any

import psycopg2


class Session:
    def __init__(self, url: str, pid: int | None = None) -> None:
        """pid: of the server; None: the session has a process of its own, as with PostgreSQL."""
        self.connection = psycopg2.connect(url)
        self.connection.autocommit = True
        self.cursor = self.connection.cursor()
        self.pid = pid or self.connection.get_backend_pid()

    def ask(self, sql: str) -> list[tuple[Any, ...]]:
        self.cursor.execute(sql)
        return self.cursor.fetchall() if self.cursor.description else []

    @cached_property
    def clocks(self) -> list[Path]:
        tasks = list(Path(f"/proc/{self.pid}/task").iterdir())
        cores = [t for t in tasks if (t / "comm").read_text().startswith("core")] or tasks
        return [t / "schedstat" for t in cores]

    def cpu_us(self) -> float:
        """Returns the CPU time of the threads that run statements, which leaves out compactions."""
        return sum(int(clock.read_bytes().split()[0]) for clock in self.clocks) / 1e3

    def time(self, sql: str) -> tuple[float, list[tuple[Any, ...]]] | None:
        """Microseconds and rows; None: statement_timeout came first."""
        before = self.cpu_us()
        try:
            rows = self.ask(sql)
        except psycopg2.errors.QueryCanceled:
            return None
        time.sleep(0.0003) # The kernel updates a thread's CPU time when the thread goes to sleep.
        return self.cpu_us() - before, rows

    def time_warm(self, sql: str) -> float:
        """The less of two runs; of one, if statement_timeout ends that."""
        before = self.cpu_us()
        first = self.time(sql)
        return min(first[0], (self.time(sql) or first)[0]) if first else self.cpu_us() - before


class Node:
    """One node with one core, so that a statement's CPU time is its work."""

    def __init__(self, program: Path, folder: Path, port: int) -> None:
        self.url = f"host=127.0.0.1 port={port} user=cairn"
        folder.mkdir(parents=True, exist_ok=True)
        with (folder / "log").open("a") as log:
            self.process = subprocess.Popen(
                [program, "start", "--store", folder / "store", "--sql", f"127.0.0.1:{port}",
                 "--rpc", f"127.0.0.1:{port + 100}", "--http", f"127.0.0.1:{port + 200}",
                 "--cores", "1", "--insecure", "--set", "debug_optimizations=learning_execution_rows=off"],
                stdout=log, stderr=log)
        for _ in range(600):
            try:
                self.session("cairn").ask("SELECT 1")
                return
            except psycopg2.Error:
                if self.process.poll() is not None:
                    break
                time.sleep(0.1)
        self.stop()
        raise SystemExit(f"the node did not start: see {folder / 'log'}")

    def session(self, database: str) -> Session:
        return Session(f"{self.url} dbname={database}", self.process.pid)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()
