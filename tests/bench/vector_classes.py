#!/usr/bin/env python3
"""Measures an HNSW index of any operator class on a local server: Cairn, or PostgreSQL with pgvector.

The file has one value on each line, as text. Its first 100 lines are the queries, and the others
are the rows. Times are CPU times, as in vectors.py. Recall is that of the nearest ten, against the
server's own exact search. A row that ties with the tenth counts as found.
"""
import argparse
import io
from pathlib import Path

import psycopg2
from vectors import NEAREST, cpu_seconds

OPERATORS = {"l2": "<->", "cosine": "<=>", "ip": "<#>", "l1": "<+>", "hamming": "<~>", "jaccard": "<%>"}
QUERIES = 100


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("type", help="such as 'sparsevec(30000)'")
    parser.add_argument("metric", choices=OPERATORS)
    parser.add_argument("url")
    parser.add_argument("pid", type=int)
    parser.add_argument("--ef-search", default="40", help="values of hnsw.ef_search, separated by commas")
    options = parser.parse_args()
    lines = options.file.read_text().splitlines()
    cursor = psycopg2.connect(options.url).cursor()
    cursor.connection.autocommit = True

    def search() -> tuple[list[list[float]], float]:
        """Returns the distances for each query, and the milliseconds for one."""
        start, found = cpu_seconds(options.pid), []
        for query in lines[:QUERIES]:
            cursor.execute(f"SELECT v {OPERATORS[options.metric]} '{query}' FROM items ORDER BY 1 LIMIT {NEAREST}")
            found.append([row[0] for row in cursor])
        return found, 1000 * (cpu_seconds(options.pid) - start) / QUERIES

    cursor.execute("CREATE EXTENSION IF NOT EXISTS vector; DROP TABLE IF EXISTS items")
    cursor.execute(f"CREATE TABLE items (id serial PRIMARY KEY, v {options.type})")
    cursor.copy_expert("COPY items (v) FROM STDIN", io.StringIO("\n".join(lines[QUERIES:])))
    cursor.execute("VACUUM ANALYZE items")
    nearest, ms = search()
    print(f"exact      {ms:.2f} ms")
    start = cpu_seconds(options.pid)
    cursor.execute(f"CREATE INDEX ON items USING hnsw (v {options.type.partition('(')[0]}_{options.metric}_ops)")
    print(f"build      {cpu_seconds(options.pid) - start:.1f} s")
    cursor.execute("SET enable_seqscan = off")
    for value in options.ef_search.split(","):
        cursor.execute(f"SET hnsw.ef_search = {value}")
        search()  # This fills the caches.
        found, ms = search()
        count = sum(distance <= exact[-1] for row, exact in zip(found, nearest) for distance in row)
        print(f"ef={value:<7} {ms:.2f} ms, recall {100 * count / QUERIES / NEAREST:.1f} %")


if __name__ == "__main__":
    main()
