#!/usr/bin/env python3
"""Compares the server CPU time of spatial queries with PostGIS's, and exits with 1 if it misses a target.

Usage: spatial_speed.py CAIRN_URL CAIRND_PID POSTGIS_URL [--rows N] [--no-load] [--only REGEX]

Both servers must run on this machine, and both databases need the extension postgis. Cairn's time is
that of all its threads and helpers. PostgreSQL's is that of one backend, with parallel queries and JIT off.
"""
import argparse
import glob
import pathlib
import random
import re
import subprocess
import sys

# The points fill a square of ten degrees, which 1,024 polygons of 32 vertices nearly cover.
SETUP = """DROP TABLE IF EXISTS place, district;
CREATE TABLE place (id int PRIMARY KEY, g geometry(Point, 4326), h geography(Point, 4326));
INSERT INTO place SELECT i, p, p::geography FROM (SELECT i, ST_SetSRID(ST_MakePoint(
    5 + (hashint4(i) & 16777215) / 1677721.6::float8, 45 + (hashint4(-i) & 16777215) / 1677721.6::float8), 4326) p
    FROM generate_series(1, {rows}) i) t;
CREATE TABLE district (id int PRIMARY KEY, g geometry(Polygon, 4326));
INSERT INTO district SELECT i, ST_SetSRID(ST_MakePolygon(ST_MakeLine(ARRAY(
    SELECT ST_MakePoint(5 + (i % 32 + 0.5 + 0.55 * cos(k % 32 * pi() / 16)) / 3.2,
                        45 + (i / 32 + 0.5 + 0.55 * sin(k % 32 * pi() / 16)) / 3.2)
    FROM generate_series(0, 32) k ORDER BY k))), 4326) FROM generate_series(0, 1023) i;
CREATE INDEX ON place USING gist (g); CREATE INDEX ON place USING gist (h);
CREATE INDEX ON district USING gist (g); VACUUM ANALYZE place; VACUUM ANALYZE district;
"""
POINT = "ST_SetSRID(ST_MakePoint($1, $2), 4326)"
# Each case has a name, a query, the number of its runs, and the highest ratio.
CASES = [
    ("radius, geometry", f"SELECT count(id) FROM place WHERE ST_DWithin(g, {POINT}, 0.04)", 1000, 1.5),
    ("radius, geography",
     f"SELECT count(id) FROM place WHERE ST_DWithin(h, {POINT}::geography, 3500)", 1000, 1.5),
    ("ten nearest, geometry", f"SELECT id FROM place ORDER BY g <-> {POINT} LIMIT 10", 1000, 1.5),
    ("ten nearest, geography",
     f"SELECT id FROM place ORDER BY h <-> {POINT}::geography LIMIT 10", 1000, 1.5),
    ("point in polygon", "SELECT d.id, count(*) FROM district d JOIN place p ON ST_Contains(d.g, p.g)"
     " GROUP BY 1 ORDER BY 1", 1, 0.5),
]


class Session:
    def __init__(self, url: str, pid: str = "") -> None:
        self.psql = subprocess.Popen(["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", url], text=True,
                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.pid = pid or self.run("SET jit = off; SET max_parallel_workers_per_gather = 0;"
                                   "SELECT pg_backend_pid();").strip()

    def run(self, script: str) -> str:
        """Runs statements whose text or output fits into a pipe, and returns the output."""
        assert self.psql.stdin and self.psql.stdout
        self.psql.stdin.write(script + "\n\\echo end\n")
        self.psql.stdin.flush()
        output = ""
        while (line := self.psql.stdout.readline()) != "end\n":
            if not line:
                sys.exit("psql has ended")
            output += line
        return output

    def cpu_ms(self) -> float:
        pids = [self.pid]
        for children in glob.glob(f"/proc/{self.pid}/task/*/children"):
            pids += pathlib.Path(children).read_text().split()
        paths = [path for pid in pids for path in glob.glob(f"/proc/{pid}/task/*/schedstat")]
        return sum(int(pathlib.Path(path).read_text().split()[0]) for path in paths) / 1e6

    def measure(self, query: str, count: int) -> tuple[float, str]:
        """Returns the least CPU time of a run in any round, and the rows of the last round."""
        rng = random.Random(1)
        script = "".join(f"EXECUTE q({rng.uniform(5, 15):.5f}, {rng.uniform(45, 55):.5f});\n"
                         for _ in range(count))
        self.run(f"DEALLOCATE ALL; PREPARE q(float8, float8) AS {query};")
        times, rows = [], ""
        for _ in range(3 if count > 1 else 1):
            before = self.cpu_ms()
            rows = self.run(script)
            times.append((self.cpu_ms() - before) / count)
        return min(times), rows


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ["cairn_url", "cairnd_pid", "postgis_url"]:
        parser.add_argument(name)
    parser.add_argument("--rows", type=int, default=1000000)
    parser.add_argument("--no-load", action="store_true")
    parser.add_argument("--only", default="")
    args = parser.parse_args()
    sessions = [Session(args.cairn_url, args.cairnd_pid), Session(args.postgis_url)]
    for session in [] if args.no_load else sessions:
        session.run(SETUP.format(rows=args.rows))
    has_missed = False
    for name, query, count, ratio_max in CASES:
        if not re.search(args.only, name):
            continue
        (ours, rows), (theirs, expected) = [session.measure(query, count) for session in sessions]
        result = "WRONG ROWS" if rows != expected else "MISSED" if ours > ratio_max * theirs else "ok"
        print(f"{name:24} Cairn {ours:9.3f} ms  PostGIS {theirs:9.3f} ms  {ours / theirs:5.2f}  {result}")
        has_missed |= result != "ok"
    return int(has_missed)


if __name__ == "__main__":
    sys.exit(main())
