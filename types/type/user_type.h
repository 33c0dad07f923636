/* user_type.h: the parts of user-defined types that are needed to handle their values.
 *
 * The OID of a user-defined type encodes how its values are represented, so any node can compare,
 * hash, sort and store them without the catalog:
 *
 *     n | USER_TYPE_ENUM      an enum; its catalog object has this same OID
 *     n | USER_TYPE_ROW       the row type of relation n (a table, view or composite type)
 *     s, n | USER_TYPE_RANGE  a range over built-in type s, which is the lowest 14 bits;
 *                             with USER_TYPE_MULTIRANGE, its multirange. Both are catalog
 *                             objects
 *     t | USER_TYPE_ARRAY     the array of any of these, or of domain t
 *
 * A domain has a plain OID that only the binder sees. Its values have the domain's base type.
 *
 * An enum value is the sort position (`place`) of its label, an int64 that orders like the labels
 * and never changes. A composite value is a record (record.h) that includes its field names. Only
 * text and binary I/O need the catalog, which they reach through type_names.user.
 *
 * When no catalog is available, such a type is named by a marker, and type_env_stored writes an
 * enum label as a marker. SQL input accepts both forms, so they stay valid after a rename.
 */
#ifndef CAIRN_TYPES_TYPE_USER_TYPE_H
#define CAIRN_TYPES_TYPE_USER_TYPE_H

#include "types/type/type.h"

enum {
    USER_TYPE_FIRST = 16384, /* All OIDs below this belong to built-in types. */
    USER_TYPE_ENUM = 1 << 27,
    USER_TYPE_ARRAY = 1 << 28,
    USER_TYPE_ROW = 1 << 29,
    USER_TYPE_RANGE = 1 << 30,
    USER_TYPE_MULTIRANGE = USER_TYPE_RANGE | USER_TYPE_ENUM,
    USER_TYPE_BITS = USER_TYPE_ENUM | USER_TYPE_ARRAY | USER_TYPE_ROW | USER_TYPE_RANGE,
    USER_RANGE_NUMBERS = USER_TYPE_ENUM / USER_TYPE_FIRST,
};

static inline bool type_is_user(uint32_t type)
{
    return type & USER_TYPE_BITS;
}

static inline bool type_is_enum(uint32_t type)
{
    return (type & USER_TYPE_BITS) == USER_TYPE_ENUM;
}

static inline bool type_is_named_row(uint32_t type)
{
    return (type & USER_TYPE_BITS) == USER_TYPE_ROW;
}

/* Returns true for a user-defined range or multirange type. */
static inline bool type_is_user_range(uint32_t type)
{
    return (type & USER_TYPE_BITS & ~(uint32_t)USER_TYPE_ENUM) == USER_TYPE_RANGE;
}

static inline uint32_t user_range_oid(uint32_t subtype, uint32_t number)
{
    return USER_TYPE_RANGE | number % USER_RANGE_NUMBERS * USER_TYPE_FIRST | subtype;
}

/* Returns true for the anonymous record type and for any named composite type. */
static inline bool type_is_record(uint32_t type)
{
    return type == TYPE_RECORD || type_is_named_row(type);
}

/* Returns the OID of the catalog object that defines the type, or its element type for an array. */
static inline uint32_t user_type_object(uint32_t type)
{
    return type & ~(uint32_t)(USER_TYPE_ARRAY | USER_TYPE_ROW);
}

/* Returns the type_info shared by all user-defined types of the same kind. Its `elem` and `array`
 * fields are placeholders, so use array.h for the real types. Returns NULL for the array of a
 * domain. */
const struct type_info *user_type_info(uint32_t type);

struct user_label {
    uint32_t oid;
    const char *name;
    int64_t place;
};

struct user_labels {
    uint32_t n;
    struct user_label *items; /* The labels, sorted by `place`. */
};

/* Returns the enum label with sort position `place`, or NULL if there is none. */
const struct user_label *user_label_at(const struct user_labels *labels, int64_t place);
const struct user_label *user_label_named(const struct user_labels *labels, const char *name,
                                          size_t len);

struct user_field {
    const char *name;
    uint32_t type;
    int32_t typmod;
    uint32_t domain; /* The OID of the field's domain, or 0 if it has none. */
};

/* Catalog callbacks for user-defined types. Each receives type_env.names_ctx as `ctx`. */
struct user_type_names {
    /* Returns the labels of an enum, or NULL if it does not exist. If `committed` is set, the
     * current transaction's changes are excluded. */
    const struct user_labels *(*labels_of)(void *ctx, uint32_t type, bool committed);
    /* Appends a label that is missing from the statement's catalog snapshot, which happens when a
     * row is newer than that snapshot. Returns false if there is no such label. This callback may
     * be NULL. */
    bool (*put_late_label)(void *ctx, uint32_t type, int64_t place, struct buf *out);
    /* Sets *out to the fields of a composite type and returns their number. */
    uint32_t (*fields_of)(void *ctx, uint32_t type, struct arena *arena, struct user_field **out);
    /* Checks n values of `type`, which may be NULLs, against the constraints of a domain or its
     * array type. This callback may be NULL. */
    int (*check_domain)(void *ctx, uint32_t domain, uint32_t type, const struct datum *values,
                        uint32_t n, struct err *err);
    /* Returns the rules that order the bounds of a range or multirange type, or NULL if their bytes
     * do. This callback may be NULL. */
    const char *(*range_rules_of)(void *ctx, uint32_t type);
    /* Returns the OID that clients see for a type of an extension. This callback may be NULL. */
    uint32_t (*public_oid_of)(void *ctx, uint32_t type);
};

/* Returns the OID that clients see for a type (planner/catalog/public_type.h). */
uint32_t type_public_oid(const struct type_env *env, uint32_t type);
/* Returns the type that a client means by an OID. */
uint32_t public_type_resolve(uint32_t oid);

/* Equal to type_env_default, except that enum labels are written as markers. */
extern const struct type_env type_env_stored;

/* Sets *out to the catalog callbacks of `env`. Fails with feature_not_supported (0A000) if no
 * catalog is available. */
int user_type_names(const struct type_env *env, const struct user_type_names **out,
                    struct err *err) MUST_CHECK;
int enum_labels(const struct type_env *env, uint32_t type, const struct user_labels **out,
                struct err *err) MUST_CHECK;
/* Fails with unsafe_new_enum_value_usage (55P04) if the current transaction added `label` to an
 * existing enum, because a rollback would leave values without a label. */
int enum_check_usable(const struct type_env *env, uint32_t type, const struct user_label *label,
                      struct err *err) MUST_CHECK;
int enum_in(const struct type_env *env, uint32_t type, const char *text, size_t len,
            struct datum *out, struct err *err) MUST_CHECK;
int enum_out(const struct type_env *env, uint32_t type, int64_t place, struct buf *out,
             struct err *err) MUST_CHECK;

/* record_in parses a record literal such as (a,"b c",) as a value of a named composite type, and
 * record_recv parses the binary format (see record_in.c). */
int record_in(const struct type_env *env, uint32_t type, const char *text, size_t len,
              struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;
int record_recv(const struct type_env *env, uint32_t type, const uint8_t *data, size_t len,
                struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;
/* Writes a composite value like record_send, but with the declared type OID of each field, such as
 * its domain, because drivers check those OIDs. */
int record_send_named(const struct type_env *env, uint32_t type, const struct bytes_view *row,
                      struct buf *out, struct err *err) MUST_CHECK;

#endif
