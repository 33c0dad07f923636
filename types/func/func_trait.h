/* func_trait.h: what the planner knows about a built-in function besides its signature.
 *
 * A FUNC row of func.def or of an extension can end with initializers for these fields of struct
 * func_info:
 *
 *     .traits          A combination of enum func_trait.
 *     .collation_use   An enum collation_use.
 *     .counterpart     The function that replaces this one under a collation that needs it, or
 *                      under TRAIT_NEEDS_CONSTANT.
 *     .case_mapping    For USE_CASE, an enum collator_case.
 */
#ifndef CAIRN_TYPES_FUNC_FUNC_TRAIT_H
#define CAIRN_TYPES_FUNC_FUNC_TRAIT_H

#include "types/func/func.h"

enum func_trait {
    TRAIT_BINDER_ONLY = 1 << 0,     /* It trusts its arguments, so SQL cannot name it. */
    TRAIT_READS_TABLES = 1 << 1,    /* It reads at the snapshot of the calling statement. */
    TRAIT_ASSUMES_TEXT = 1 << 2,    /* An untyped parameter for an "any" argument is a text. */
    TRAIT_COMPARES_IMAGES = 1 << 3, /* It distinguishes equal values by their bytes. */
    TRAIT_OWN_XID = 1 << 4,         /* Its result comes from the current transaction's ID. */
    TRAIT_NEEDS_REAL_XID = 1 << 5,  /* It looks up a transaction by its ID. */

    TRAIT_TAKES_REGEX = 1 << 6,   /* Its second argument is matched as a regular expression. */
    TRAIT_PARSES_FIRST = 1 << 7,  /* Text search parses its first argument. */
    TRAIT_PARSES_SECOND = 1 << 8, /* Text search parses its second argument. */

    TRAIT_POPULATES = 1 << 9,       /* It fills rows of its first argument's type from JSON. */
    TRAIT_EVALUATES_PATH = 1 << 10, /* Its second argument is a JSON path. */
    TRAIT_EXPANDS_JSON = 1 << 11,   /* It returns a row for each part of a JSON value. */

    TRAIT_NULL_IF_EMPTY = 1 << 12, /* The aggregate returns NULL for no rows. */
    TRAIT_COUNT = 1 << 13,
    TRAIT_SUM = 1 << 14,
    TRAIT_AVG = 1 << 15,
    TRAIT_MIN = 1 << 16,
    TRAIT_MAX = 1 << 17,

    TRAIT_NEEDS_CONSTANT = 1 << 18, /* Its counterpart takes a further text (extension_call.h). */
};

/* How the result of a function depends on the collation of its arguments. */
enum collation_use {
    USE_NONE,
    USE_COMPARES,    /* The binder gives this use to the calls of the six comparison operators. */
    USE_SEARCHES,    /* Only its counterpart, if any, supports nondeterministic collations. */
    USE_FOLDS,       /* It equals its counterpart on lowercase arguments, as ILIKE does. */
    USE_CASE,        /* It changes the case of letters. */
    USE_PICKS,       /* The aggregate returns its first or last value in the collation's order. */
    USE_ORDERS,      /* It compares its two arguments, as text_lt and bttextcmp do. */
    USE_CHOOSES,     /* It returns the smaller or the larger of its two arguments. */
    USE_BUCKETS,     /* It locates a value in a sorted array. */
    USE_FINDS_ITEMS, /* It searches an array for equal elements. */
    USE_EDITS_ITEMS, /* It searches an array for equal elements, and returns a changed array. */
    USE_SORTS_ITEMS, /* It sorts an array. */
    USE_GROUPS,      /* The aggregate counts equal values together, as mode does. */
    USE_HASHES,      /* It hashes each argument under that argument's own collation. */
};

/* Returns whether `oid` is a built-in function with at least one of the traits. */
static inline bool func_has_trait(uint32_t oid, uint32_t traits)
{
    const struct func_info *f = func_info(oid);
    return f && (f->traits & traits);
}

#endif
