/* type_env.h: the OIDs of the built-in types, and the session settings that text formats use. */
#ifndef CAIRN_TYPES_TYPE_SCALAR_TYPE_ENV_H
#define CAIRN_TYPES_TYPE_SCALAR_TYPE_ENV_H

#include "base/buf.h"
#include "base/column.h"
#include "base/err.h"

enum type_oid {
    TYPE_NONE = 0,
#define TYPE(NAME, oid, ...) TYPE_##NAME = oid,
#include "types/type/scalar/type.def"
#undef TYPE
};

struct tz; /* tz.h */
struct user_type_names;

/* reg* types: names to OIDs and back, from the catalog in memory. */
struct type_names {
    /* text is what the user wrote; reg is the type (TYPE_REGCLASS...). Error: undefined object. */
    int (*oid_of)(void *ctx, uint32_t reg, const char *text, size_t len, uint32_t *oid,
                  struct err *err);
    /* Appends the name (qualified and quoted where needed); false = no such object (the number is
     * printed). */
    bool (*name_of)(void *ctx, uint32_t reg, uint32_t oid, struct buf *out);
    /* A zone by name, NULL = no such zone. */
    const struct tz *(*zone_of)(void *ctx, const char *name, size_t len);
    const struct user_type_names *user; /* user_type.h; NULL = none are known */
};

enum type_bytea_output { TYPE_BYTEA_HEX, TYPE_BYTEA_ESCAPE };
enum type_date_order { TYPE_ORDER_MDY, TYPE_ORDER_DMY, TYPE_ORDER_YMD };
enum type_date_style { TYPE_STYLE_ISO, TYPE_STYLE_SQL, TYPE_STYLE_POSTGRES, TYPE_STYLE_GERMAN };
enum type_interval_style {
    TYPE_INTERVAL_POSTGRES,
    TYPE_INTERVAL_POSTGRES_VERBOSE,
    TYPE_INTERVAL_SQL_STANDARD,
    TYPE_INTERVAL_ISO_8601
};

/* A zeroed one is: UTC, ISO/MDY, hex, shortest floats, names unknown. Borrowed everywhere; constant
 * for a statement. */
struct type_env {
    const struct tz *zone; /* NULL = UTC */
    uint8_t date_style, date_order, interval_style, bytea_output;
    int8_t float_digits_less; /* extra_float_digits = 1 - this; 0 (default) = shortest round trip */
    uint8_t client_charset;   /* of text in binary forms (types/charset); 0 = as it is */
    int64_t now_us;           /* transaction start, for 'now', 'today', ... */
    bool *read_now;           /* set when a value read hangs on now_us; may be NULL */
    const struct type_names *names; /* NULL = no catalog: reg* print and read as numbers */
    void *names_ctx;
};

#endif
