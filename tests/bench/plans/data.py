"""The data sets of the bench: each is loaded into a database of its name."""
import csv
import io
import random
import re
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path

from server import Session

HERE = Path(__file__).parent
TPCH = HERE.parent / "tpch"
TPCH_TABLES = ("region", "nation", "supplier", "customer", "part", "partsupp", "orders", "lineitem")
SETS = ("archive", "shop", "tpch", "skew")
RELATIONS = ("Depends", "Pre-Depends", "Recommends", "Suggests", "Conflicts", "Breaks", "Replaces",
             "Enhances", "Provides")
TARGET = re.compile(r"^([a-z0-9][a-z0-9+.-]*)(?::\w+)?\s*(?:\((<<|<=|=|>=|>>)\s*([^)]+)\))?")
WORD = re.compile(r"[a-z][a-z0-9]{2,}")

Row = list[object]


def copy(s: Session, table: str, rows: Iterable[Iterable[object]]) -> None:
    text = io.StringIO()
    csv.writer(text, lineterminator="\n").writerows(rows)
    text.seek(0)
    s.cursor.copy_expert(f"COPY {table} FROM STDIN (FORMAT csv)", text)


def run_file(s: Session, path: Path) -> None:
    for statement in path.read_text().split(";\n"):
        if statement.strip():
            s.ask(statement)


def read_packages() -> Iterator[dict[str, str]]:
    """What apt knows of each package, as {field: value}."""
    text = subprocess.run(["apt-cache", "dumpavail"], check=True, capture_output=True, text=True).stdout
    if not text.strip():
        raise SystemExit("apt knows no packages: run apt-get update")
    for block in text.replace("\n ", " ").split("\n\n"):
        fields = {k: v.strip() for k, _, v in (line.partition(":") for line in block.split("\n"))}
        if "Package" in fields:
            yield fields


def number(ids: dict[str, int], name: str) -> int:
    return ids.setdefault(name, len(ids) + 1)


def load_archive(s: Session) -> None:
    """The Debian package index: real, skewed and correlated."""
    names: dict[str, int] = {}
    sources: dict[str, int] = {}
    domains: dict[str, int] = {}
    domain_of: dict[int, int] = {}
    rows: dict[str, list[Row]] = {"package": [], "relation": [], "tag": [], "word": []}
    for name, p in {p["Package"]: p for p in read_packages()}.items():
        package, source = number(names, name), number(sources, p.get("Source", name).split(" ")[0])
        host = re.search(r"@([\w.-]+)", p.get("Maintainer", ""))
        domain_of.setdefault(source, number(domains, host[1].lower() if host else "unknown"))
        home = re.match(r"https?://(?:www\.)?([^/:]+)", p.get("Homepage", ""))
        rows["package"].append([
            package, source, p.get("Section", "unknown"), p.get("Priority", "optional"), p["Architecture"],
            p.get("Multi-Arch"), p["Version"], p.get("Installed-Size"), p.get("Size"),
            home[1].lower() if home else None, p.get("Description", "")[:200]])
        for kind in RELATIONS:
            for position, group in enumerate(p.get(kind, "").split(",")):
                for choice, target in enumerate(group.split("|")):
                    if m := TARGET.match(target.strip()):
                        rows["relation"].append(
                            [package, kind.lower(), position, choice, number(names, m[1]), m[2], m[3]])
        rows["tag"] += [[package, *t.split("::", 1)] for t in p.get("Tag", "").replace(" ", "").split(",") if "::" in t]
        rows["word"] += [[package, w] for w in sorted(set(WORD.findall(p.get("Description", "").lower())))]
    rows["name"] = [[i, name] for name, i in names.items()]
    rows["domain"] = [[i, name] for name, i in domains.items()]
    rows["source"] = [[i, name, domain_of[i]] for name, i in sources.items()]
    run_file(s, HERE / "archive.sql")
    for table, of_table in rows.items():
        copy(s, table, of_table)
    run_file(s, HERE / "archive_keys.sql")


def skew_tpch(rows: dict[str, list[list[str]]]) -> None:
    """A few customers, nations and parts get most rows; some columns follow others."""
    draw = random.Random(1)

    def pick(among: list[list[str]]) -> list[str]:
        return among[int(len(among) * draw.random() ** 4)]

    for row in rows["customer"] + rows["supplier"]:
        row[3] = pick(rows["nation"])[0]
    for row in rows["orders"]:
        row[1] = pick(rows["customer"])[0]
        row[5] = "1-URGENT" if row[2] == "O" and draw.random() < 0.8 else row[5]
    for row in rows["part"]:
        row[5] = str(10 * int(row[3][6]) - draw.randrange(10))
    for row in rows["lineitem"]:
        row[1:3] = pick(rows["partsupp"])[:2]
        row[14] = "MAIL" if row[8] == "R" and draw.random() < 0.8 else row[14]


def load_tpch(s: Session, generator: Path, scale: float, folder: Path, skewed: bool) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run([generator, "-s", str(scale), "-o", folder], check=True, capture_output=True)
    rows = {t: [line.split("|") for line in (folder / f"{t}.tbl").read_text().splitlines()] for t in TPCH_TABLES}
    if skewed:
        skew_tpch(rows)
    run_file(s, TPCH / "schema.sql")
    for table in TPCH_TABLES:
        copy(s, table, rows[table])
    run_file(s, TPCH / "keys.sql")
    s.ask("ANALYZE")


def load(s: Session, name: str, generator: Path, scale: float, folder: Path) -> None:
    if name == "archive":
        load_archive(s)
    elif name == "shop":
        run_file(s, HERE / "shop.sql")
    else:
        load_tpch(s, generator, scale / 2 if name == "skew" else scale, folder, name == "skew")


def written_statements(name: str) -> list[tuple[str, str]]:
    """(template, statement) of those that people wrote for the data set."""
    if name == "archive":
        lines = (HERE / "archive_queries.sql").read_text().splitlines()
        return [(f"archive-{lines[i][3:5]}", lines[i + 1]) for i in range(0, len(lines), 2)]
    files = sorted(TPCH.glob("q*.sql")) if name in ("tpch", "skew") else []
    texts = [(f"{name}-{f.stem}", f.read_text().replace(":fraction", "0.001")) for f in files]
    return [(template, re.sub(r"--.*", "", text).strip()) for template, text in texts if "create view" not in text]
