#!/usr/bin/env python3
"""Compares the spatial functions of Cairn with those of a running PostGIS on random shapes.

Usage: spatial_compare.py CAIRN_URL POSTGIS_URL [--only REGEX] [--count N] [--seed N]

Both databases need the extension postgis. Each entry of CALLS is an SQL expression in which every
{name} is replaced by a random value of the generator of that name in VALUES. Errors are compared by
their SQLSTATE, and the numbers in a result may differ by a relative --tolerance.
"""
import argparse
import math
import random
import re
import subprocess
import sys
from typing import Callable

KINDS = ["POINT", "LINESTRING", "POLYGON", "MULTIPOINT", "MULTILINESTRING", "MULTIPOLYGON",
         "GEOMETRYCOLLECTION"]
NUMBER = re.compile(r"-?\d+(?:\.\d+)?(?:e[-+]?\d+)?")


class Shapes:
    """Generates the arguments of one call, which mostly share their dimensions and SRID."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.dimensions = rng.choice(["", "", "", "Z", "M", "ZM"])
        self.srid = rng.choice([0, 0, 4326, 3857])
        # Whole numbers make shapes touch and distances tie.
        self.digits = rng.choice([0, 3, 3])
        self.place = rng.randrange(5)
        self.empty_share = 0.05

    def number(self, low: float = -10, high: float = 10) -> float:
        return round(self.rng.uniform(low, high), self.digits) + 0.0

    def vertex(self, x: float, y: float) -> str:
        values = [round(x, self.digits) + 0.0, round(y, self.digits) + 0.0]
        return " ".join(f"{v:.10g}" for v in values + [self.number() for _ in self.dimensions])

    def ring(self, x: float, y: float, radius: float) -> str:
        count = self.rng.randint(4, 8)
        angles = [(i + self.rng.random() / 2) * math.tau / count for i in range(count)]
        radii = [radius * self.rng.uniform(0.7, 1) for _ in angles]
        ring = [self.vertex(x + r * math.cos(a), y + r * math.sin(a)) for a, r in zip(angles, radii)]
        return "(" + ",".join((ring + ring[:1])[::self.rng.choice([1, -1])]) + ")"

    def body(self, kind: str, depth: int = 0) -> str:
        rng = self.rng
        if rng.random() < self.empty_share:
            return "EMPTY"
        if kind == "POINT":
            parts = [self.vertex(self.number(), self.number())]
        elif kind == "LINESTRING":
            parts = [self.vertex(self.number(), self.number()) for _ in range(rng.randint(2, 6))]
            parts += rng.choice([[], [], [], parts[:1], parts[-1:]])
        elif kind == "POLYGON":
            x, y, radius = self.number(), self.number(), rng.uniform(3, 9)
            parts = [self.ring(x, y, r) for r in [radius, radius / 3][:rng.randint(1, 2)]]
        elif kind == "GEOMETRYCOLLECTION":
            kinds = KINDS[:6] if depth else KINDS
            parts = [self.wkt(rng.choice(kinds), depth + 1) for _ in range(rng.randint(1, 3))]
        else:
            parts = [self.body(kind[len("MULTI"):]) for _ in range(rng.randint(1, 3))]
        return "(" + ",".join(parts) + ")"

    def wkt(self, kind: str, depth: int = 0) -> str:
        return f"{kind} {self.dimensions} {self.body(kind, depth)}"

    def full(self, *kinds: str) -> str:
        """Returns a shape without empty parts. On those, PostGIS 3.3 often errs or crashes."""
        self.empty_share = 0
        return self.geometry(*kinds)

    def geometry(self, *kinds: str) -> str:
        if self.rng.random() < 0.05:
            self.dimensions = self.rng.choice(["", "Z", "M", "ZM"])
        if self.rng.random() < 0.02:
            self.srid = self.rng.choice([0, 4326])
        if self.rng.random() < 0.02:
            return "NULL::geometry"
        return f"'SRID={self.srid};{self.wkt(self.rng.choice(kinds or KINDS))}'::geometry"


VALUES: dict[str, Callable[[Shapes], object]] = {
    "g": lambda s: s.geometry(),
    "full": lambda s: s.full(),
    "vertex": lambda s: s.full("POINT"),
    "point": lambda s: s.geometry("POINT"),
    "line": lambda s: s.geometry("LINESTRING"),
    "polygon": lambda s: s.geometry("POLYGON"),
    "area": lambda s: s.geometry("POLYGON", "MULTIPOLYGON"),
    "simple": lambda s: s.geometry(*KINDS[:6]),
    "wkt": lambda s: f"'{s.wkt(s.rng.choice(KINDS))}'",
    "x": lambda s: s.number(),
    "size": lambda s: s.number(0, 6),
    "fraction": lambda s: s.rng.choice([0, 1, 0.5, round(s.rng.random(), 3)]),
    "n": lambda s: s.rng.randint(-2, 4),
    "bool": lambda s: s.rng.choice(["true", "false"]),
}

CALLS: list[str] = []


def shapes(*calls: str) -> list[str]:
    """Wraps calls that return a geometry, so that their numbers can be compared."""
    return [f"ST_AsEWKT({call})" for call in calls]


# ---- types and formats ----

VALUES.update({
    "wide": lambda s: f"{s.rng.uniform(-10, 10):.{s.rng.randint(0, 17)}f}e{s.rng.randint(-20, 25)}",
    "digits": lambda s: s.rng.randint(-1, 18),
    "degrees": lambda s: s.rng.choice([s.number(-800, 800), 90 * s.rng.randint(-9, 9)]),
    "bit": lambda s: s.rng.randint(0, 1),
    "gml": lambda s: s.rng.randint(0, 7) + s.rng.choice([0, 16]),
    "order": lambda s: s.rng.choice(["'NDR'", "'XDR'", "'xdr'", "'other'"]),
    "modifier": lambda s: s.rng.choice(KINDS + ["GEOMETRY"] * 7) + s.dimensions +
                s.rng.choice(["", ",4326"]),
    # PostGIS can crash when it writes an empty part as SVG or GML 3, and refuses nested collections.
    "filled": lambda s: next(g for g in iter(s.geometry, "")
                           if "EMPTY" not in g and g.count("COLLECTION") < 2),
})
# A hash makes the comparison of numbers exact.
CALLS += [f"md5({call})" for call in [
    "ST_AsText('POINT({wide} {wide})'::geometry, {digits})", "ST_AsText({g})", "ST_AsEWKT({g}, {n})",
    "ST_AsText({wkt})", "ST_AsBinary({g}, {order})", "ST_AsEWKB({g})", "ST_AsHEXEWKB({g}, {order})",
    "ST_AsGeoJSON({filled}, {digits}, {digits})", "to_jsonb({filled})::text", "{filled}::json::text",
    "ST_AsGeoJSON({filled}::geography)", "ST_AsSVG({filled}, {bit}, {digits})", "ST_AsGML({g})",
    "ST_AsGML(2 + {bit}, {filled}, {digits}, {gml}, 'p', 'i')", "ST_AsGML({g}::geography)",
    "ST_GeoHash({g}, {n})", "ST_GeoHash(ST_Scale({g}, 0.001, 0.001))",
    "ST_GeomFromGeoHash(ST_GeoHash({point}), {digits})::text", "{g}::geometry({modifier})::text",
    "ST_PointFromGeoHash(ST_GeoHash({point}), {digits})::text", "{g}::geography({modifier})::text",
    "'LINESTRING({degrees} {degrees},{degrees} {degrees})'::geography::text",
    "ST_GeomFromGeoJSON(ST_AsGeoJSON({filled}))::text", "ST_GeomFromWKB(ST_AsBinary({g}), {n} + 2)::text",
    "ST_GeogFromWKB(ST_AsEWKB({g}, 'XDR'))::text", "ST_MPolyFromText({wkt}, 4326)::text",
    "{g}::box2d::geometry::text", "{g}::box3d::text", "{g}::box::text", "{line}::path::geometry::text",
    "'BOX3D(1 {bit} 0,1 {bit} {bit})'::box3d::geometry::text", "ST_AsGML(2 + {bit}, {point}, 5, 32)",
    "{polygon}::polygon::geometry::text", "{point}::point::geometry::text"]]
CALLS += ["ST_AsKML({g}, 5)", "ST_AsKML({g}::geography, {n}, 'k')",
          "{g} < {g}",
          "ST_Affine({g}, 0, 0, 0, 0, 1, 1) < ST_Affine({g}, 0, 0, 0, 0, 1, 1)"]

# ---- accessors, constructors, editors and planar measures ----

CALLS += [f"{name}({{g}})" for name in """
    GeometryType ST_GeometryType ST_SRID ST_X ST_Y ST_Z ST_M ST_XMin ST_XMax ST_YMin ST_YMax ST_ZMin
    ST_ZMax ST_IsEmpty ST_IsCollection ST_IsClosed ST_NDims ST_CoordDim ST_Zmflag ST_Dimension
    ST_NPoints ST_NRings ST_NumPoints ST_NumGeometries ST_NumInteriorRings ST_IsPolygonCW
    ST_IsPolygonCCW ST_Area ST_Length ST_3DLength ST_Perimeter ST_3DPerimeter""".split()]
CALLS += shapes(*(f"ST_{name}({{g}})" for name in """
    Envelope Points Multi Force2D Force3D Force3DM Force4D ForceCollection
    CollectionExtract StartPoint EndPoint ExteriorRing Reverse ForcePolygonCW ForcePolygonCCW
    ForceRHR FlipCoordinates ShiftLongitude""".split()))
CALLS += [f"SELECT string_agg(path::text || ST_AsEWKT(geom), ' ') FROM ST_Dump{unit}({{g}})"
          for unit in ["", "Points", "Segments", "Rings"]]
CALLS += [f"SELECT {call} FROM (VALUES (1, {{g}}), (2, {{point}}), (3, {{g}})) v (i, g)"
          for call in ["ST_Extent(g)", "ST_3DExtent(g)",
                       *shapes("ST_Collect(g ORDER BY i DESC)", "ST_MakeLine(g ORDER BY i)")]]
CALLS += [
    "ST_Distance({full}, {full})", "{full} <-> {full}", "ST_DWithin({full}, {full}, {x})", "ST_MaxDistance({vertex}, {full})",
    "ST_Distance({point}, {point})", "ST_DFullyWithin({vertex}, {full}, 4 * {size})",
    "ST_Distance(ST_Segmentize({full}, 0.3), ST_Segmentize({full}, 0.3))",
    "ST_3DDistance(ST_Affine(ST_Force3D(ST_Force2D({full})), 1, 0, 0, 0, 1, 0, {x}, {x}, 1, 0, 0, {x}),"
    " ST_Force3D(ST_Collect({line}, {point})))",
    "ST_3DDWithin({line}, {line}, {size})", "ST_Azimuth({point}, {point})",
    "ST_OrderingEquals({g}, {g})", "ST_3DMakeBox({point}, {point})",
    "ST_MakeBox2D({point}, {point})", "ST_Expand({g}::box2d, {x})",
    "ST_Expand({g}::box3d, {x}, {x}, {x})",
]
CALLS += shapes(
    "ST_SetSRID({g}, {n})", "ST_Point({x}, {x}, {n})", "ST_PointM({x}, {x}, {x}, 4326)",
    "ST_MakePoint({x}, {x}, {x}, {x})", "ST_MakeEnvelope({x}, {x}, {x}, {x}, {n})",
    "ST_Expand({g}, {x})", "ST_Expand({g}, {x}, {x}, {x}, {x})", "ST_Collect({g}, {g})",
    "ST_Collect(ARRAY[{g}, {g}, {g}])", "ST_MakeLine({point}, {line})", "ST_MakeLine({g}, {g})",
    "ST_MakeLine(ARRAY[{g}, {g}, {g}])", "ST_MakePolygon({line})", "ST_Polygon({line}, {n})",
    "ST_MakePolygon(ST_ExteriorRing({polygon}), ARRAY[ST_ExteriorRing({polygon})])",
    "ST_Force4D({g}, {x}, {x})", "ST_Force3DM({g}, {x})", "ST_CollectionExtract({g}, {n})",
    "ST_GeometryN({g}, {n})", "ST_PointN({g}, {n})", "ST_InteriorRingN({g}, {n})",
    "ST_Translate({g}, {x}, {x}, {x})", "ST_TransScale({g}, {x}, {x}, {x}, {x})",
    "ST_Scale({g}, {x}, {x})", "ST_Scale({g}, {vertex})", "ST_Scale({g}, {vertex}, {point})",
    "ST_Rotate({g}, {x})", "ST_Rotate({g}, {x}, {x}, {x})", "ST_Rotate({g}, {x}, {point})",
    "ST_Affine({g}" + ", {x}" * 6 + ")", "ST_Affine({g}" + ", {x}" * 12 + ")",
    "ST_SnapToGrid({g}, {x})", "ST_SnapToGrid({g}, {x}, {x}, {size}, {size})",
    "ST_SnapToGrid({g}, {vertex}, {size}, {size}, {size}, {size})",
    "ST_Simplify({g}, {size})", "ST_Simplify({g}, {x}, {bool})",
    "ST_SimplifyVW({g}, {size} * 4)", "ST_CurveToLine({g})",
    "ST_RemoveRepeatedPoints({full})", "ST_RemoveRepeatedPoints({full}, {x})",
    "ST_LineFromMultiPoint({full})", "ST_Segmentize({full}, {size})",
    "ST_AddPoint({line}, {vertex}, {n})", "ST_SetPoint({line}, {n}, {vertex})",
    "ST_RemovePoint({line}, {n})", "ST_LongestLine({vertex}, {full})",
)
# Shapes that intersect have many pairs of closest points. Other ties may also be broken differently.
CALLS += [f"SELECT ST_AsEWKT(ST_{name}(a, b)) FROM (VALUES ({{full}}, {{full}})) v (a, b)"
          " WHERE ST_Distance(a, b) > 0" for name in ["ClosestPoint", "ShortestLine"]]
VALUES["tilted"] = lambda s: f"ST_Affine(ST_Force3D({s.full('POINT', 'MULTIPOINT', 'LINESTRING')}), 1, 0, 0, 0, 1, 0, 0.3, 0.7, 1, 0, 0, 0)"
CALLS += ["ST_3DIntersects({tilted}, {tilted})", "ST_3DMaxDistance({tilted}, {full})",
          "ST_3DDFullyWithin({tilted}, {tilted}, 4 * {size})"]
CALLS += shapes(*(f"ST_3D{name}({{tilted}}, {other})" for other in ["{tilted}", "{vertex}"]
                  for name in ["ClosestPoint", "ShortestLine", "LongestLine"]))
CALLS += shapes("ST_Hexagon({x}, {n}, {n}, {point})", "ST_Square({x}, {n}, {n}, {point})",
                "ST_GeomFromGML(ST_AsGML(2 + {bit}, {filled}, 15, {gml}))",
                "ST_GeomFromKML(ST_AsKML(ST_SetSRID({filled}, 4326)))")
CALLS += [f"SELECT string_agg(concat_ws(' ', i, j, ST_AsEWKT(geom)), ' ') FROM ST_{name}Grid({{size}} + 2, {{g}})"
          for name in ["Hexagon", "Square"]]

# ---- predicates and operations of GEOS ----


def whole_shape(source: Shapes) -> str:
    """Returns a shape without empty parts, on which GEOS can crash PostGIS's server."""
    while re.search(r"\(.*EMPTY", text := source.geometry()):
        pass
    return text


VALUES["whole"] = whole_shape
CALLS += ["SELECT ST_NumGeometries(g) || ' ' || ST_Length(g) FROM ST_Node({whole}) g"]
CALLS += [f"ST_{name}({arguments})"
          for name in ["Intersects", "Contains", "ContainsProperly", "Within", "Covers",
                       "CoveredBy", "Equals", "Disjoint", "Touches", "Crosses", "Overlaps"]
          for arguments in ["{whole}, {whole}", "{polygon}, {point}"]]
CALLS += [
    "ST_Relate({whole}, {whole})", "ST_Relate({line}, {line}, {n})",
    "ST_Relate({whole}, {whole}, 'T*****FF*')", "ST_IsValid({whole})", "ST_IsValid({whole}, 1)",
    "ST_IsValidReason({whole})", "ST_IsSimple({whole})", "ST_IsRing({line})",
    "ST_HausdorffDistance({whole}, {whole})", "ST_HausdorffDistance({whole}, {whole}, {fraction})",
    "(SELECT array_agg(ST_AsEWKT(p)) FROM ST_Subdivide({whole}, 6) p)"]
CALLS += shapes(
    "ST_Intersection({whole}, {whole})", "ST_Intersection({whole}, {whole}, 0.5)",
    "ST_Union({whole}, {whole})", "ST_Union(ARRAY[{whole}, {whole}, {whole}])",
    "(SELECT ST_Union(g) FROM unnest(ARRAY[{whole}, {whole}]) g)", "ST_UnaryUnion({whole})",
    "ST_Difference({whole}, {whole})", "ST_SymDifference({whole}, {whole})",
    "ST_Buffer({whole}, {x}, {n})", "ST_OffsetCurve({whole}, {x})",
    "ST_OffsetCurve({line}, {x}, 'join=mitre quad_segs=2')",
    "ST_Buffer({whole}, {size}, 'endcap=flat join=mitre mitre_limit=2')",
    "ST_Buffer({line}, {size}, 'side=right quad_segs=2')", "ST_Centroid({whole})",
    "ST_PointOnSurface({whole})", "ST_ConvexHull({whole})", "ST_OrientedEnvelope({whole})",
    "ST_Boundary({whole})", "ST_SimplifyPreserveTopology({whole}, {size})",
    "ST_MakeValid({whole})", "ST_MakeValid({whole}, 'method=structure')", "ST_LineMerge({whole})",
    "ST_LineMerge({whole}, {bool})", "ST_Polygonize(ARRAY[{whole}, {whole}])",
    "ST_BuildArea({whole})", "ST_Snap({whole}, {whole}, {size})",
    "ST_ReducePrecision({whole}, {fraction})", "ST_ClipByBox2D({whole}, 'BOX(-3 -4,5 6)')",
    "ST_MinimumBoundingCircle({whole}, 2)", "ST_Buffer(ST_Translate({point}, 70, 90), {size}, {n})",
    "ST_VoronoiPolygons({whole}, {fraction})", "ST_VoronoiLines({whole}, 0, {line})",
    "ST_DelaunayTriangles({whole}, {fraction}, {bit})", "ST_ConcaveHull({whole}, {fraction}, {bool})",
    "ST_Normalize({whole})")
CALLS += [
    "SELECT ST_AsEWKT(center) || ST_AsEWKT(nearest) || radius FROM ST_MaximumInscribedCircle({whole})",
    "SELECT ST_AsEWKT(center) || radius FROM ST_MinimumBoundingRadius({whole})",
    "SELECT concat(valid, reason, ST_AsEWKT(location)) FROM ST_IsValidDetail({whole}, {bit})",
    "SELECT ST_NPoints(ST_GeneratePoints(g, {n} * 5)) FROM ST_MakeValid({area}) g"]

# ---- geography and coordinate systems ----


def geography(s: Shapes, *kinds: str) -> str:
    """Rotates a shape to the place of its call, such as a pole or the antimeridian."""
    longitude, latitude = [(0, 0), (13, 52), (180, -17), (40, 90), (-70, -85)][s.place]
    tilt, scale = math.radians(latitude), [1, 0.001][s.srid == 3857]

    def move(match: re.Match[str]) -> str:
        lon, lat = (math.radians(float(v) * scale) for v in (match[1], match[2]))
        x, y, z = math.cos(lat) * math.cos(lon), math.cos(lat) * math.sin(lon), math.sin(lat)
        x, z = x * math.cos(tilt) - z * math.sin(tilt), x * math.sin(tilt) + z * math.cos(tilt)
        lon = (math.degrees(math.atan2(y, x)) + longitude + 180) % 360 - 180
        return f"{lon:.9f} {math.degrees(math.atan2(z, math.hypot(x, y))):.9f}"

    s.digits = 3
    # PostGIS fails or crashes on a geography with an empty part.
    while re.search(r"[(,]EMPTY", text := s.wkt(s.rng.choice(kinds or KINDS[:6]))):
        pass
    return "'" + re.sub(r"(?<=[(,])([-\d.]+) ([-\d.]+)", move, text) + "'::geography"


VALUES["geog"] = geography
VALUES["place"] = lambda s: geography(s, "POINT")
VALUES["region"] = lambda s: geography(s, "POLYGON")
VALUES["system"] = lambda s: s.rng.choice([3857, 4269, 4978, 3035, 32631, 27700, 2154, 54009, 4807])
CALLS += [f"ST_{name}({{geog}}, {{bool}})" for name in ["Area", "Length", "Perimeter"]]
CALLS += [
    "ST_Distance({geog}, {geog}, {bool})", "ST_Distance({place}, {place}, {bool})",
    "{geog} <-> {geog}", "ST_DWithin({geog}, {geog}, {size} * 1e5, {bool})",
    "ST_DWithin({place}, {place}, {size} * 200)", "ST_Intersects({geog}, {geog})",
    "ST_Covers({region}, {place})", "ST_CoveredBy({geog}, {region})",
    "ST_Azimuth({place}, {place})", "ST_DistanceSphere({geog}::geometry, {geog}::geometry)",
    "ST_DistanceSpheroid({geog}::geometry, {geog}::geometry, 'SPHEROID[\"x\",6378000,290]')",
    "ST_LengthSpheroid({geog}::geometry, 'SPHEROID[\"x\",6378000,290]')",
    "ST_Area(ST_Intersection({region}, {region}))", "ST_Area(ST_Buffer({geog}, {size} * 1000))",
]
CALLS += shapes(
    "ST_Project({place}, {x} * 1e6, {x})", "ST_Centroid({geog}, {bool})",
    "ST_Segmentize({geog}, {size} * 1e5)", "ST_Buffer({place}, {size} * 1000, 2)",
    "ST_Transform({g}, {system})", "ST_Transform({geog}::geometry, {system})",
    "ST_Transform({g}, '+proj=moll')", "ST_Transform({g}, 'EPSG:4326', {system})",
)

# ---- operators on bounding boxes ----

CALLS += [f"{{g}} {name} {{g}}" for name in "&& &&& ~ @ ~= << >> &< &> <<| |>> &<| |&> <#>".split()]
CALLS += ["{geog} && {geog}", "{region} && {place}"]

# ---- tiles and lines ----

VALUES["lines"] = lambda s: s.geometry("LINESTRING", "MULTILINESTRING")
# PostGIS drops a line that goes to one point and back from a tile, so a few cases differ.
VALUES["thin"] = lambda s: s.geometry("POINT", "MULTIPOINT", "LINESTRING", "MULTILINESTRING")
TILE = "'BOX(-6 -5,6 7)', 48, {n}, {bool}"
CALLS += shapes("ST_LineSubstring({lines}, {fraction} / 2.0, 0.5 + {fraction} / 2.0)",
                "ST_LineInterpolatePoint({line}, {fraction})",
                "ST_LineInterpolatePoints({line}, {fraction}, {bool})",
                "ST_LineFromEncodedPolyline(ST_AsEncodedPolyline(ST_SetSRID({line}, 4326)), {n})",
                "ST_TileEnvelope({n} + 2, {n} + 1, {n} + 1)",
                "ST_TileEnvelope(2, {n}, {n}, {g}, {x} / 5.0)",
                f"ST_AsMVTGeom(ST_Force2D({{thin}}), {TILE})")
VALUES["route"] = lambda s: f"ST_Force4D({s.full('POINT', 'MULTIPOINT', 'LINESTRING', 'MULTILINESTRING')})"
CALLS += shapes("ST_AddMeasure({lines}, {x}, {x})", "ST_LocateAlong({route}, {n}, {bit})",
                "ST_LocateBetween({route}, {n}, {x})", "ST_LocateBetween({route}, {n}, {x}, 0.25)",
                "ST_LocateBetweenElevations({route}, {n}, {x})")
CALLS += ["ST_InterpolatePoint(ST_Force4D({line}), {vertex})", "ST_LineCrossingDirection({line}, {line})"]
CALLS += ["SELECT ST_LineLocatePoint({line}, p) FROM (SELECT {point} p) q WHERE NOT ST_IsEmpty(p)",
          "ST_AsEncodedPolyline(ST_SetSRID({line}, 4326), {n})",
          # Rings may start at another vertex, and clipped ones may differ by a unit of the grid.
          "ST_Area(ST_AsMVTGeom({polygon}, 'BOX(-20 -20,20 20)', 400))",
          "SELECT coalesce(ST_IsValid(t) AND ST_IsPolygonCCW(t), true) "
          f"FROM ST_AsMVTGeom({{area}}, {TILE}) t",
          "SELECT ST_AsMVT(q, 'layer', 256, 'g', 'id') "
          "FROM (VALUES ({n}, {simple}, {x}::float8, {bool}), "
          "({n}, {simple}, {x}, NULL)) q (id, g, x, b) WHERE ST_AsText(g) !~ 'EMPTY'"]

# ---- the comparison ----


def generate(call: str, rng: random.Random) -> str:
    source = Shapes(rng)
    return re.sub(r"\{([a-z_]+)\}", lambda match: str(VALUES[match[1]](source)), call)


def evaluate(url: str, expressions: list[str]) -> list[str]:
    """Returns the text or the SQLSTATE of each expression."""
    script = "".join(f"SELECT ({e})::text;\n\\echo @@ :SQLSTATE\n" for e in expressions)
    done = subprocess.run(["psql", "-XqAt", "-P", "null=NULL", url], input=script, text=True,
                          capture_output=True, check=False)
    answers = re.findall(r"(.*?)@@ (\w{5})\n", done.stdout, re.DOTALL)
    if len(answers) != len(expressions):
        sys.exit(f"{url} stopped at {expressions[len(answers)]}\n{done.stderr[-300:]}")
    return [text.strip() if state == "00000" else f"ERROR_{state}" for text, state in answers]


def is_same(a: str, b: str, tolerance: float) -> bool:
    if a.startswith("ERROR_") or NUMBER.sub("#", a) != NUMBER.sub("#", b):
        return a == b
    return all(x == y or (not (x + y).isdigit() and
                          math.isclose(float(x), float(y), rel_tol=tolerance, abs_tol=tolerance))
               for x, y in zip(NUMBER.findall(a), NUMBER.findall(b)))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cairn_url")
    parser.add_argument("postgis_url")
    parser.add_argument("--only", default="", help="run the calls that match this expression")
    parser.add_argument("--count", type=int, default=100, help="cases for each call")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--show", type=int, default=2, help="differences to print for each call")
    parser.add_argument("--tolerance", type=float, default=1e-9)
    options = parser.parse_args()
    calls = [call for call in CALLS if re.search(options.only, call, re.IGNORECASE)]
    failed = 0
    for call in calls:
        rng = random.Random(f"{options.seed} {call}")
        cases = [generate(call, rng) for _ in range(options.count)]
        answers = zip(cases, evaluate(options.cairn_url, cases),
                      evaluate(options.postgis_url, cases))
        wrong = [row for row in answers if not is_same(row[1], row[2], options.tolerance)]
        failed += len(wrong)
        if wrong:
            print(f"{len(wrong)} of {len(cases)} differ: {call}")
        for case, ours, theirs in sorted(wrong, key=lambda row: len(row[0]))[:options.show]:
            print(f"  {case}\n    Cairn:   {ours}\n    PostGIS: {theirs}")
    print(f"{failed} of {len(calls) * options.count} cases differ")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
