/* language.h: the configurations and dictionaries of text search: regconfig and regdictionary.
 *
 * The names of those that are compiled in (language.def) are read and printed without a catalog, on
 * whichever node a part of a plan runs. For those of users, type_env.names is asked.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_LANGUAGE_H
#define CAIRN_TYPES_TYPE_MODULE_LANGUAGE_H

#include "types/type/type_module.h"

enum language_id {
#define LANGUAGE(name, ...) LANGUAGE_##name,
#include "types/type/module/language.def"
#undef LANGUAGE
    LANGUAGE_COUNT
};

struct language {
    enum language_id id;
    const char *name; /* of its configuration, and of its stemmer */
    uint32_t config, dictionary;
    const char *dictionary_name;
    bool ascii_is_english;
};

extern const struct language languages[LANGUAGE_COUNT];
/* By the OID of its configuration or of its dictionary; NULL = none. */
const struct language *language_of(uint32_t oid);

#endif
