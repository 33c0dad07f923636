"""Private network namespaces, and a thread that carries, delays and drops their IP packets."""
import contextlib
import ctypes
import fcntl
import heapq
import itertools
import os
import select
import struct
import subprocess
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNET = 0x40000000
TUNSETIFF = 0x400454CA
TUN_WITHOUT_HEADER = 0x1001
IPV4_WITHOUT_OPTIONS = 0x45
MTU = 1500
TCP_FLAGS_OFFSET, TCP_SYN = 33, 0x02

Direction = tuple[int, int]
Connection = frozenset[tuple[int, int]]  # The host and the port of both ends.


@dataclass
class Fault:
    size_max: dict[Direction, int] = field(default_factory=dict)  # Larger packets are lost.
    rate: dict[Direction, int] = field(default_factory=dict)  # Bytes a second for each connection.
    dead: set[Connection] = field(default_factory=set)
    closed_host: int = 0  # It keeps its connections, but no new one reaches it.


def address(host: int) -> str:
    return f"10.77.0.{host}"


def check(result: int) -> None:
    if result:
        raise OSError(ctypes.get_errno(), "could not change the network namespace")


class Network:
    """Host 0 has only a loopback interface. The calling thread stays there."""

    def __init__(self, count: int) -> None:
        self.fault = Fault()
        self.last_seen: dict[Connection, float] = {}
        self.namespaces: dict[int, int] = {}
        self.devices: dict[int, int] = {}
        for host in range(count, -1, -1):
            check(LIBC.unshare(CLONE_NEWNET))
            self.namespaces[host] = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
            commands = "link set lo up\n"
            if host:
                device = self.devices[host] = os.open("/dev/net/tun", os.O_RDWR)
                fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"wan", TUN_WITHOUT_HEADER))
                commands += f"addr add {address(host)}/24 dev wan\n"
                commands += f"link set wan mtu {MTU} txqueuelen 10000 up\n"
            subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
        threading.Thread(target=self.carry, daemon=True).start()

    @contextlib.contextmanager
    def inside(self, host: int) -> Iterator[None]:
        """Sockets and processes that this thread creates meanwhile belong to the host."""
        check(LIBC.setns(self.namespaces[host], CLONE_NEWNET))
        try:
            yield
        finally:
            check(LIBC.setns(self.namespaces[0], CLONE_NEWNET))

    def connections(self) -> list[Connection]:
        """Returns the connections that have carried a packet in the last two seconds."""
        return [c for c, seen in self.last_seen.copy().items() if seen > time.monotonic() - 2]

    def carry(self) -> None:
        hosts = {device: host for host, device in self.devices.items()}
        busy_until: dict[tuple[int, Connection], float] = {}
        queue: list[tuple[float, int, int, bytes]] = []
        order = itertools.count()
        while True:
            wait = max(0, queue[0][0] - time.monotonic()) if queue else None
            for device in select.select(list(hosts), [], [], wait)[0]:
                packet = os.read(device, MTU)
                source, target, fault = hosts[device], packet[19], self.fault
                if packet[0] != IPV4_WITHOUT_OPTIONS or target not in self.devices:
                    continue
                connection = frozenset(zip((source, target), struct.unpack_from("!HH", packet, 20)))
                due = self.last_seen[connection] = time.monotonic()
                if connection in fault.dead or len(packet) > fault.size_max.get((source, target), MTU):
                    continue
                if target == fault.closed_host and packet[TCP_FLAGS_OFFSET] == TCP_SYN:
                    continue
                if rate := fault.rate.get((source, target)):
                    due = max(due, busy_until.get((source, connection), 0)) + len(packet) / rate
                    busy_until[source, connection] = due
                heapq.heappush(queue, (due, next(order), target, packet))
            while queue and queue[0][0] <= time.monotonic():
                _, _, target, packet = heapq.heappop(queue)
                os.write(self.devices[target], packet)
