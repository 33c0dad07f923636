/* letters.c: defines the character classes of ICU and the built-in provider by Unicode
 * properties. */
#include "types/regex/letters.h"

#include <assert.h>
#include <stdatomic.h>

#include "types/type/icu_library.h"

enum provider { ICU, SIMPLE, FULL, PROVIDER_COUNT };

/* The classes that are missing here are the same under all collations. */
static const UChar *const properties[CLASS_COUNT][PROVIDER_COUNT] = {
    [CLASS_ALNUM] = {u"[[:L:][:Nd:]]", u"[[:Alpha:]0-9]", u"[[:Alpha:][:Nd:]]"},
    [CLASS_ALPHA] = {u"[:L:]", u"[:Alpha:]", u"[:Alpha:]"},
    [CLASS_DIGIT] = {u"[:Nd:]", u"[0-9]", u"[:Nd:]"},
    [CLASS_GRAPH] = {u"[^[:Cc:][:Cf:][:Cs:][:Cn:][:Z:]]", u"[:graph:]", u"[:graph:]"},
    [CLASS_LOWER] = {u"[:Ll:]", u"[:Lower:]", u"[:Lower:]"},
    [CLASS_PRINT] = {u"[:^C:]", u"[:print:]", u"[:print:]"},
    [CLASS_PUNCT] = {u"[:P:]", u"[[:P:][:S:]-[:Alpha:]]", u"[:P:]"},
    [CLASS_SPACE] = {u"[[:WSpace:]\\x1c-\\x1f]", u"[:WSpace:]", u"[:WSpace:]"},
    [CLASS_UPPER] = {u"[:Lu:]", u"[:Upper:]", u"[:Upper:]"},
    [CLASS_WORD] = {u"[[:L:][:Nd:]_]", u"[[:Alpha:]0-9_]", u"[[:Alpha:][:Nd:]_]"}};

/* A set depends only on its library, so all nodes and threads of the process share it. */
static const USet *find_members(const struct icu_library *library, enum char_class class,
                                enum provider provider)
{
    static USet *_Atomic known[ICU_LIBRARIES_MAX][CLASS_COUNT][PROVIDER_COUNT];
    USet *members = atomic_load(&known[library->index][class][provider]);
    if (members)
        return members;
    UErrorCode status = U_ZERO_ERROR;
    USet *made = library->uset_openPattern(properties[class][provider], -1, &status);
    assert(U_SUCCESS(status));
    if (atomic_compare_exchange_strong(&known[library->index][class][provider], &members, made))
        return made;
    library->uset_close(made);
    return members;
}

void letters_add_class(uint8_t letters, const struct icu_library *library, struct char_set *set,
                       struct arena *arena, enum char_class class)
{
    if (!letters || class == CLASS_COUNT || !properties[class][ICU]) {
        char_set_add_class(set, arena, class);
        return;
    }
    enum provider provider = letters == 'f' ? FULL : ICU;
    const USet *members = find_members(
        library, class, letters == 's' || letters == LETTERS_ASCII ? SIMPLE : provider);
    for (int32_t i = 0, count = library->uset_getItemCount(members); i < count; i++) {
        UErrorCode status = U_ZERO_ERROR;
        UChar32 first = 0, last = 0;
        library->uset_getItem(members, i, &first, &last, NULL, 0, &status);
        if ((uint32_t)first > letters_last_cased(letters))
            break;
        char_set_add(set, arena, (uint32_t)first, (uint32_t)last);
    }
}
