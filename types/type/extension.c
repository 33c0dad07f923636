/* Lookup of compiled-in extensions by OID and by name. */
#include "types/type/extension.h"

#include <string.h>

static const struct extension extensions[] = {
#define EXTENSION(first, last, name, version, version_18, comment, ...)                            \
    {first, name, version, comment, version_18, last},
#include "types/builtin/extension.def"
#undef EXTENSION
};
enum { N_EXTENSIONS = sizeof extensions / sizeof *extensions };

const struct extension *extension_table(uint32_t *count)
{
    *count = N_EXTENSIONS;
    return extensions;
}

const struct extension *extension_of(uint32_t oid)
{
    for (uint32_t i = N_EXTENSIONS; extension_has(oid) && i-- > 0;)
        if (extensions[i].number <= oid)
            return oid <= extensions[i].last_oid ? &extensions[i] : NULL;
    return NULL;
}

uint32_t extension_number_of(uint32_t oid)
{
    const struct extension *x = extension_of(oid);
    return x ? x->number : 0;
}

const struct extension *extension_named(const char *name)
{
    for (uint32_t i = 0; i < N_EXTENSIONS; i++)
        if (strcmp(extensions[i].name, name) == 0)
            return &extensions[i];
    return NULL;
}
