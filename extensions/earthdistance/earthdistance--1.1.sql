-- Great-circle distances on a spherical Earth. A location is a point in space, in meters from the
-- center. The bodies are bound at creation, so that indexes work under any search path.

CREATE FUNCTION earth() RETURNS float8 IMMUTABLE RETURN 6378168::float8;

CREATE DOMAIN earth AS cube
    CONSTRAINT not_point CHECK (cube_is_point(VALUE))
    CONSTRAINT not_3d CHECK (cube_dim(VALUE) <= 3)
    CONSTRAINT on_surface CHECK (abs(cube_distance(VALUE, '(0)'::cube) / earth() - 1::float8) < 1e-6::float8);

-- These two convert between the lengths of a chord and of its arc.
CREATE FUNCTION sec_to_gc(float8) RETURNS float8 IMMUTABLE STRICT
RETURN asin(float8smaller(float8larger($1, 0::float8) / (earth() + earth()), 1::float8)) * (earth() + earth());

CREATE FUNCTION gc_to_sec(float8) RETURNS float8 IMMUTABLE STRICT
RETURN sin(float8smaller(float8larger($1, 0::float8) / earth(), pi()) / 2::float8) * (earth() + earth());

CREATE FUNCTION ll_to_earth(float8, float8) RETURNS earth IMMUTABLE STRICT
RETURN cube(ARRAY[earth() * cos(radians($1)) * cos(radians($2)),
                  earth() * cos(radians($1)) * sin(radians($2)),
                  earth() * sin(radians($1))])::earth;

CREATE FUNCTION latitude(earth) RETURNS float8 IMMUTABLE STRICT
RETURN degrees(asin(float8smaller(float8larger(cube_ll_coord($1::cube, 3) / earth(), -1::float8), 1::float8)));

CREATE FUNCTION longitude(earth) RETURNS float8 IMMUTABLE STRICT
RETURN degrees(atan2(cube_ll_coord($1::cube, 2), cube_ll_coord($1::cube, 1)));

CREATE FUNCTION earth_distance(earth, earth) RETURNS float8 IMMUTABLE STRICT
RETURN sec_to_gc(cube_distance($1::cube, $2::cube));

CREATE FUNCTION earth_box(earth, float8) RETURNS cube IMMUTABLE STRICT
RETURN cube_enlarge($1::cube, gc_to_sec($2), 3);

-- The haversine formula, in statute miles. A point is (longitude, latitude). The negations let a
-- NaN pass the upper limit of 1.
CREATE FUNCTION geo_distance(point, point) RETURNS float8 IMMUTABLE STRICT
RETURN (2 * 3958.747716)::float8 * asin(sqrt(-float8larger(-1::float8, -abs(
    sin(radians($1[1] - $2[1]) / 2::float8) ^ 2::float8 +
    sin(radians($1[0] - $2[0]) / 2::float8) ^ 2::float8 * cos(radians($1[1])) * cos(radians($2[1]))))));

CREATE OPERATOR <@> (FUNCTION = geo_distance, LEFTARG = point, RIGHTARG = point);
