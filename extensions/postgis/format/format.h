/* format.h: the text and binary formats of shapes.
 *
 * A reader builds a shape in the arena. It fails with internal_error (XX000) for malformed input,
 * as PostGIS does, with feature_not_supported (0A000) for a kind of shape that Cairn lacks, and
 * with program_limit_exceeded (54000) or out_of_memory (53200). Readers and writers may yield.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_FORMAT_FORMAT_H
#define CAIRN_EXTENSIONS_POSTGIS_FORMAT_FORMAT_H

#include "extensions/postgis/shape/shape.h"

enum { FORMAT_DECIMALS_DEFAULT = 15, GEOJSON_DECIMALS_DEFAULT = 9 };

/* The destination of a text format. The first failure is kept in `rc`, and ends all loops. */
struct geom_writer {
    struct buf *out;
    struct arena *arena; /* The text must fit into the account of this arena. */
    int32_t decimals;    /* The most digits after the decimal point. */
    struct err *err;
    int rc;
    uint32_t steps;
};

/* Returns whether the writer may go on. Each iteration of a loop that writes calls it. */
bool geom_writer_step(struct geom_writer *w);
/* Appends the shortest text that identifies the number, rounded to w->decimals digits. */
void geom_writer_put_number(struct geom_writer *w, double number);
/* Appends numbers with a separator between them. */
void geom_writer_put_numbers(struct geom_writer *w, const double *numbers, uint32_t count,
                             char separator);
/* Converts a decimal number whose syntax the caller has checked. Returns false if it is longer
 * than 1,000 bytes. */
bool format_read_number(const char *text, size_t len, double *out);
/* Returns the number of commas in a list plus one. The text starts after the opening bracket, and
 * `brackets` has the opening and the closing one. Counting ends at an item that is nested too
 * deeply for a shape. */
uint32_t format_count_items(const char *text, const char *end, const char *brackets);
/* Returns the name of a built-in coordinate system, such as "EPSG:4326" or its URN, or NULL. */
const char *format_name_system(int32_t srid, bool is_long, struct arena *arena);

static inline struct geom_writer geom_writer_of(struct kern_row *r, int32_t decimals,
                                                struct err *err)
{
    return (struct geom_writer){r->text, r->arena, decimals, err};
}

/* Reads well-known text, which may start with "SRID=n;". */
MUST_CHECK int wkt_read(const char *text, size_t len, struct arena *arena, struct geom *out,
                        struct err *err);
/* Writes the ISO form, or PostGIS's extended form with the SRID. */
void wkt_write(struct geom_writer *w, const struct geom *g, bool is_extended);

enum wkb_option {
    WKB_EXTENDED = 1,   /* Write PostGIS's flags and the SRID instead of the ISO type numbers. */
    WKB_BIG_ENDIAN = 2, /* Write the most significant byte first. */
    WKB_HEX = 4,        /* Read or write hexadecimal digits. */
    WKB_STRICT = 8,     /* Refuse to read lines and rings that are too short, and open rings. */
};

/* Reads well-known binary in the ISO or the extended form, and ignores what follows it. */
MUST_CHECK int wkb_read(const void *data, size_t len, unsigned options, struct arena *arena,
                        struct geom *out, struct err *err);
/* The result must fit into the account of the arena. */
MUST_CHECK int wkb_write(const struct geom *g, unsigned options, const struct arena *arena,
                         struct buf *out, struct err *err);

/* Reads a GeoJSON geometry. Its SRID is `default_srid` unless it names a coordinate system. */
MUST_CHECK int geojson_read(const char *text, size_t len, int32_t default_srid, struct arena *arena,
                            struct geom *out, struct err *err);
/* `crs` is the name of the coordinate system, or NULL to leave it out. */
void geojson_write(struct geom_writer *w, const struct geom *g, const char *crs, bool has_box);

/* Reads one geometry element of GML or KML. */
MUST_CHECK int markup_read(const char *text, size_t len, bool is_kml, struct arena *arena,
                           struct geom *out, struct err *err);

#endif
