#!/usr/bin/env python3
"""Counts the statements of PostgreSQL's regression suite that Cairn answers as PostgreSQL does.

With PostgreSQL's programs, it records the answers. With Cairn's, it compares them.
docs/internals/benchmarks.md states the rule.
"""

import argparse
import pickle
import re
import shutil
import signal
import sys
import tempfile
from collections import Counter
from pathlib import Path

from client import Answer
from instance import Instance
from rule import find_difference, find_exclusion
from runner import LOST, Record, Runner
from script import Script

# These files test psql rather than the server.
CLIENT_FILES = ("psql", "psql_crosstab", "psql_pipeline")
# A run of selected files starts with test_setup and with these.
PREREQUISITES = {
    "aggregates": "create_aggregate",
    "geometry": "point lseg line box path polygon circle",
    "horology": "date time timetz timestamp timestamptz interval",
    "join": "create_misc",
    "multirangetypes": "rangetypes",
    "select_views": "create_view",
    "with": "create_misc",
}


def read_script(suite: Path, name: str) -> Script:
    return Script((suite / "sql" / f"{name}.sql").read_bytes().decode("latin1"))


def describe(answer: Answer, other: Answer) -> str:
    """Returns the error, or the first rows that the other answer lacks."""
    if answer.sqlstate:
        return f"{answer.sqlstate} {answer.message}"
    rows = list(answer.count_rows() - other.count_rows())
    return f"{answer.tag} {rows[:4] or answer.rows[:4]}"[:600]


class Comparison:
    def __init__(self, out: Path) -> None:
        self.out = out
        self.counted: Counter[str] = Counter()
        self.different: Counter[str] = Counter()
        self.excluded: Counter[str] = Counter()
        self.causes: Counter[str] = Counter()
        self.c_functions: set[str] = set()

    def compare_file(self, name: str, records: list[Record], runner: Runner) -> None:
        """Writes NAME.diff. A missing object or an aborted transaction is attributed to the
        earlier failure that caused it."""
        report = last_failure = ""
        uncreated: dict[str, str] = {}
        for record in records:
            expected, actual = record.answer, runner.replay(record)
            place = f"{name}.sql:{record.step.line}"
            cause = find_difference(record.step.tokens, expected, actual)
            if cause and actual.sqlstate in (LOST, "XX000", "57014"):
                print(f"FAULT {place}: {cause}", flush=True)
            if not record.sql:
                continue
            created = re.match(
                r"create\b.*?\b(?:table|view|function|type|domain|index|role|user)\s+([\w.]+)",
                record.sql.lower(),
            )
            if actual.sqlstate == "25P02" and cause:
                cause = last_failure
            elif cause and (missing := re.search(r'([\w.]+)("|\(.*\))? does not exist', cause)):
                cause = uncreated.get(missing[1], cause)
            if cause and actual.sqlstate:
                last_failure = cause
                if created and not expected.sqlstate:
                    uncreated[created[1]] = cause
            if created and "/regress.so" in record.sql:
                self.c_functions.add(created[1])
            if reason := find_exclusion(record.sql, expected, self.c_functions):
                self.excluded[reason] += 1
                continue
            self.counted[name] += 1
            if cause is not None:
                self.different[name] += 1
                self.causes[f"{name}: {cause[:120]!a}"] += 1
                report += f"-- {place}\n{record.sql[:1200]};\n"
                report += f"  postgres: {describe(expected, actual)}\n"
                report += f"  cairn:    {describe(actual, expected)}\n"
        (self.out / f"{name}.diff").write_text(report, "latin1")
        for file, counts in (("files.txt", self.different), ("causes.txt", self.causes)):
            (self.out / file).write_text("".join(f"{n} {k}\n" for k, n in counts.most_common()))
        print(f"{name}: {self.different[name]} of {self.counted[name]} differ", flush=True)

    def print_totals(self) -> None:
        for reason, count in self.excluded.items():
            print(f"excluded: {count} because {reason}")
        total = self.counted.total()
        same = total - self.different.total()
        print(f"agree: {same} of {total} statements, {same / total:.2%}")


def run_suite(options: argparse.Namespace, instance: Instance) -> None:
    schedule = (options.suite / "parallel_schedule").read_text()
    names = " ".join(re.findall(r"^test: (.*)", schedule, re.M)).split()
    if unknown := set(options.files) - set(names):
        sys.exit(f"the schedule does not contain {', '.join(unknown)}")
    if options.files:
        wanted = " ".join(f"test_setup {f} {PREREQUISITES.get(f, '')}" for f in options.files)
        names = [name for name in names if name in wanted.split()]
    setup = ["CREATE DATABASE regression"]
    if instance.is_cairn:
        setup.append("ALTER SYSTEM SET privileges = enforce")
    if options.version:
        setup.append(f"ALTER DATABASE regression SET postgresql_version = {options.version}")
    client = instance.start()
    for sql in setup:
        if message := client.query(sql).message:
            sys.exit(f"{sql} failed: {message}")
    client.close()
    comparison = Comparison(options.out)
    for name in names:
        script, answers = read_script(options.suite, name), options.answers / f"{name}.pickle"
        if name in CLIENT_FILES:
            comparison.excluded["the file tests psql"] += sum(bool(s.tokens) for s in script.steps())
            continue
        runner = Runner(instance, options.suite.resolve())
        if instance.is_cairn:
            comparison.compare_file(name, pickle.loads(answers.read_bytes()), runner)
        else:
            answers.write_bytes(pickle.dumps(runner.record(script)))
        runner.client.close()
    if instance.is_cairn:
        comparison.print_totals()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suite", type=Path, help="the folder src/test/regress")
    parser.add_argument("programs", type=Path, help="the folder with postgres or cairnd")
    parser.add_argument("files", nargs="*", help="the files to run, without .sql; default: all")
    parser.add_argument("--answers", type=Path, required=True, help="the folder of the recording")
    parser.add_argument("--out", type=Path, required=True, help="the folder for the reports")
    parser.add_argument("--port", type=int, required=True, help="the first of three free ports")
    parser.add_argument("--version", type=int, help="the value for Cairn's postgresql_version")
    parser.add_argument("--timeout", type=int, default=20, help="seconds for one statement")
    options = parser.parse_intermixed_args()
    options.answers.mkdir(parents=True, exist_ok=True)
    options.out.mkdir(parents=True, exist_ok=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "results").mkdir()
        instance = Instance(options.programs.resolve(), Path(folder), options.port, options.timeout)
        if instance.user:
            shutil.chown(Path(folder, "results"), instance.user)
        try:
            run_suite(options, instance)
        finally:
            instance.stop()
            shutil.copy(instance.log, options.out)


if __name__ == "__main__":
    main()
