/* language.h: the regconfig and regdictionary types, which name text search configurations and
 * dictionaries.
 *
 * The names of built-in ones (language.def) are parsed and printed without a catalog, so this works
 * on any node that runs a plan fragment. User-defined ones are resolved through type_env.names.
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
    const char *name; /* The name of both the configuration and the Snowball stemmer. */
    uint32_t config, dictionary;
    const char *dictionary_name;
    bool ascii_is_english;
};

extern const struct language languages[LANGUAGE_COUNT];
/* Returns the built-in language whose configuration or dictionary has this OID, or NULL if there is
 * none. */
const struct language *language_of(uint32_t oid);

#endif
