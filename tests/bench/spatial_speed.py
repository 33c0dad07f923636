#!/usr/bin/env python3
"""Compares the server CPU time of spatial queries, tiles and buffers with PostGIS's, and exits with 1 if it misses a target.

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
# The shapes for tiles and buffers are in Web Mercator, and lie around the point (X, Y) or pass through it.
X, Y = 1100000, 6200000
SHAPES = {
    # Buildings of 4 to 9 vertices, in a town of 3 km.
    "buildings": """SELECT i, ST_Translate(ST_MakePolygon(ST_MakeLine(ST_Point(r * cos(a), r * sin(a)) ORDER BY k)),
            3000 * noise(i, 1), 3000 * noise(i, 2))
        FROM generate_series(1, 10000) i, generate_series(0, 4 + i % 6) k, LATERAL (SELECT
            i + k % (4 + i % 6) * 2 * pi() / (4 + i % 6) a, 12 + 8 * noise(i, k % (4 + i % 6)) r) v GROUP BY i""",
    "points": "SELECT i, ST_Point(3000 * noise(i, 1), 3000 * noise(i, 2)) FROM generate_series(1, 20000) i",
    # Lines of 3 km, and lines of 2,000 km.
    "roads": """SELECT i, ST_Translate(ST_Rotate(ST_MakeLine(ST_Point(60 * k, 40 * noise(i, k)) ORDER BY k), i),
            8000 * noise(i, -1), 8000 * noise(i, -2))
        FROM generate_series(1, 2000) i, generate_series(0, 49) k GROUP BY i""",
    "rivers": """SELECT i, ST_Rotate(ST_MakeLine(ST_Point(100 * k, 5000 * sin(k / 90.0) + 200 * noise(i, k))
            ORDER BY k), i) FROM generate_series(1, 5) i, generate_series(-10000, 10000) k GROUP BY i""",
    # One polygon of 50,000 vertices with bays of all sizes.
    "coast": """SELECT 1, ST_MakePolygon(ST_MakeLine(ST_Point(r * cos(a) - 1e6, r * sin(a)) ORDER BY k))
        FROM generate_series(0, 50000) k, LATERAL (SELECT k % 50000 * pi() / 25000 a) u, LATERAL (SELECT
            1e6 + 2e5 * sin(7 * a) + 4e4 * sin(61 * a) + 8e3 * sin(523 * a) + 2e3 * noise(0, k % 50000) r) v""",
    # One multipolygon of 300 jagged islands.
    "islands": """SELECT 1, ST_Collect(g) FROM (SELECT ST_Translate(ST_MakePolygon(ST_MakeLine(
            ST_Point(r * cos(a), r * sin(a)) ORDER BY k)), (i % 15 - 7) * 3e5 - 8e4, (i / 15 - 10) * 3e5) g
        FROM generate_series(0, 299) i, generate_series(0, 100) k, LATERAL (SELECT
            k % 100 * pi() / 50 a, 8e4 + 4e4 * noise(i, k % 100) r) v GROUP BY i) t""",
    # One polygon with 2,500 holes.
    "lakes": """SELECT 1, ST_MakePolygon(ST_ExteriorRing(ST_Expand(ST_Point(0, 0), 3e4)), array_agg(g)) FROM (
        SELECT ST_Translate(ST_MakeLine(ST_Point(r * cos(a), r * sin(a)) ORDER BY k),
            (i % 50 - 25) * 1e3, (i / 50 - 25) * 1e3) g
        FROM generate_series(0, 2499) i, generate_series(0, 12) k, LATERAL (SELECT
            k % 12 * pi() / 6 a, 300 + 300 * noise(i, k % 12) r) v GROUP BY i) t""",
    # Polygons whose 20 vertices are at random places, so that their edges cross.
    "invalid": """SELECT i, ST_MakePolygon(ST_MakeLine(ST_Point(2e4 * noise(i, k % 20), 2e4 * noise(-i, k % 20))
            ORDER BY k)) FROM generate_series(1, 300) i, generate_series(0, 20) k GROUP BY i""",
}
SETUP_SHAPES = """CREATE OR REPLACE FUNCTION noise(a int, b int) RETURNS float8
    RETURN (hashint4(hashint4(a) # b) & 16777215) / 16777216::float8 - 0.5;
""" + "".join(f"""DROP TABLE IF EXISTS {name}; CREATE TABLE {name} (id int PRIMARY KEY, g geometry);
INSERT INTO {name} SELECT id, ST_SetSRID(ST_Translate(g, {X}, {Y}), 3857) FROM ({query}) t (id, g);
VACUUM ANALYZE {name};
""" for name, query in SHAPES.items())


def make_tile(table: str, zoom: int) -> str:
    """Returns a query for the tile around (X, Y). Its bytes differ between the servers, so it hides them."""
    x, y = (int((0.5 + v / 40075016.68) * 2 ** zoom) for v in (X, -Y))
    box = f"ST_TileEnvelope({zoom}, {x}, {y})"
    return (f"SELECT length(ST_AsMVT(t)) > 0 FROM (SELECT id, ST_AsMVTGeom(g, {box}) FROM {table}"
            f" WHERE g && {box}) t")


def make_buffers(shape: str, radius: int, rows: str) -> str:
    return f"SELECT sum(ST_NPoints(ST_Buffer({shape}, {radius})::geometry)) FROM {rows}"


GEOGRAPHY = "ST_Transform(g, 4326)::geography"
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
    *((f"tile, {name}, zoom {zoom}", make_tile(name, zoom), 2, 1.5)
      for name in SHAPES for zoom in (0, 4, 8, 11, 14)),
    ("buffer, one point", f"SELECT ST_NPoints(ST_Buffer({POINT}, 0.01))", 500, 1.5),
    ("buffer, one line", f"SELECT ST_NPoints(ST_Buffer(ST_MakeLine({POINT}, ST_Point(9, 50, 4326)), 0.01))",
     500, 1.5),
    ("buffer, points", make_buffers("g", 50, "points WHERE id <= 5000"), 2, 1.5),
    ("buffer, buildings", make_buffers("g", 5, "buildings WHERE id <= 2000"), 2, 1.5),
    ("buffer, roads", make_buffers("g", 20, "roads WHERE id <= 300"), 2, 1.5),
    ("buffer, lakes", make_buffers("g", 20, "lakes"), 2, 1.5),
    ("buffer, one geography", f"SELECT ST_NPoints(ST_Buffer({POINT}::geography, 500)::geometry)", 500, 1.5),
    ("buffer, geography points", make_buffers(GEOGRAPHY, 50, "points WHERE id <= 2000"), 2, 1.5),
    ("buffer, geography roads", make_buffers(GEOGRAPHY, 20, "roads WHERE id <= 200"), 2, 1.5),
    ("buffer, geography in 12 zones",
     make_buffers("ST_Point(-129 + id % 12 * 6, 40)::geography", 500, "points WHERE id <= 2000"), 2, 1.5),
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
        session.run(SETUP.format(rows=args.rows) + SETUP_SHAPES)
    has_missed = False
    for name, query, count, ratio_max in CASES:
        if not re.search(args.only, name):
            continue
        (ours, rows), (theirs, expected) = [session.measure(query, count) for session in sessions]
        result = "WRONG ROWS" if rows != expected else "MISSED" if ours > ratio_max * theirs else "ok"
        print(f"{name:30} Cairn {ours:9.3f} ms  PostGIS {theirs:9.3f} ms  {ours / theirs:5.2f}  {result}")
        has_missed |= result != "ok"
    return int(has_missed)


if __name__ == "__main__":
    sys.exit(main())
