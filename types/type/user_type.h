/* user_type.h: types that users define, as far as values need to know them.
 *
 * The OID of such a type tells how its values lie, so that comparing, hashing, sorting and storing
 * them asks no catalog, on whichever node:
 *
 *     n | USER_TYPE_ENUM     an enum; the object of the catalog has this very OID
 *     n | USER_TYPE_ROW      a row of the relation n: a table, a view, a composite type
 *     s, n | USER_TYPE_RANGE a range of the built-in type s, which is the lowest 14 bits; with
 *                            USER_TYPE_MULTIRANGE its multirange. Each is an object
 *     t | USER_TYPE_ARRAY    the array of any of these, or of the domain t
 *
 * A domain has a plain OID, which the binder alone sees: its values are of its base type.
 *
 * A value of an enum is the place of its label: an int64 that orders as the labels do and never
 * changes. A row is a record (record.h) with the names of its fields. Only their text and binary
 * forms need the catalog, and ask type_names.user.
 *
 * Where no catalog is at hand such a type is called "\x01<oid>", and type_env_stored writes a label
 * as \x01<place>: SQL reads both back, whatever has been renamed meanwhile.
 */
#ifndef CAIRN_TYPES_TYPE_USER_TYPE_H
#define CAIRN_TYPES_TYPE_USER_TYPE_H

#include "types/type/type.h"

enum {
    USER_TYPE_FIRST = 16384, /* below it all are built in */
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

/* Or a multirange. */
static inline bool type_is_user_range(uint32_t type)
{
    return (type & USER_TYPE_BITS & ~(uint32_t)USER_TYPE_ENUM) == USER_TYPE_RANGE;
}

static inline uint32_t user_range_oid(uint32_t subtype, uint32_t number)
{
    return USER_TYPE_RANGE | number % USER_RANGE_NUMBERS * USER_TYPE_FIRST | subtype;
}

/* Named or not. */
static inline bool type_is_record(uint32_t type)
{
    return type == TYPE_RECORD || type_is_named_row(type);
}

/* The object of the catalog that a type, or the element of an array type, comes from. */
static inline uint32_t user_type_object(uint32_t type)
{
    return type & ~(uint32_t)(USER_TYPE_ARRAY | USER_TYPE_ROW);
}

/* What all types of its kind have in common; `elem` and `array` are placeholders, array.h has the
 * real ones. NULL for the array of a domain. */
const struct type_info *user_type_info(uint32_t type);

struct user_label {
    uint32_t oid;
    const char *name;
    int64_t place;
};

struct user_labels {
    uint32_t n;
    struct user_label *items; /* by place */
};

/* NULL = none. */
const struct user_label *user_label_at(const struct user_labels *labels, int64_t place);
const struct user_label *user_label_named(const struct user_labels *labels, const char *name,
                                          size_t len);

struct user_field {
    const char *name;
    uint32_t type;
    int32_t typmod;
    uint32_t domain; /* 0 = none */
};

/* Each gets type_env.names_ctx. */
struct user_type_names {
    /* committed: without this transaction's changes. NULL: no such enum. */
    const struct user_labels *(*labels_of)(void *ctx, uint32_t type, bool committed);
    /* A row may be younger than the statement's catalog, and so may its label. May be NULL. */
    bool (*put_late_label)(void *ctx, uint32_t type, int64_t place, struct buf *out);
    /* Returns how many. */
    uint32_t (*fields_of)(void *ctx, uint32_t type, struct arena *arena, struct user_field **out);
    /* Do values of a type, null or not, pass as a domain or its array? May be NULL. */
    int (*check_domain)(void *ctx, uint32_t domain, uint32_t type, const struct datum *values,
                        uint32_t n, struct err *err);
};

/* type_env_default, but for labels. */
extern const struct type_env type_env_stored;

/* 0A000 where there is no catalog. */
int user_type_names(const struct type_env *env, const struct user_type_names **out,
                    struct err *err) MUST_CHECK;
int enum_labels(const struct type_env *env, uint32_t type, const struct user_labels **out,
                struct err *err) MUST_CHECK;
/* 55P04 for a label that this transaction added to an older type: a rollback would leave values
 * without one. */
int enum_check_usable(const struct type_env *env, uint32_t type, const struct user_label *label,
                      struct err *err) MUST_CHECK;
int enum_in(const struct type_env *env, uint32_t type, const char *text, size_t len,
            struct datum *out, struct err *err) MUST_CHECK;
int enum_out(const struct type_env *env, uint32_t type, int64_t place, struct buf *out,
             struct err *err) MUST_CHECK;

/* (a,"b c",) and the binary form, as a row of a named type (record_in.c). */
int record_in(const struct type_env *env, uint32_t type, const char *text, size_t len,
              struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;
int record_recv(const struct type_env *env, uint32_t type, const uint8_t *data, size_t len,
                struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;
/* record_send, with the types of the fields as they are declared: drivers compare them. */
int record_send_named(const struct type_env *env, uint32_t type, const struct bytes_view *row,
                      struct buf *out, struct err *err) MUST_CHECK;

#endif
