/* type_env.h: the OIDs of the built-in types, and the session settings that text formats use. */
#ifndef CAIRN_TYPES_TYPE_SCALAR_TYPE_ENV_H
#define CAIRN_TYPES_TYPE_SCALAR_TYPE_ENV_H

#include "base/buf.h"
#include "base/column.h"
#include "base/config/pg_version.h"
#include "base/err.h"

enum type_oid {
    TYPE_NONE = 0,
#define TYPE(NAME, oid, ...) TYPE_##NAME = oid,
#include "types/type/scalar/type.def"
#undef TYPE
};

struct tz; /* Defined in tz.h. */
struct user_type_names;

/* Callbacks that convert between object names and OIDs for the reg* types, using the in-memory
 * catalog. */
struct type_names {
    /* Resolves `text`, as the user wrote it, to an OID. `reg` is the reg* type, such as
     * TYPE_REGCLASS. Fails if the object does not exist. */
    int (*oid_of)(void *ctx, uint32_t reg, const char *text, size_t len, uint32_t *oid,
                  struct err *err);
    /* Appends the object's name, qualified and quoted where needed. Returns false if there is no
     * such object, in which case the caller prints the OID. */
    bool (*name_of)(void *ctx, uint32_t reg, uint32_t oid, struct buf *out);
    /* Returns the time zone with this name, or NULL if there is none. */
    const struct tz *(*zone_of)(void *ctx, const char *name, size_t len);
    /* Returns the value of a Boolean setting. It is NULL away from the session. */
    bool (*is_on)(void *ctx, const char *setting);
    /* Callbacks for user-defined types (see user_type.h), or NULL. */
    const struct user_type_names *user;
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

/* The session settings that type input and output depend on. A zeroed struct means UTC, DateStyle
 * ISO/MDY, hex bytea output, shortest float output and no catalog. Callers only borrow it, and it
 * is constant during a statement. */
struct type_env {
    const struct tz *zone; /* The session time zone, or NULL for UTC. */
    uint8_t date_style, date_order, interval_style, bytea_output;
    /* 1 - extra_float_digits. The default of 0 prints the shortest text that reads back exactly. */
    int8_t float_digits_less;
    /* The client encoding of text inside binary values (see types/charset), or 0 for no conversion.
     */
    uint8_t client_charset;
    uint8_t abbrev_set;      /* An enum abbrev_set. */
    uint8_t pg_version;      /* An enum pg_version. */
    uint8_t missing_formats; /* Bits of enum locale_use. */
    bool needs_xml_document; /* The setting xmloption is document. */
    /* The start time of the transaction, used for inputs such as 'now' and 'today'. */
    int64_t now_us;
    /* If not NULL, *read_now is set when a parsed value depends on now_us or on type_env_is_on. */
    bool *read_now;
    /* Catalog callbacks. If NULL, reg* values are read and printed as numbers. */
    const struct type_names *names;
    void *names_ctx;
};

/* Returns whether the session has turned on a Boolean setting that an extension declares. A plan
 * with a constant that was parsed under this setting is not reused. */
static inline bool type_env_is_on(const struct type_env *env, const char *setting)
{
    if (!env || !env->names || !env->names->is_on)
        return false;
    if (env->read_now)
        *env->read_now = true;
    return env->names->is_on(env->names_ctx, setting);
}

#endif
