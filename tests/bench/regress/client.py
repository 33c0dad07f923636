"""A client for the simple query protocol. Text is kept as Latin-1, so that all bytes survive."""

import socket
import struct
from collections import Counter
from dataclasses import dataclass, field
from typing import Callable

Row = list[str | None]


@dataclass
class Answer:
    sqlstate: str = ""
    message: str = ""
    tag: str = ""
    columns: list[str] = field(default_factory=list)
    rows: list[Row] = field(default_factory=list)
    copy_inputs: list[str] = field(default_factory=list)

    def count_rows(self) -> Counter[tuple[str | None, ...]]:
        return Counter(tuple(row) for row in self.rows)


def decode_row(body: bytes) -> Row:
    row: Row = []
    position = 2
    while position < len(body):
        (size,) = struct.unpack_from("!i", body, position)
        position += 4 + max(size, 0)
        row.append(None if size < 0 else body[position - size : position].decode("latin1"))
    return row


def decode_columns(body: bytes) -> list[str]:
    names = []
    position = 2
    while position < len(body):
        end = body.index(0, position)
        names.append(body[position:end].decode("latin1"))
        position = end + 19
    return names


class Client:
    """A session with the settings of pg_regress. Methods raise OSError if the server is lost."""

    def __init__(self, port: int, database: str, timeout_s: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), 3 * timeout_s)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.status: dict[str, str] = {}
        options = f"-c intervalstyle=postgres_verbose -c statement_timeout={timeout_s}s"
        self.send(
            b"",
            f"\0\3\0\0user\0cairn\0database\0{database}\0timezone\0America/Los_Angeles\0"
            f"datestyle\0Postgres, MDY\0options\0{options}\0\0",
        )
        self.read_answer(str)

    def close(self) -> None:
        """Waits for the server to end the session, which drops its temporary objects."""
        with self.socket, self.input:
            self.send(b"X", "")
            self.input.read()

    def send(self, kind: bytes, body: str) -> None:
        self.socket.sendall(kind + struct.pack("!i", len(body) + 4) + body.encode("latin1"))

    def query(self, sql: str, read_copy_data: Callable[[], str] = str) -> Answer:
        self.send(b"Q", sql + "\0")
        return self.read_answer(read_copy_data)

    def read_answer(self, read_copy_data: Callable[[], str]) -> Answer:
        answer = Answer()
        while len(header := self.input.read(5)) == 5:
            kind, size = struct.unpack("!ci", header)
            body = self.input.read(size - 4)
            if kind == b"Z":
                return answer
            if kind == b"D":
                answer.rows.append(decode_row(body))
            elif kind == b"d":
                answer.rows += [[line.decode("latin1")] for line in body.splitlines(True)]
            elif kind == b"T":
                answer.columns = decode_columns(body)
            elif kind == b"C":
                answer.tag = body[:-1].decode("latin1")
            elif kind == b"S":
                name, value, _ = body.decode("latin1").split("\0")
                self.status[name] = value
            elif kind == b"E":
                fields = {f[:1]: f[1:] for f in body.decode("latin1").split("\0")}
                answer.sqlstate, answer.message = fields["C"], fields["M"]
            elif kind == b"G":
                answer.copy_inputs.append(read_copy_data())
                self.send(b"d", answer.copy_inputs[-1])
                self.send(b"c", "")
        raise ConnectionError(f"the server closed the connection: {answer.message}")
