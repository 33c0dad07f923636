/* locale_use.h: refuses the results that depend on a locale whose formats Cairn does not have.
 *
 * Cairn has only the formats of the C locale. A session may still select any locale, because many
 * programs do that without using it. type_env.missing_formats then has a bit for each use whose
 * result would differ.
 */
#ifndef CAIRN_TYPES_TYPE_SCALAR_LOCALE_USE_H
#define CAIRN_TYPES_TYPE_SCALAR_LOCALE_USE_H

#include "types/type/scalar/type_env.h"

enum locale_use {
    LOCALE_CURRENCY = 1,    /* The text of money, and the pattern L. */
    LOCALE_MONEY_SCALE = 2, /* The casts between numbers and money. */
    LOCALE_SEPARATORS = 4,  /* The patterns D and G. */
    LOCALE_DATE_NAMES = 8,  /* The names of months and days with the prefix TM. */
    LOCALE_USE_ALL = 15,
};

/* Returns the uses that a setting controls, which are none unless it is a locale. */
uint8_t locale_use_of_setting(const char *name);
/* Returns the uses for which a locale is not known to agree with Cairn's formats. */
uint8_t locale_use_missing(const char *locale);
/* Fails with 0A000 if the session lacks the formats for one of `uses`. `env` may be NULL. */
int locale_use_check(const struct type_env *env, uint8_t uses, struct err *err) MUST_CHECK;

#endif
