#!/usr/bin/env python3
"""make_data.py DIR PACKAGES: the Debian archive's package index as tables: real, skewed, correlated data.

Reads `apt-cache dumpavail` (run `apt-get update` first) and writes DIR/TABLE.csv for so many packages at most. Rows
differ between point releases, so answers are compared between servers and not stored.
"""
import csv
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

Package = dict[str, str]
Row = list[int | str]

RELATIONS = ["Depends", "Pre-Depends", "Recommends", "Suggests", "Conflicts", "Breaks", "Replaces", "Enhances", "Provides"]
TARGET = re.compile(r"([a-z0-9][a-z0-9+.-]*)(?::\w+)?\s*(?:\((<<|<=|=|>=|>>)\s*([^)]+)\))?")
WORD = re.compile(r"[a-z][a-z0-9]{2,}")


def packages(text: str) -> Iterator[Package]:
    for paragraph in text.split("\n\n"):
        lines = re.sub(r"\n[ \t]+", " ", paragraph).split("\n")
        fields = {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}
        if "Package" in fields:
            yield fields


def number(ids: dict[str, int], name: str) -> int:
    """Names are numbered in the order of their first use."""
    return ids.setdefault(name, len(ids) + 1)


def host(pattern: str, text: str) -> str:
    found = re.search(pattern, text)
    return found[1].lower() if found else ""


def relations(p: Package, names: dict[str, int]) -> Iterator[Row]:
    for kind in RELATIONS:
        for position, group in enumerate(p.get(kind, "").split(",")):
            for choice, target in enumerate(group.split("|")):
                if m := TARGET.match(target.strip()):
                    yield [names[p["Package"]], kind.lower(), position, choice, number(names, m[1]), m[2] or "", m[3] or ""]


def tables(text: str, limit: int) -> dict[str, list[Row]]:
    rows: dict[str, list[Row]] = {table: [] for table in ("package", "relation", "tag", "word")}
    names: dict[str, int] = {}
    sources: dict[str, int] = {}
    domains: dict[str, int] = {}
    domain_of: dict[int, int] = {}
    for p in list({p["Package"]: p for p in packages(text)}.values())[:limit]:
        key, about = number(names, p["Package"]), p.get("Description", "")
        source = number(sources, p.get("Source", p["Package"]).split(" ")[0])
        domain_of.setdefault(source, number(domains, host(r"@([\w.-]+)", p.get("Maintainer", "")) or "unknown"))
        rows["package"].append([key, source, p.get("Section", "unknown"), p.get("Priority", "optional"), p["Architecture"],
                                p.get("Multi-Arch", ""), p["Version"], p.get("Installed-Size", ""), p.get("Size", ""),
                                host(r"^https?://(?:www\.)?([^/:]+)", p.get("Homepage", "")), about[:200]])
        rows["relation"] += relations(p, names)
        rows["tag"] += ([key, *tag.split("::", 1)] for tag in p.get("Tag", "").replace(" ", "").split(",") if "::" in tag)
        rows["word"] += ([key, word] for word in sorted(set(WORD.findall(about.lower()))))
    rows["name"] = [[key, name] for name, key in names.items()]
    rows["domain"] = [[key, name] for name, key in domains.items()]
    rows["source"] = [[key, name, domain_of[key]] for name, key in sources.items()]
    return rows


def main() -> None:
    text = subprocess.run(["apt-cache", "dumpavail"], check=True, capture_output=True, text=True).stdout
    if not text:
        sys.exit("apt knows no packages: run apt-get update")
    for table, rows in tables(text, int(sys.argv[2])).items():
        with open(Path(sys.argv[1]) / f"{table}.csv", "w", newline="", encoding="utf-8") as file:
            csv.writer(file, lineterminator="\n").writerows(rows)


if __name__ == "__main__":
    main()
