/* reference_systems.c: extracts the coordinate systems of EPSG and ESRI from PROJ's database.
 *
 * Printing them takes seconds, which CREATE EXTENSION cannot spend. The output is included by
 * extensions/postgis/projection/reference_system.c, and has these macros:
 *
 *     SYSTEM(srid, is_esri, is_north_first, semi-major axis, flattening)
 *                             the axis is 0 unless the system is geographic
 *     TEXTS(length, bytes)    a Zstandard frame with "srtext\0proj4text\0" for each system
 */
#include <proj.h>
#include <proj_experimental.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

enum { SRID_MAX = 998999, TEXT_MAX = 2048, NAME_BYTES = 256, DATUMS_MAX = 4096 };

/* The +towgs84 parameter of a geodetic system, which is slow to find. */
struct shift {
    char name[NAME_BYTES], parameter[NAME_BYTES];
};

struct extractor {
    PJ_CONTEXT *context;
    FILE *texts;
    struct shift shifts[DATUMS_MAX];
    int shift_count;
    const char *authorities[SRID_MAX + 1];
};

static void require(bool is_true, const char *what)
{
    if (is_true)
        return;
    (void)fprintf(stderr, "reference_systems: could not %s\n", what);
    exit(1);
}

/* Returns whether a system that is bound to WGS 84 has the parameter. `take_bound` may be NULL. */
static bool read_shift(struct extractor *x, PJ *take_bound, struct shift *out)
{
    const char *text =
        take_bound ? proj_as_proj_string(x->context, take_bound, PJ_PROJ_4, NULL) : NULL;
    const char *at = text ? strstr(text, " +towgs84=") : NULL;
    if (at)
        (void)snprintf(out->parameter, NAME_BYTES, "%.*s", (int)strcspn(at + 1, " ") + 1, at);
    proj_destroy(take_bound);
    return *out->parameter;
}

/* PROJ binds no datum that has several shifts. It lists the one for the largest area first. */
static void choose_shift(struct extractor *x, const PJ *geodetic, struct shift *out)
{
    PJ_CONTEXT *c = x->context;
    PJ *wgs84 = proj_create_from_database(c, "EPSG", "4326", PJ_CATEGORY_CRS, 0, NULL);
    PJ_OPERATION_FACTORY_CONTEXT *factory = proj_create_operation_factory_context(c, "EPSG");
    require(wgs84 && factory, "search for transformations");
    proj_operation_factory_context_set_spatial_criterion(
        c, factory, PROJ_SPATIAL_CRITERION_PARTIAL_INTERSECTION);
    proj_operation_factory_context_set_allow_use_intermediate_crs(c, factory,
                                                                  PROJ_INTERMEDIATE_CRS_USE_NEVER);
    proj_operation_factory_context_set_allow_ballpark_transformations(c, factory, 0);

    PJ_OBJ_LIST *all = proj_create_operations(c, geodetic, wgs84, factory);
    bool is_found = false;
    for (int i = 0; all && i < proj_list_get_count(all) && !is_found; i++) {
        PJ *operation = proj_list_get(c, all, i);
        is_found = read_shift(x, proj_crs_create_bound_crs(c, geodetic, wgs84, operation), out);
        proj_destroy(operation);
    }

    proj_list_destroy(all);
    proj_operation_factory_context_destroy(factory);
    proj_destroy(wgs84);
}

static const char *find_shift(struct extractor *x, const PJ *geodetic)
{
    const char *name = proj_get_name(geodetic);
    for (int i = 0; i < x->shift_count; i++)
        if (strcmp(x->shifts[i].name, name) == 0)
            return x->shifts[i].parameter;
    require(x->shift_count < DATUMS_MAX, "hold all datums");
    struct shift *shift = &x->shifts[x->shift_count++];
    (void)snprintf(shift->name, NAME_BYTES, "%s", name);
    if (!read_shift(x, proj_crs_create_bound_crs_to_WGS84(x->context, geodetic, NULL), shift))
        choose_shift(x, geodetic, shift);
    return shift->parameter;
}

static void put_texts(struct extractor *x, const PJ *system, const PJ *geodetic)
{
    const char *const options[] = {"MULTILINE=NO", NULL};
    const char *text = proj_as_wkt(x->context, system, PJ_WKT1_GDAL, options);
    if (!text)
        text = proj_as_wkt(x->context, system, PJ_WKT2_2019_SIMPLIFIED, options);
    (void)fprintf(x->texts, "%s%c", text && strlen(text) <= TEXT_MAX ? text : "", 0);
    text = proj_as_proj_string(x->context, system, PJ_PROJ_4, NULL);
    const char *end = text ? strstr(text, " +no_defs") : NULL;
    if (end) {
        bool has_datum =
            strstr(text, "+datum=") || strstr(text, "+nadgrids=") || strstr(text, "+towgs84=");
        (void)fprintf(x->texts, "%.*s%s +no_defs ", (int)(end - text), text,
                      has_datum ? "" : find_shift(x, geodetic));
    }
    (void)fputc(0, x->texts);
}

/* Returns whether the first coordinate is a latitude or a northing. */
static bool is_north_first(struct extractor *x, const PJ *system)
{
    const char *name = NULL;
    PJ *axes = proj_crs_get_coordinate_system(x->context, system);
    if (axes)
        proj_cs_get_axis_info(x->context, axes, 0, &name, NULL, NULL, NULL, NULL, NULL, NULL);
    bool is_north = name && (strstr(name, "atitude") || strstr(name, "Northing"));
    proj_destroy(axes);
    return is_north;
}

static void put_system(struct extractor *x, int srid)
{
    char code[NAME_BYTES];
    double axis = 0, inverse = 0;
    (void)snprintf(code, sizeof code, "%d", srid);
    PJ *system =
        proj_create_from_database(x->context, x->authorities[srid], code, PJ_CATEGORY_CRS, 0, NULL);
    PJ *geodetic = system ? proj_crs_get_geodetic_crs(x->context, system) : NULL;
    if (geodetic) { /* A vertical system has none. */
        PJ *level = proj_crs_get_sub_crs(x->context, system, 0);
        PJ *ellipsoid = proj_get_ellipsoid(x->context, geodetic);
        PJ_TYPE type = proj_get_type(level ? level : system);
        if (type == PJ_TYPE_GEOGRAPHIC_2D_CRS || type == PJ_TYPE_GEOGRAPHIC_3D_CRS)
            proj_ellipsoid_get_parameters(x->context, ellipsoid, &axis, NULL, NULL, &inverse);
        printf("SYSTEM(%d, %d, %d, %.17g, %.17g)\n", srid,
               strcmp(x->authorities[srid], "ESRI") == 0, is_north_first(x, level ? level : system),
               axis, inverse ? 1 / inverse : 0);
        put_texts(x, system, geodetic);
        proj_destroy(ellipsoid);
        proj_destroy(level);
    }
    proj_destroy(geodetic);
    proj_destroy(system);
}

static void add_codes(struct extractor *x, const char *authority)
{
    char **codes = proj_get_codes_from_database(x->context, authority, PJ_TYPE_CRS, 1);
    require(codes != NULL, "read proj.db");
    for (char **code = codes; *code; code++) {
        long srid = strtol(*code, NULL, 10);
        if (srid > 0 && srid <= SRID_MAX && !x->authorities[srid])
            x->authorities[srid] = authority;
    }
    proj_string_list_destroy(codes);
}

int main(void)
{
    char *texts = NULL;
    size_t len = 0;
    struct extractor *x = calloc(1, sizeof *x);
    require(x != NULL, "allocate memory");
    x->context = proj_context_create();
    x->texts = open_memstream(&texts, &len);
    require(x->context && x->texts, "allocate memory");
    proj_context_set_enable_network(x->context, 0);
    proj_log_level(x->context, PJ_LOG_NONE);
    add_codes(x, "EPSG");
    add_codes(x, "ESRI");
    for (int srid = 1; srid <= SRID_MAX; srid++)
        if (x->authorities[srid])
            put_system(x, srid);
    unsigned char *frame = fclose(x->texts) ? NULL : malloc(ZSTD_compressBound(len));
    require(frame != NULL, "allocate memory");
    size_t frame_len = ZSTD_compress(frame, ZSTD_compressBound(len), texts, len, 9);
    require(!ZSTD_isError(frame_len), "compress the texts");
    printf("TEXTS(%zu, \"", len);
    for (size_t i = 0; i < frame_len; i++)
        printf("\\%o%s", frame[i], i % 256 == 255 ? "\"\n\"" : "");
    printf("\")\n");
    proj_context_destroy(x->context);
    free(frame);
    free(texts);
    free(x);
    return fflush(stdout) != 0;
}
