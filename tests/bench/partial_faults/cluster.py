"""A cluster with TLS on a private network. Clients reach each node without faults."""
import contextlib
import http.client
import os
import select
import socket
import struct
import subprocess
import threading
from pathlib import Path

from network import Network, address

PROTOCOL_3 = 3 << 16


class Session:
    """A PostgreSQL client that only learns whether a statement succeeded."""

    def __init__(self, connection: socket.socket) -> None:
        self.connection = connection
        self.reader = connection.makefile("rb")
        self.exchange(b"", struct.pack("!I", PROTOCOL_3) + b"user\0cairn\0database\0cairn\0\0")

    def exchange(self, kind: bytes, body: bytes) -> bool:
        self.connection.sendall(kind + struct.pack("!I", len(body) + 4) + body)
        succeeded = True
        while len(header := self.reader.read(5)) == 5:
            self.reader.read(struct.unpack("!xI", header)[0] - 4)
            succeeded &= header[:1] != b"E"
            if header[:1] == b"Z":
                return succeeded
        raise ConnectionError("the server closed the connection")

    def run(self, sql: str) -> bool:
        return self.exchange(b"Q", sql.encode() + b"\0")


class Cluster:
    def __init__(self, build: Path, folder: Path, count: int, port: int) -> None:
        self.build, self.folder = build, folder
        self.sql_port, self.rpc_port, self.http_port = port, port + 1, port + 2
        self.hosts = list(range(1, count + 1))
        self.network = Network(count)
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self, cores: int) -> None:
        secret = self.folder / "secret"
        secret.touch(0o600)
        secret.write_text(os.urandom(32).hex())
        join = ",".join(f"{address(host)}:{self.rpc_port}" for host in self.hosts)
        for host in self.hosts:
            store = self.folder / f"n{host}"
            options = {"store": store, "socket-dir": store, "cores": cores, "join": join,
                       "join-secret-file": secret, "sql": f"{address(host)}:{self.sql_port}",
                       "rpc": f"{address(host)}:{self.rpc_port}",
                       "http": f"{address(host)}:{self.http_port}"}
            command = [str(self.build / "cairnd"), "start"]
            for name, value in options.items():
                command += [f"--{name}", str(value)]
            with open(f"{store}.log", "wb") as log, self.network.inside(host):
                # In a session of its own, a node does not share its CPU time with the network.
                self.processes.append(
                    subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True))

    def is_starved(self) -> bool:
        """Returns whether a node has lengthened its timeouts because it lacks CPU time."""
        logs = [path.read_bytes() for path in self.folder.glob("n*.log")]
        return any(log.rfind(b"=cpu_starved") > log.rfind(b"=cpu_starvation_ended") for log in logs)

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def connect(self, host: int) -> socket.socket:
        with self.network.inside(host):
            return socket.create_connection((address(host), self.sql_port))

    def control(self, *words: str) -> None:
        url = f"http://{address(1)}:{self.http_port}"
        with self.network.inside(1):
            subprocess.run([str(self.build / "cairnctl"), *words, "--url", url], check=True,
                           stdout=subprocess.DEVNULL, timeout=300)

    def ask_ready(self, host: int) -> str:
        """Returns the page /ready, or "" if the node does not answer."""
        web = http.client.HTTPConnection(address(host), self.http_port, timeout=10)
        with contextlib.suppress(OSError), contextlib.closing(web), self.network.inside(host):
            web.request("GET", "/ready")
            return web.getresponse().read().decode()
        return ""

    def forward_sql(self, host: int) -> int:
        """Returns a port on the loopback interface of host 0 that leads to a node's SQL port."""
        port = self.http_port + host
        listener = socket.create_server(("127.0.0.1", port))

        def copy(client: socket.socket) -> None:
            with contextlib.suppress(OSError), client, self.connect(host) as server:
                while True:
                    source = select.select([client, server], [], [])[0][0]
                    if not (data := source.recv(65536)):
                        return
                    (server if source is client else client).sendall(data)

        def accept() -> None:
            while True:
                threading.Thread(target=copy, args=(listener.accept()[0],), daemon=True).start()

        threading.Thread(target=accept, daemon=True).start()
        return port
