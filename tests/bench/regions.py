#!/usr/bin/env python3
"""Runs transfers on nine nodes in three regions that are 30, 70 and 100 ms apart.

The accounts are partitioned by region. The script prints how long a transfer and a join with a
reference table take in each region. It then cuts off each region in turn, and prints for how long the
partitions with survive = 'region' had no commit. The exit status is 1 if that exceeds 10 s, or if an
acknowledged transfer is lost. `cluster_sim --regions` checks the same in virtual time.
"""
import argparse
import itertools
import pathlib
import shutil
import signal
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import threading
import time

NEAREST_FIRST = {"fra": "fra,ams,iad", "ams": "ams,fra,iad", "iad": "iad,fra,ams"}
REGIONS = list(NEAREST_FIRST)
NODES, ACCOUNTS, SERVED_SECONDS_MAX, PROTOCOL_3 = 9, 20, 10, 3 << 16
NUMBERS = itertools.count()


class Session:
    """A PostgreSQL client that raises OSError for every failure."""

    def __init__(self, port: int) -> None:
        self.connection = socket.create_connection(("127.0.0.1", port), timeout=120)
        self.reader = self.connection.makefile("rb")
        self.exchange(b"", struct.pack("!I", PROTOCOL_3) + b"user\0cairn\0database\0cairn\0\0")

    def exchange(self, kind: bytes, body: bytes) -> str:
        """Sends a message, and returns the last row of the answer, which must have one column."""
        self.connection.sendall(kind + struct.pack("!I", len(body) + 4) + body)
        value, error = b"", b""
        while len(header := self.reader.read(5)) == 5:
            content = self.reader.read(struct.unpack("!xI", header)[0] - 4)
            value = content[6:] if header[:1] == b"D" else value
            error = content if header[:1] == b"E" else error
            if header[:1] == b"Z" and not error:
                return value.decode()
            if header[:1] == b"Z":
                break
        raise OSError(error.replace(b"\0", b" ").decode() or "the server closed the connection")

    def run(self, sql: str) -> str:
        return self.exchange(b"Q", sql.encode() + b"\0")


def create_schema(session: Session) -> None:
    session.run("CREATE TABLESPACE shared LOCATION '' WITH (regions = 'fra', read_regions = 'ams,iad')")
    session.run("CREATE TABLE rates (id int PRIMARY KEY, n int) WITH (reference = true) TABLESPACE shared")
    session.run("INSERT INTO rates VALUES (1, 1)")
    for kind in "zone", "region":
        session.run(f"CREATE TABLE {kind}_accounts (region text, id int, balance int DEFAULT 0, "
                    "currency int DEFAULT 1, PRIMARY KEY (id, region)) PARTITION BY LIST (region)")
        session.run(f"CREATE TABLE {kind}_transfers (region text, id int, payee int, PRIMARY KEY (id, region), "
                    f"FOREIGN KEY (payee, region) REFERENCES {kind}_accounts) PARTITION BY LIST (region)")
        for region in REGIONS:
            regions = region if kind == "zone" else NEAREST_FIRST[region]
            session.run(f"CREATE TABLESPACE {kind}_{region} LOCATION '' WITH (regions = '{regions}', survive = '{kind}')")
            for table in "accounts", "transfers":
                session.run(f"CREATE TABLE {kind}_{table}_{region} PARTITION OF {kind}_{table} "
                            f"FOR VALUES IN ('{region}') TABLESPACE {kind}_{region}")
            session.run(f"INSERT INTO {kind}_accounts SELECT '{region}', generate_series(0, {ACCOUNTS - 1})")
            print(f"created {kind}_{region}", file=sys.stderr)


def transfer(session: Session, kind: str, region: str) -> int:
    number = next(NUMBERS)
    payer = number % (ACCOUNTS // 2)
    payee = payer + ACCOUNTS // 2
    session.run("BEGIN")
    session.run(f"UPDATE {kind}_accounts SET balance = balance - 1 WHERE region = '{region}' AND id = {payer}")
    session.run(f"UPDATE {kind}_accounts SET balance = balance + 1 WHERE region = '{region}' AND id = {payee}")
    session.run(f"INSERT INTO {kind}_transfers VALUES ('{region}', {number}, {payee})")
    session.run("COMMIT")
    return number


def measure(port: int) -> None:
    print(f"{'milliseconds':26}{'region':8}{'first':>8}{'fastest':>8}{'median':>8}{'slowest':>8}")
    for (index, region), kind in itertools.product(enumerate(REGIONS), ("zone", "region", "reference")):
        times = []
        for node in range(3 * index, 3 * index + 3):
            session = Session(port + node)
            for _ in range(7):
                began = time.monotonic()
                if kind == "reference":
                    session.run(f"SELECT sum(n) FROM zone_accounts JOIN rates r ON r.id = currency WHERE region = '{region}'")
                else:
                    transfer(session, kind, region)
                times.append(1000 * (time.monotonic() - began))
        name = "join with a reference" if kind == "reference" else f"transfer, survive {kind}"
        print(f"{name:26}{region:8}{times[0]:8.1f}{min(times):8.1f}{statistics.median(times):8.1f}{max(times):8.1f}",
              flush=True)


class Client(threading.Thread):
    """Repeats transfers through one node. The three nodes of a region use the three partitions."""

    def __init__(self, port: int, node: int) -> None:
        super().__init__(daemon=True)
        self.port, self.node, self.is_stopped = port, node, False
        self.acknowledged: dict[int, float] = {}

    def run(self) -> None:
        while not self.is_stopped:
            try:
                session = Session(self.port + self.node)
                while not self.is_stopped:
                    number = transfer(session, "region", REGIONS[self.node % 3])
                    self.acknowledged[number] = time.monotonic()
                    time.sleep(0.2)
            except OSError:
                time.sleep(0.2)

    def longest_gap(self, since: float, until: float) -> float:
        times = [since, *(at for at in list(self.acknowledged.values()) if since < at < until), until]
        return max(b - a for a, b in zip(times, times[1:]))


def cut_regions(port: int, folder: pathlib.Path) -> bool:
    clients = [Client(port, node) for node in range(NODES)]
    for client in clients:
        client.start()
    is_served = True
    for index, region in enumerate(REGIONS):
        time.sleep(12)
        began = time.monotonic()
        (folder / f"cut-{region}").touch()
        time.sleep(SERVED_SECONDS_MAX + 3)
        gap = max(client.longest_gap(began, time.monotonic()) for client in clients if client.node // 3 != index)
        (folder / f"cut-{region}").unlink()
        print(f"without {region}: the longest time without a commit is {gap:.1f} s", flush=True)
        is_served &= gap <= SERVED_SECONDS_MAX
    for client in clients:
        client.is_stopped = True
    for client in clients:
        client.join()
    session = Session(port)
    numbers = [str(number) for client in clients for number in client.acknowledged]
    lost = len(numbers) - int(session.run(f"SELECT count(*) FROM region_transfers WHERE id IN ({','.join(numbers)})"))
    wrong = int(session.run(
        "SELECT count(*) FROM region_accounts a WHERE abs(balance) <> (SELECT count(*) FROM region_transfers t "
        f"WHERE t.region = a.region AND payee % {ACCOUNTS // 2} = a.id % {ACCOUNTS // 2})"))
    print(f"{lost} of {len(numbers)} acknowledged transfers are lost, and {wrong} balances are wrong")
    return is_served and not lost and not wrong


def connect_when_ready(port: int, demo: "subprocess.Popen[bytes]") -> Session:
    deadline = time.monotonic() + 120
    while True:
        try:
            return Session(port)
        except OSError:
            if demo.poll() is not None or time.monotonic() > deadline:
                raise
            time.sleep(0.5)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=pathlib.Path, help="the folder with cairnd")
    parser.add_argument("port", type=int, help="the first SQL port; the nodes also use ports up to 310 above")
    parser.add_argument("--no-cuts", action="store_true", help="only measure the times")
    args = parser.parse_args()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="regions-"))
    print(f"the logs are in {folder}, which is removed after a success", file=sys.stderr)
    with open(folder / "demo.log", "wb") as log:
        demo = subprocess.Popen(
            [args.build / "cairnd", "demo", "--regions", ",".join(REGIONS), "--delays", "30,70,100", "--no-shell",
             "--insecure", "--dir", folder / "demo", "--sql-port", str(args.port)], stdout=log, stderr=log,
            start_new_session=True)  # The kernel then schedules it apart from other work of this terminal.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        sessions = [connect_when_ready(args.port + node, demo) for node in range(NODES)]
        create_schema(sessions[0])
        time.sleep(10)  # The leaders move to their regions, and the first transfers follow a pause.
        measure(args.port)
        if not args.no_cuts and not cut_regions(args.port, folder / "demo"):
            return 1
    finally:
        demo.terminate()
        demo.wait()
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
