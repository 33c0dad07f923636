#!/usr/bin/env python3
"""Prints the round trips between regions of the cases in region_targets/, on three real nodes.

Each node stands for a region, and node 1 leads every group. A case runs through node 1 and through
node 2. Its result is its shortest time divided by the round trip, so it includes the work of the
nodes. `cluster_sim --targets` measures the same cases in virtual time. The exit status is 1 if a
result exceeds its limit by more than a tenth and half a round trip.
"""
import argparse
import pathlib
import re
import socket
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request

CASES = pathlib.Path(__file__).with_suffix("")
NODES, GROUPS, RUNS, HTTP_OFFSET = 3, 4, 3, 200
PROTOCOL_3 = 3 << 16
SETTINGS = "preferred_leader_node = 1\nrebalance_delay = 1000\n"


class Session:
    def __init__(self, port: int) -> None:
        self.connection = socket.create_connection(("127.0.0.1", port))
        self.reader = self.connection.makefile("rb")
        self.exchange(b"", struct.pack("!I", PROTOCOL_3) + b"user\0cairn\0database\0cairn\0\0")

    def exchange(self, kind: bytes, body: bytes) -> None:
        self.connection.sendall(kind + struct.pack("!I", len(body) + 4) + body)
        while len(header := self.reader.read(5)) == 5:
            message = self.reader.read(struct.unpack("!xI", header)[0] - 4)
            if header[:1] == b"E":
                sys.exit(f"{body!r} failed: {message!r}")
            if header[:1] == b"Z":
                return
        sys.exit("the server closed the connection")

    def run(self, statement: str) -> None:
        self.exchange(b"Q", statement.encode() + b"\0")


def read_statements(name: str, number: int) -> list[str]:
    """Expands a file as tests/sim/cluster/sql_script.h describes."""
    text = re.sub(r"-- repeat (\d+)\n(.*?)-- end repeat\n",
                  lambda m: "".join(m[2].replace(":n", str(n + 1)) for n in range(int(m[1]))),
                  (CASES / f"{name}.sql").read_text(), flags=re.S)
    text = re.sub(r"(?m)^--.*\n", "", text).replace(":i", str(number))
    return re.findall(r"((?:\$\$.*?\$\$|.)+?);\n", text, flags=re.S)


def await_leaders(args: argparse.Namespace, demo: subprocess.Popen[bytes]) -> None:
    assert demo.stdout
    if not any(line.startswith(b"ready") for line in demo.stdout):
        sys.exit("cairnd demo has ended")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for _ in range(240):
        with opener.open(f"http://127.0.0.1:{args.port + HTTP_OFFSET}/metrics") as response:
            if len(re.findall(rb"(?m)^cairn_group_leads\S* 1", response.read())) >= GROUPS:
                return
        time.sleep(0.5)
    sys.exit("node 1 does not lead all groups after two minutes")


def time_case(name: str, port: int, warm_ups: int, first_number: int) -> float:
    session, times = Session(port), []
    for run in range(warm_ups + (RUNS if warm_ups else 1)):
        statements = [] if name == "connect" else read_statements(name, first_number + run)
        start = time.monotonic()
        if name == "connect":
            Session(port).run("SELECT 1")
        for statement in statements:
            session.run(statement)
        times.append(time.monotonic() - start)
    return min(times[warm_ups:])


def measure(args: argparse.Namespace) -> bool:
    listeners = [Session(args.port + node) for node in range(NODES)]
    for statement in read_statements("setup", 0):
        listeners[0].run(statement)
    for listener in listeners:
        listener.run("LISTEN jobs")
    print(f"{'work':20} {'preferred':>9} {'limit':>6} {'elsewhere':>10} {'limit':>6}")
    are_met, number = True, 1
    for line in (CASES / "targets.txt").read_text().splitlines():
        name, *fields = line.split()
        if name == "#" or (args.cases and name not in args.cases):
            continue
        *limits, warm_ups = map(int, fields)
        row = f"{name:19}"
        for node, limit in enumerate(limits):
            trips = time_case(name, args.port + node, warm_ups, number) * 1000 / args.round_trip
            number += warm_ups + RUNS
            are_met &= trips <= limit * 1.1 + 0.5
            row += f" {trips:10.1f} {limit:6}"
        print(row, flush=True)
    return are_met


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("cases", nargs="*", help="the cases to run (all)")
    parser.add_argument("--build", type=pathlib.Path, default=pathlib.Path("build"), help="the folder of cairnd")
    parser.add_argument("--port", type=int, default=7632, help="the first of 203 ports (7632)")
    parser.add_argument("--round-trip", type=int, default=70, help="milliseconds between two regions (70)")
    args = parser.parse_args()
    for name in args.cases:
        if name != "connect" and not (CASES / f"{name}.sql").exists():
            parser.error(f"there is no case {name}")
    with tempfile.TemporaryDirectory() as folder:
        settings = pathlib.Path(folder, "settings")
        settings.write_text(SETTINGS)
        with subprocess.Popen([args.build / "cairnd", "demo", "--regions", "a,b,c", "--nodes", str(NODES),
                               "--delays", str(args.round_trip), "--cores", "1", "--insecure", "--no-shell",
                               "--dir", f"{folder}/nodes", "--sql-port", str(args.port), "--settings", settings],
                              stdout=subprocess.PIPE) as demo:
            try:
                await_leaders(args, demo)
                return 0 if measure(args) else 1
            finally:
                demo.terminate()


if __name__ == "__main__":
    sys.exit(main())
