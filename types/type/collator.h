/* collator.h: language-specific text ordering using ICU, and the internal type that carries that
 * order.
 *
 * The layers below the binder know nothing about collations. Before a text is compared under a
 * collation, it is converted to a TYPE_COLLATED value, which sorts, hashes and groups by its key
 * and also retains the text:
 *
 *     +----------+---+-----------+- - -+- - - - - +
 *     | sort key | 0 | tie break |  0  : original :
 *     +----------+---+-----------+- - -+- - - - - +
 *     |<--------- key ---------->|
 *
 * Neither ICU sort keys nor texts contain a zero byte. The tie break is the text for a
 * deterministic collation and is empty for a nondeterministic one. `original` is omitted if it
 * equals the tie break.
 *
 * A collation's "rules" string is all that a node needs to build such values, and it is included in
 * plans. It is 'd' (deterministic) or 'n' (nondeterministic) followed by the ICU locale name.
 * A line feed and tailoring rules in ICU's syntax may follow. The rules in a plan end with
 * COLLATOR_LIBRARY_MARK and the name of an ICU library (icu_library.h). Other rules stand for the
 * system's library.
 *
 * The rules of a database's locale start with 'l'. They are deterministic, and also order folded
 * text and the values that contain text (collator_nested.h).
 */
#ifndef CAIRN_TYPES_TYPE_COLLATOR_H
#define CAIRN_TYPES_TYPE_COLLATOR_H

#include "types/type/type_module.h"

/* The sort key of a database's locale covers this many bytes of a text. Case conversion works on
 * pieces of this size. */
enum { COLLATOR_TEXT_MAX = 4 << 20 };
/* The sizes of rules without and with the name of a library. */
enum { COLLATOR_DEFINITION_MAX = 256, COLLATOR_RULES_MAX = 280 };
enum { COLLATOR_LIBRARY_MARK = 0x1f };

struct collator {
    const struct icu_library *library;
    struct UCollator *icu;
    bool is_deterministic;
    bool is_of_database;
    bool is_shared; /* The process keeps `icu` open, and its attributes must not be changed. */
    const struct collator_latin *latin; /* Only a shared collator may have this table. */
    struct UCollator *primary;          /* A shared collator's copy for base letters, or NULL. */
    const char *fields; /* The collations of a row's fields (collator_nested.h), or NULL. */
};

/* Writes `rules` with the name of a library, or with that of the default if `name` is NULL. `out`
 * may be `rules`. */
void collator_add_library(const char *rules, const char *name, char out[COLLATOR_RULES_MAX]);
/* Finds the library that `rules` name. Fails with object_not_in_prerequisite_state (55000) if it is
 * not loaded. */
MUST_CHECK int collator_find_library(const char *rules, const struct icu_library **out,
                                     struct err *err);
/* Returns true if a missing library has caused the error, so that another node may succeed. */
bool collator_lacks_library(const struct err *err);

/* Opens a collator for `rules`, which it borrows if they start with the collations of fields. Fails
 * as collator_find_library does, and with invalid_parameter_value (22023) if ICU rejects the
 * rules. */
int collator_open(struct collator *c, const char *rules, struct err *err) MUST_CHECK;
/* Returns a copy of c->icu that compares only base letters, or NULL if ICU fails. */
struct UCollator *collator_copy_primary(const struct collator *c);
void collator_close(struct collator *c);
/* Returns the collator version that ICU reports for these rules, or 0 if ICU rejects them. */
uint32_t collator_version(const char *rules);
/* Returns a value that identifies the sort keys this process generates for these rules, or 0 if ICU
 * rejects them. The low half is collator_version. The high half is a nonzero hash of the sort key
 * of a fixed text, because ICU has changed its order without changing the version (from 72 to 73).
 */
uint64_t collator_key_version(const char *rules);
/* Returns true if these rules give the sort keys that an index has stored under
 * `key_version`. Earlier releases recorded no hash, so for their keys only the version is compared.
 */
bool collator_accepts(const char *rules, uint64_t key_version);
/* Returns any loaded library under which collator_accepts holds, or NULL. */
const struct icu_library *collator_find_maker(const char *rules, uint64_t key_version);
/* Formats a collator version as in pg_collation.collversion, for example "153.120". */
const char *collator_version_text(uint32_t version, struct arena *arena);

/* Appends the collation key of a text value to `out`. Trailing spaces of char(n) are ignored. */
int collator_put_key(const struct collator *c, uint32_t type, const struct bytes_view *text,
                     struct buf *out, struct err *err) MUST_CHECK;
/* Compares two values by their keys under a database's rules. Rules without a library are those of
 * a range (icu_library_for_ranges). If the library is missing or the statement is canceled, the
 * result has no meaning, and the next compute_check fails. */
int collator_compare(const char *rules, uint32_t type, const struct bytes_view *a,
                     const struct bytes_view *b);
/* Appends the complete TYPE_COLLATED value for a text to `out`. */
int collator_put_value(const struct collator *c, uint32_t type, const struct bytes_view *text,
                       struct buf *out, struct err *err) MUST_CHECK;
/* Returns the original text of a TYPE_COLLATED value, without allocating. */
struct bytes_view collated_text(const struct bytes_view *value);
/* Returns the key of a TYPE_COLLATED value, without allocating. */
struct bytes_view collated_key(const struct bytes_view *value);
/* Appends the collation key for an index entry. Fails with object_not_in_prerequisite_state (55000)
 * if no loaded library makes the keys of `key_version`. */
int collator_put_stored_key(const char *rules, uint64_t key_version, uint32_t type,
                            const struct bytes_view *text, struct buf *out,
                            struct err *err) MUST_CHECK;

/* The collation of a stored key column as it appears in a plan, directly after its struct
 * plan_key_part. */
struct collator_stamp {
    /* The two halves of the key version, split because plans are only 4-byte aligned. */
    uint32_t version, hash;
    char rules[];
};

/* The rules for which collator_put_case converts only ASCII letters. */
#define COLLATOR_ASCII "c"
/* The rules for the simple and the full case mapping of the built-in provider. */
#define COLLATOR_SIMPLE "s"
#define COLLATOR_FULL "f"

enum collator_case { COLLATOR_LOWER, COLLATOR_UPPER, COLLATOR_TITLE, COLLATOR_FOLD };
int collator_put_case(const char *rules, enum collator_case to, const struct bytes_view *text,
                      struct buf *out, struct err *err) MUST_CHECK;

static inline bool collator_takes(uint32_t type)
{
    return type == TYPE_TEXT || type == TYPE_VARCHAR || type == TYPE_BPCHAR || type == TYPE_NAME;
}

static inline bool collator_is_string(uint32_t type)
{
    return collator_takes(type) || type_is_folded_text(type);
}

/* The COLLATION_ICU bit is set in the OID of every ICU collation. All other collations use byte
 * order. */
enum { COLLATION_ICU = 1 << 27, COLLATION_BUILTIN_ICU = COLLATION_ICU | 1 << 30 };

/* Stands for the collation "default" where it is known to be an ICU locale, which is in index keys
 * and in calls that make sort keys. Columns and types never have it, and SQL never shows it. */
enum { COLLATION_DATABASE = COLLATION_ICU | 100 };
/* Stands in the same places for the collations of a row's fields, if one is nondeterministic. */
enum { COLLATION_FIELDS = COLLATION_ICU | 101 };

static inline bool collation_is_icu(uint32_t oid)
{
    return oid & COLLATION_ICU;
}

extern const struct type_module collated_form;

#endif
