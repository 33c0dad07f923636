"""Random SELECT statements over a loaded data set: joins of 1 to 6 tables with filters under aggregates, sorts, windows, set operations.

The draws of a template differ in their constants alone, which are taken from the data, so frequent values come often. schema.txt says what may be
joined and filtered.
"""
import random
import re
from pathlib import Path

from server import Session

SAMPLE = 1500

Tables = dict[str, dict[str, str]]
Joins = list[tuple[str, ...]]
Values = dict[tuple[str, str], list[str]]


def read_schema(name: str) -> tuple[Tables, Joins]:
    """Returns ({table: {column: class}}, [(many table, column, one table, column)])."""
    tables: Tables = {}
    joins: Joins = []
    here = False
    for line in Path(__file__).with_name("schema.txt").read_text().splitlines():
        if not line or line[0] == "#":
            continue
        if line[0] == "[":
            here = line == f"[{name}]"
        elif here and "=" in line:
            joins.append(tuple(re.findall(r"\w+", line)))
        elif here:
            table, *columns = line.split()
            tables[table] = dict(c.split(":") for c in columns)
    return tables, joins


def read_values(s: Session, tables: Tables) -> Values:
    """The values of a sample of rows, as literals."""
    values: Values = {}
    for table, columns in tables.items():
        step = max(1, s.ask(f"SELECT count(*) FROM {table}")[0][0] // SAMPLE)
        fields = ", ".join(f"quote_literal({c}::text)" for c in columns)
        rows = s.ask(f"SELECT {fields} FROM (SELECT *, row_number() OVER () AS n FROM {table}) t WHERE n % {step} = 0")
        for i, c in enumerate(columns):
            values[table, c] = [row[i] for row in rows if row[i]] or ["'0'"]
    return values


class Maker:
    """One statement. `shape` decides its structure, `draw` its constants: the same shape with another draw is the same template."""

    def __init__(self, schema: tuple[Tables, Joins], values: Values, shape: random.Random, draw: random.Random) -> None:
        self.tables, self.joins = schema
        self.values, self.shape, self.draw = values, shape, draw
        self.used: dict[str, str] = {}

    def columns(self, *classes: str) -> list[str]:
        return [f"{a}.{c}" for a, t in self.used.items() for c, k in self.tables[t].items() if k in classes]

    def some(self, columns: list[str], n: int) -> list[str]:
        return self.shape.sample(columns, min(n, len(columns)))

    def tests(self, alias: str, table: str, n: int) -> list[str]:
        columns = [c for c, k in self.tables[table].items() if k not in ("key", "ref")]
        return [self.test(alias, table, c) for c in self.some(columns, n)]

    def test(self, alias: str, table: str, column: str | None = None) -> str:
        column = column or self.shape.choice([c for c, k in self.tables[table].items() if k not in ("key", "ref")])
        kind, values, name = self.tables[table][column], self.values[table, column], f"{alias}.{column}"
        if kind == "kind":
            n = self.shape.choice((1, 1, 1, 3, 8))
            # Values are drawn in proportion to their frequency in the data.
            drawn = sorted({self.draw.choice(values) for _ in range(n)})
            return f"{name} IN ({', '.join(drawn)})" if n > 1 else f"{name} = {drawn[0]}"
        if kind == "text":
            text = self.draw.choice(values).strip("'").replace("''", "")
            word = re.sub(r"\W", "_", self.draw.choice(text.split() or ["a"]))[:self.shape.choice((1, 2, 3, 6))]
            return f"{name} {self.shape.choice(('LIKE', 'LIKE', 'NOT LIKE'))} '{self.shape.choice(('%', ''))}{word}%'"
        low, high = sorted((self.draw.choice(values), self.draw.choice(values)), key=lambda v: float(v.strip("'")) if kind == "number" else v)
        return self.shape.choice((f"{name} > {low}", f"{name} < {high}", f"{name} BETWEEN {low} AND {high}"))

    def source(self, most: int) -> tuple[str, list[str]]:
        """Picks tables along joins; returns FROM and the list of WHERE terms."""
        start = self.shape.choice(list(self.tables))
        self.used, text, fans = {"a": start}, f"{start} a", 0
        terms: list[str] = []
        reached: set[str] = set()
        for alias in "bcdef"[:self.shape.choice(range(most))]:
            ways = []
            for many, m, one, o in self.joins:
                for a, t in self.used.items():
                    if t == many:
                        ways += [(one, f"{alias}.{o} = {a}.{m}", 0)] * 2
                    if t == one and fans < 2 and (a not in reached or len(self.values[one, o]) > 100):
                        ways.append((many, f"{alias}.{m} = {a}.{o}", 1))
            fresh = [w for w in ways if w[0] not in self.used.values()] or ways[:1]
            if not fresh:
                break
            table, on, fan = self.shape.choice(fresh)
            self.used[alias], fans = table, fans + fan
            reached |= set() if fan else {alias}
            text += f" {self.shape.choice(('JOIN', 'JOIN', 'JOIN', 'JOIN', 'JOIN', 'LEFT JOIN'))} {table} {alias} ON {on}"
        for a, t in self.used.items():
            terms += self.tests(a, t, self.shape.choice((0, 0, 1, 1, 2) if len(self.used) < 4 else (0, 0, 0, 1)))
        return text, terms

    def where(self, terms: list[str]) -> str:
        return " WHERE " + " AND ".join(terms) if terms else ""

    def aggregate(self) -> str:
        numbers, texts = self.columns("number"), self.columns("text", "kind")
        kinds = ["count(*)"]
        if numbers:
            a, b = self.shape.choice(numbers), self.shape.choice(numbers)
            kinds += [f"sum({a})", f"avg({a})", f"min({a})", f"max({a})", f"sum({a} * (1.0 + {b}))", f"count(DISTINCT {a})"]
        if texts:
            t = self.shape.choice(texts)
            kinds += [f"max({t})", f"sum(length({t}))", f"count(DISTINCT {t})", f"count(*) FILTER (WHERE {t} > 'm')"]
        return self.shape.choice(kinds)

    def aggregates(self, most: int) -> str:
        return ", ".join(self.aggregate() for _ in range(self.shape.randint(1, most)))

    # ---- shapes ----

    def total(self) -> str:
        source, terms = self.source(6)
        return f"SELECT {self.aggregates(4)} FROM {source}{self.where(terms)}"

    def group(self) -> str:
        source, terms = self.source(6)
        keys = ", ".join(self.some(self.columns("kind", "ref", "key", "date"), self.shape.choice((1, 1, 2, 3))))
        end = self.shape.choice(("", " HAVING count(*) > 3", " ORDER BY 1", f" ORDER BY {self.aggregate()} DESC LIMIT 10"))
        return f"SELECT {self.aggregates(5)} FROM {source}{self.where(terms)} GROUP BY {keys}{end}" + ("" if "LIMIT" in end else " OFFSET 2000")

    def sort(self) -> str:
        source, terms = self.source(4)
        columns = self.columns("key", "ref", "kind", "number", "date", "text")
        keys, shown = self.some(columns, self.shape.choice((1, 1, 2, 3))), self.some(columns, self.shape.randint(1, 8))
        end = self.shape.choice(("LIMIT 10", "LIMIT 100", "LIMIT 3000", "OFFSET 1000000", "OFFSET 1000000"))
        return f"SELECT {', '.join(shown)} FROM {source}{self.where(terms)} ORDER BY {', '.join(keys)} {end}"

    def rows(self) -> str:
        source, terms = self.source(4)
        shown = self.some(self.columns("key", "ref", "kind", "number", "date", "text"), self.shape.randint(1, 8))
        return f"SELECT {', '.join(shown)} FROM {source}{self.where(terms)} LIMIT {self.shape.choice((100, 3000))}"

    def distinct(self) -> str:
        source, terms = self.source(4)
        shown = self.some(self.columns("ref", "kind", "number", "date") or self.columns("text"), self.shape.randint(1, 3))
        return f"SELECT count(*) FROM (SELECT DISTINCT {', '.join(shown)} FROM {source}{self.where(terms)}) q"

    def window(self) -> str:
        source, terms = self.source(3)
        part = self.some(self.columns("ref", "kind"), self.shape.choice((0, 1, 1, 2)))
        order = self.some(self.columns("number", "date", "key", "text"), 1)
        over = (f"PARTITION BY {', '.join(part)} " if part else "") + f"ORDER BY {', '.join(order or part or ['1'])}"
        calls = ["row_number()", "rank()", "count(*)"] + [f"{f}({c})" for c in self.some(self.columns("number"), 1) for f in ("sum", "lag", "max")]
        shown = ", ".join(f"{c} OVER ({over}) AS w{i}" for i, c in enumerate(self.some(calls, self.shape.randint(1, 3))))
        return f"SELECT count(*), max(w0) FROM (SELECT {shown} FROM {source}{self.where(terms)}) q"

    def exists(self) -> str:
        source, terms = self.source(4)
        many, m, one, o = self.shape.choice([j for j in self.joins if j[2] in self.used.values()] or self.joins)
        outer = next((a for a, t in self.used.items() if t == one), None)
        if not outer:
            return self.total()
        how, inner = self.shape.choice(("", "NOT ")), self.where([self.test("x", many)])
        terms.append(self.shape.choice((f"{how}EXISTS (SELECT 1 FROM {many} x{inner} AND x.{m} = {outer}.{o})",
                                        f"{outer}.{o} {how}IN (SELECT x.{m} FROM {many} x{inner})")))
        return f"SELECT {self.aggregates(2)} FROM {source}{self.where(terms)}"

    def lookup(self) -> str:
        source, terms = self.source(5)
        keys = self.columns("key") or self.columns("ref")
        alias, column = self.shape.choice(keys).split(".")
        n = self.shape.choice((1, 10, 100, 1000))
        drawn = sorted({self.draw.choice(self.values[self.used[alias], column]) for _ in range(n)})
        return f"SELECT {self.aggregates(3)} FROM {source}{self.where([f'{alias}.{column} IN ({chr(44).join(drawn)})'] + terms[:1])}"

    def sets(self) -> str:
        parts = []
        many, m, one, o = self.shape.choice(self.joins)
        for alias, table, column in (("a", many, m), ("b", one, o)):
            parts.append(f"SELECT {alias}.{column} FROM {table} {alias}{self.where([self.test(alias, table)])}")
        return f"SELECT count(*) FROM ({f' {self.shape.choice(SETS)} '.join(parts)}) q"

    def spool(self) -> str:
        source, terms = self.source(3)
        key = self.some(self.columns("ref", "kind", "key"), 1)[0]
        return (f"WITH c AS MATERIALIZED (SELECT {key} AS k, count(*) AS n FROM {source}{self.where(terms)} GROUP BY 1) "
                "SELECT count(*), sum(x.n) FROM c x JOIN c y ON y.k = x.k WHERE x.n >= (SELECT avg(n) FROM c)")


SETS = ("UNION", "UNION ALL", "INTERSECT", "EXCEPT")
SHAPES = ("total", "total", "group", "group", "group", "sort", "sort", "rows", "distinct", "window", "window", "exists", "exists", "lookup", "lookup",
          "sets", "spool")


def random_statements(s: Session, name: str, templates: int, draws: int) -> list[tuple[str, str]]:
    """(template, statement), the same for the same data."""
    schema = read_schema("tpch" if name == "skew" else name)
    values = read_values(s, schema[0])
    made = {}
    for t in range(templates):
        for d in range(draws):
            maker = Maker(schema, values, random.Random(f"{name} {t}"), random.Random(f"{name} {t} {d}"))
            made[getattr(maker, SHAPES[t % len(SHAPES)])()] = f"{name}-r{t}"
    return [(template, sql) for sql, template in made.items()]
