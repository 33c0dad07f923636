"""Starts and stops a private PostgreSQL or Cairn server on the loopback interface."""

import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

from client import Client


class Instance:
    def __init__(self, programs: Path, folder: Path, port: int, timeout_s: int) -> None:
        self.port, self.timeout_s = port, timeout_s
        self.store, self.log = folder / "store", folder / "server.log"
        self.is_cairn = (programs / "cairnd").exists()
        self.user = "postgres" if not self.is_cairn and os.getuid() == 0 else None
        self.process: subprocess.Popen[bytes] | None = None
        if self.is_cairn:
            self.command = [f"{programs}/cairnd", "start", "--insecure", "--cores", "1"]
            self.command += ["--store", str(self.store)]
            for offset, option in enumerate(("--sql", "--rpc", "--http")):
                self.command += [option, f"127.0.0.1:{port + offset}"]
            return
        if self.user:
            shutil.chown(folder, self.user)
        initdb = [f"{programs}/initdb", "-N", "-Ucairn", "-Atrust", "-EUTF8", "--locale=C", "store"]
        subprocess.run(initdb, check=True, user=self.user, cwd=folder, stdout=subprocess.DEVNULL)
        self.command = [f"{programs}/postgres", "-F", "-Dstore", f"-k{folder}", f"-p{port}"]
        self.command += ["-h127.0.0.1", "--max_prepared_transactions=10", "--jit=off"]

    def connect(self, database: str = "regression") -> Client:
        return Client(self.port, database, self.timeout_s)

    def start(self) -> Client:
        """Starts the server, and returns a session in its initial database."""
        # The suite's subscriptions name no host, and must not reach another server.
        environment = os.environ | {"PGHOST": "127.0.0.1", "PGPORT": str(self.port)}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                self.command,
                stdout=log,
                stderr=log,
                user=self.user,
                cwd=self.store.parent,
                env=environment,
            )
        for _ in range(600):
            time.sleep(0.3)
            if self.process.poll() is not None:
                break
            try:
                return self.connect("cairn" if self.is_cairn else "postgres")
            except OSError:
                continue
        raise RuntimeError(f"the server did not start:\n{self.log.read_text()[-2000:]}")

    def stop(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGKILL if self.is_cairn else signal.SIGQUIT)
            self.process.wait()
