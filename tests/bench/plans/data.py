"""The data sets of the bench: each is loaded into a database of its name."""
import csv
import io
import random
import re
import subprocess
from collections.abc import Iterable
from pathlib import Path

from server import Session

HERE = Path(__file__).parent
ARCHIVE = HERE.parent / "archive"
TPCH = HERE.parent / "tpch"
TPCH_TABLES = ("region", "nation", "supplier", "customer", "part", "partsupp", "orders", "lineitem")
SETS = ("archive", "shop", "tpch", "skew")


def copy(s: Session, table: str, rows: Iterable[Iterable[object]]) -> None:
    text = io.StringIO()
    csv.writer(text, lineterminator="\n").writerows(rows)
    text.seek(0)
    s.cursor.copy_expert(f"COPY {table} FROM STDIN (FORMAT csv)", text)


def run_file(s: Session, path: Path) -> None:
    for statement in path.read_text().split(";\n"):
        if statement.strip():
            s.ask(statement)


def load_archive(s: Session, folder: Path) -> None:
    """The Debian package index: real, skewed and correlated."""
    subprocess.run([ARCHIVE / "make_data.py", folder, "1000000"], check=True)
    run_file(s, ARCHIVE / "schema.sql")
    for path in sorted(folder.glob("*.csv")):
        with path.open(encoding="utf-8") as file:
            s.cursor.copy_expert(f"COPY {path.stem} FROM STDIN (FORMAT csv)", file)
    run_file(s, ARCHIVE / "index.sql")
    s.ask("ANALYZE")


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
    folder.mkdir(parents=True, exist_ok=True)
    if name == "archive":
        load_archive(s, folder)
    elif name == "shop":
        run_file(s, HERE / "shop.sql")
    else:
        load_tpch(s, generator, scale / 2 if name == "skew" else scale, folder, name == "skew")


def write_latest(s: Session, name: str) -> None:
    if name == "shop" and not s.ask("SELECT 1 FROM item LIMIT 1"):
        run_file(s, HERE / "shop_today.sql")


def written_statements(name: str) -> list[tuple[str, str]]:
    """(template, statement) of those that people wrote for the data set."""
    if name == "archive":
        lines = (ARCHIVE / "queries.sql").read_text().splitlines()
        return [(f"archive-{lines[i][4:7]}", lines[i + 1]) for i in range(0, len(lines), 2)]
    files = sorted(TPCH.glob("q*.sql")) if name in ("tpch", "skew") else []
    texts = [(f"{name}-{f.stem}", f.read_text().replace(":fraction", "0.001")) for f in files]
    return [(template, re.sub(r"--.*", "", text).strip()) for template, text in texts]
