/* type.h: the built-in SQL types: what they are, how they lie in memory, on disk, in keys and on
 * the wire.
 *
 * Everything is driven by type.def, whose lines are PostgreSQL 15's pg_type rows plus two columns
 * of ours: the physical kind (base/column.h) and whether physical equality and order are SQL's.
 *
 * How values lie in memory
 *   bool                            BOOL
 *   int2                            INT16
 *   int4, date                      INT32; date: INT32_MIN and INT32_MAX are the infinities
 *   int8, time, timestamp(tz)       INT64; instants: us since 2000-01-01, infinities likewise
 *   float4, float8                  FLOAT32, FLOAT64
 *   oid, reg*, xid, cid             INT64 (0 .. 2^32-1)
 *   "char", name, text, varchar,
 *   bpchar, bytea, unknown, cstring BYTES
 *   uuid                            BYTES(16)
 *   interval                        BYTES(16): int64 us, int32 days, int32 months, little endian
 *   timetz                          BYTES(12): int64 us, int32 zone
 *   arrays, int2vector, oidvector   BYTES, array.h's flat form
 *   numeric                         a `dec` vector (INT64 or INT128 scaled by 10^dec_scale, one
 *                                   scale a vector, which is the display scale of its values; the
 *                                   kind's greatest value is NaN) or a `num` vector (BYTES,
 *                                   numeric.h; dec_scale = -1)
 *
 * How they are stored. type_storage(oid, typmod) names kind and scale: numeric(p,s) is dec INT64
 * for p <= 18, dec INT128 for p <= 38, any other numeric is num. Everything else is stored as it
 * lies in memory. type_store turns a value or vector in memory into the stored form (numeric only;
 * everything else passes through untouched); reading back needs nothing: a stored dec vector is a
 * legal vector in memory.
 *
 * Keys. TYPE_KEY_PLAIN: base/encoding/key.h over the stored value is the SQL order. TYPE_KEY_OPAQUE
 * (floats, num, interval, bpchar, timetz, arrays): type_key_bytes gives bytes whose memcmp order is
 * the SQL order and whose equality is SQL equality; they are stored as a BYTES column beside the
 * value. A TYPE_UNSIGNED type is PLAIN too, but its stored keys are in signed order: the values
 * from 2^63 on come first. Its sort keys (type_key_append) are in SQL order.
 *
 * Invariants
 * 1. type_in(type_out(v)) = v for every value of every type; type_recv(type_send(v)) = v.
 * 2. type_key_bytes(a) == type_key_bytes(b) iff a = b; memcmp of them orders as SQL does.
 * 3. type_canon of two vectors of one (oid, typmod) gives vectors of one physical kind whose
 *    physical equality (and, with base/encoding/key.h, order) is SQL's: what hash joins, grouping
 *    and sorting work on.
 *
 * Everything here is pure: no globals, no waiting, results in the arena passed. Errors carry
 * PostgreSQL's SQLSTATE and wording.
 */
#ifndef CAIRN_TYPES_TYPE_TYPE_H
#define CAIRN_TYPES_TYPE_TYPE_H

#include "base/buf.h"
#include "base/column.h"
#include "base/err.h"
#include "types/type/scalar/type_env.h"

enum type_flags {
    TYPE_PHYS_EQUAL = 1, /* SQL equality is physical equality */
    TYPE_PHYS_ORDER = 2, /* SQL order is datum_compare's (implies PHYS_EQUAL) */
    TYPE_ORDERED = 4,    /* has a btree operator class */
    TYPE_PSEUDO = 8,     /* never a column's type */
    TYPE_UNSIGNED = 16,  /* an INT64 that SQL orders as an unsigned number (pg_lsn, xid8) */
    TYPE_PRINTS_FLOATS = 32, /* an extension's type whose text depends on extra_float_digits */
    TYPE_READS_SETTING = 64, /* its input, or its element's, calls type_env_is_on */
};

/* Values of pg_type.typtype. */
enum { TYPTYPE_DOMAIN = 'd', TYPTYPE_PSEUDO = 'p', TYPTYPE_MULTIRANGE = 'm' };

struct type_info {
    uint32_t oid;
    const char *name;
    int16_t len; /* pg_type.typlen */
    bool byval;
    char kind; /* typtype: b base, p pseudo, ... */
    char category;
    bool preferred;
    char delim;
    uint32_t relid;
    uint32_t elem;  /* element type of an array-like type */
    uint32_t array; /* its array type, 0 = none */
    uint32_t in, out, recv, send, modin, modout, analyze, subscript; /* pg_proc OIDs */
    char align;
    char storage;
    uint32_t collation;
    uint8_t phys; /* enum phys_kind in memory; numeric: BYTES (may also come as INT64/INT128 dec) */
    uint8_t flags; /* enum type_flags */
};

/* All built-in types in OID order. */
const struct type_info *type_table(uint32_t *count);
/* Of a user's type, what its kind has in common (user_type.h). NULL: a domain, or no type. */
const struct type_info *type_info(uint32_t oid);
/* pg_type name ("int4"), as stored: no aliases, no schema. */
const struct type_info *type_by_name(const char *name, size_t len);
/* SQL's own spelling: "integer", "character varying(20)", "timestamp(3) without time zone",
 * "text[]". typmod -1 = none. A user's type gives its mark (user_type.h), other OIDs "???". */
enum { TYPMOD_UNASKED = -2 }; /* char(n)'s name as such is character, one without a length bpchar */
void type_format(uint32_t oid, int32_t typmod, struct buf *out);
/* The same into static-like storage of the arena. */
const char *type_name(uint32_t oid, struct arena *arena);

/* No value takes more than a gigabyte, as in PostgreSQL: 54000 beyond. What puts values together
 * asks as it goes on, for a buffer that cannot grow ends the node. */
enum { TYPE_BYTES_MAX = 1 << 30 };
int type_check_size(size_t bytes, struct err *err) MUST_CHECK;

extern const struct type_env type_env_default;

/* ---- text and binary wire forms ------------------------------------------------------------ */

/* Reads PostgreSQL's text form. typmod is applied as an assignment of a literal would (varchar(n),
 * numeric(p,s), timestamp(p)). text needs no NUL. Numeric comes out as dec when it is short, else
 * num. */
int type_in(const struct type_env *env, uint32_t oid, int32_t typmod, const char *text, size_t len,
            struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;
/* Works like type_in for text from the catalog, which has the formats of the C locale. */
int type_in_stored(const struct type_env *env, uint32_t oid, int32_t typmod, const char *text,
                   size_t len, struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;
/* Appends the text form of a non-null value. */
int type_out(const struct type_env *env, uint32_t oid, const struct datum *value, struct buf *out,
             struct err *err) MUST_CHECK;
/* Binary protocol form (PostgreSQL's typreceive / typsend), without the length word. */
int type_recv(const struct type_env *env, uint32_t oid, int32_t typmod, const uint8_t *data,
              size_t len, struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;
int type_send(const struct type_env *env, uint32_t oid, const struct datum *value, struct buf *out,
              struct err *err) MUST_CHECK;

/* Reads the parenthesised modifiers of a type name: varchar(20), numeric(10,2), timestamp(3),
 * interval fields. */
int type_mod_in(uint32_t oid, const int32_t *mods, uint32_t n_mods, int32_t *typmod,
                struct err *err) MUST_CHECK;
/* Makes a value fit its typmod as the length-coercion cast does. explicit_cast: varchar and char
 * are cut silently. */
int type_coerce_length(uint32_t oid, int32_t typmod, bool explicit_cast, const struct datum *value,
                       struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;

/* ---- storage and keys ---------------------------------------------------------------------- */

enum type_key_form { TYPE_KEY_NONE, TYPE_KEY_PLAIN, TYPE_KEY_OPAQUE }; /* NONE: not orderable */

struct type_storage {
    uint8_t kind;      /* enum phys_kind of the stored column */
    uint8_t key_form;  /* enum type_key_form */
    int16_t dec_scale; /* -1 unless dec */
};
struct type_storage type_storage(uint32_t oid, int32_t typmod);

bool type_is_unsigned(uint32_t oid);
/* Whether a binary-coercible cast between the two types leaves equality and ordering as they are.
 * The planner may look through such a cast, and through no other (expr_bare). The answer is false
 * for text and citext, text and character, and integer and oid. */
bool type_compares_alike(uint32_t a, uint32_t b);

/* Can storage test the column by itself (kv_test)? For equality: equal values are equal bytes; in
 * order: their order is the bytes' too. */
bool type_is_tested(uint32_t oid, int32_t typmod, bool in_order);
/* Is equality between the two that of one type? Then a value of one, converted, finds its equals in
 * an index over the other. */
bool type_is_equal_alike(uint32_t a, uint32_t b);
/* The same integer (int2, int4, int8) in another width; false: no integers, or it has no room. */
bool type_resize_integer(uint32_t from, const struct datum *value, uint32_t to, struct datum *out);

/* In memory -> stored. The value already satisfies the typmod (binder casts first); a numeric that
 * does not fit is 22003. */
int type_store(uint32_t oid, int32_t typmod, const struct datum *value, struct arena *arena,
               struct datum *out, struct err *err) MUST_CHECK;
/* A whole vector; rows of sel (NULL = all). May share memory with `in`. */
int type_store_vec(uint32_t oid, int32_t typmod, struct vec *in, const uint16_t *sel,
                   uint32_t n_sel, struct arena *arena, struct vec *out,
                   struct err *err) MUST_CHECK;

/* Key bytes of a non-null value of any orderable type (PLAIN ones too: base/encoding/key.h's bytes
 * without marker). */
struct datum type_key_bytes(uint32_t oid, const struct datum *value, struct arena *arena);
/* Appends marker and bytes, DESC and nulls included: sort keys of any orderable type. value may be
 * null. */
void type_key_append(struct buf *out, uint32_t oid, bool desc, bool nulls_first,
                     const struct datum *value);

/* Gives `out` in canonical physical form (see invariant 3). Shares memory where nothing must
 * change. */
void type_canon(uint32_t oid, int32_t typmod, struct vec *in, const uint16_t *sel, uint32_t n_sel,
                struct arena *arena, struct vec *out);
struct datum type_canon_datum(uint32_t oid, int32_t typmod, const struct datum *value,
                              struct arena *arena);

/* SQL comparison by the default btree operator class; neither null. */
int type_compare(uint32_t oid, const struct datum *a, const struct datum *b);

static inline bool type_is_integer(uint32_t type)
{
    return type == TYPE_INT2 || type == TYPE_INT4 || type == TYPE_INT8;
}

static inline bool type_is_text(uint32_t type)
{
    return type == TYPE_TEXT || type == TYPE_VARCHAR;
}

#endif
