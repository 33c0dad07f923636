/* locale_name.h: maps the locale names of CREATE DATABASE to the rules of collators (collator.h).
 *
 * The C library is never asked, because its locales differ between machines.
 */
#ifndef CAIRN_TYPES_TYPE_LOCALE_NAME_H
#define CAIRN_TYPES_TYPE_LOCALE_NAME_H

#include "types/type/collator.h"

struct locale_rules {
    const char *order;   /* NULL stands for byte order. */
    const char *letters; /* NULL stands for Unicode's simple case mapping, one letter at a time. */
};

/* Reads a name of the built-in provider, or POSIX. Returns false for any other name. */
bool locale_name_read_builtin(const char *name, struct locale_rules *out);
/* Writes the ICU locale, and perhaps a line with a tailoring, that sorts as glibc does for the
 * language of `locale`. Built-in collations depend on the result, so it must not change. */
void locale_name_libc_order(const char *locale, char out[COLLATOR_DEFINITION_MAX]);
/* Reads a built-in name or language[_TERRITORY][.encoding][@modifier]. Returns false if the name
 * has another form, or if ICU does not know the language or the modifier. */
bool locale_name_read_libc(const char *name, struct arena *arena, struct locale_rules *out);
/* Reads the name of an ICU locale. Returns false if ICU rejects it. */
bool locale_name_read_icu(const char *name, struct arena *arena, struct locale_rules *out);
/* Returns whether a name that locale_name_read_libc accepts has no unknown country, and no encoding
 * other than UTF-8. */
bool locale_name_is_installable(const char *name);
/* Returns whether ICU knows the language of a locale. ICU gives any other one the root order. */
bool locale_name_has_icu_language(const char *name);

#endif
