"""Runs one file of the suite on one server."""

import re
from dataclasses import dataclass
from pathlib import Path
from typing import Callable

from client import Answer
from instance import Instance
from script import Script, Step, split_command, substitute

COPY_FILE = re.compile(r"(copy\b.*\b(from|to)\s+)'(/[^']*)'(.*)", re.I | re.S)
LOST = "LOST"


@dataclass
class Record:
    """A step that PostgreSQL ran, with its text after the substitution of variables."""

    step: Step
    sql: str
    answer: Answer


class Runner:
    def __init__(self, instance: Instance, suite: Path) -> None:
        self.instance = instance
        self.client = instance.connect()
        self.variables = {"DBNAME": "regression"}
        self.copied_files: dict[str, str] = {}
        self.environment = {
            "PG_ABS_SRCDIR": str(suite),
            "PG_ABS_BUILDDIR": str(instance.store.parent),
            "PG_LIBDIR": str(instance.store.parent),
            "PG_DLSUFFIX": ".so",
        }

    def read_file(self, path: str) -> str:
        """Returns a data file of the suite, or what an earlier COPY wrote."""
        if path.startswith(self.environment["PG_ABS_SRCDIR"]):
            return Path(path).read_bytes().decode("latin1")
        return self.copied_files.get(path, "")

    def query(self, sql: str, read_copy_data: Callable[[], str]) -> Answer:
        """Runs a statement. The client stands in for the server's files in COPY."""
        copy = COPY_FILE.match(sql)
        if not copy:
            return self.client.query(sql, read_copy_data)
        head, direction, path, tail = copy.groups()
        if direction.lower() == "to":
            answer = self.client.query(f"{head}STDOUT{tail}")
            self.copied_files[path] = "".join(row[0] or "" for row in answer.rows)
            return answer
        return self.client.query(f"{head}STDIN{tail}", lambda: self.read_file(path))

    def run(self, step: Step, read_copy_data: Callable[[], str]) -> Record:
        name, *arguments = split_command(step.command, self.variables) or [""]
        sql = "".join(substitute(token, self.variables) for token in step.tokens)
        if name == "\\copy":
            sql = step.command[1:]
        try:
            answer = self.query(sql, read_copy_data) if sql else Answer()
            self.run_command(name, arguments, answer)
        except OSError as error:
            answer = Answer(LOST, str(error))
            self.instance.stop()
            self.instance.start().close()
            self.client = self.instance.connect()
        return Record(step, sql, answer)

    def run_command(self, name: str, arguments: list[str], answer: Answer) -> None:
        """Runs a backslash command if it affects later statements."""
        if name == "\\set" and arguments:
            self.variables[arguments[0]] = "".join(arguments[1:])
        elif name == "\\getenv":
            self.variables[arguments[0]] = self.environment[arguments[1]]
        elif name == "\\gset" and len(answer.rows) == 1:
            for column, value in zip(answer.columns, answer.rows[0]):
                self.variables["".join(arguments[:1]) + column] = value or ""
        elif name == "\\gexec":
            for row in answer.rows:
                for sql in filter(None, row):
                    self.client.query(sql)
        elif name == "\\lo_import":
            data = self.read_file(arguments[0]).encode("latin1").hex()
            for row in self.client.query(f"SELECT lo_from_bytea(0, '\\x{data}')").rows:
                self.variables["LASTOID"] = row[0] or ""
        elif name == "\\lo_unlink":
            self.client.query(f"SELECT lo_unlink({arguments[0]})")
        elif name in ("\\c", "\\connect"):
            self.client.close()
            self.client = self.instance.connect()

    def record(self, script: Script) -> list[Record]:
        """Runs a script, and returns the steps in the branches of \\if that were taken."""
        records = []
        branches: list[bool] = []
        for step in script.steps():
            name, *arguments = split_command(step.command, self.variables) or [""]
            if name == "\\if":
                branches.append(arguments[0] in ("t", "true", "on", "1"))
            elif name == "\\else":
                branches[-1] = not branches[-1]
            elif name == "\\endif":
                branches.pop()
            elif all(branches):
                if name in ("\\q", "\\quit"):
                    break
                records.append(self.run(step, script.read_copy_data))
                if records[-1].answer.sqlstate and not records[-1].answer.copy_inputs:
                    script.skip_copy_data(records[-1].sql)
                setting = self.client.status["standard_conforming_strings"]
                script.has_standard_strings = setting == "on"
        return records

    def replay(self, record: Record) -> Answer:
        inputs = iter(record.answer.copy_inputs)
        return self.run(record.step, lambda: next(inputs, "")).answer
