/* extension_bundled.c: the control files and scripts in extensions/, which the build embeds. */
#include "planner/catalog/extension_bundled.h"

#include <stdlib.h>
#include <string.h>

#include "base/cluster_version.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/extension_member.h"

static const struct {
    struct cat_object object;
    const char *text;
} files[] = {
#define BUNDLED_FILE(extension, suffix, text) {{.name = (extension), .signature = (suffix)}, text},
#include "types/builtin/file.def"
#undef BUNDLED_FILE
};
enum { FILE_COUNT = sizeof files / sizeof *files };

const struct cat_object *extension_bundled_next(const char *name, uint64_t *at)
{
    while (*at < FILE_COUNT) {
        const struct cat_object *file = &files[(*at)++].object;
        if (!name || strcmp(file->name, name) == 0)
            return file;
    }
    return NULL;
}

bool extension_is_bundled(const char *name)
{
    return extension_bundled_next(name, &(uint64_t){0});
}

uint32_t extension_bundled_version(const char *name)
{
    static const char prefix[] = "# cluster version ";
    const struct cat_object *control = extension_bundled_next(name, &(uint64_t){0});
    const char *text = extension_bundled_text(control);
    bool is_stated = text && strncmp(text, prefix, strlen(prefix)) == 0;
    return is_stated ? (uint32_t)strtoul(text + strlen(prefix), NULL, 10) : RPC_LEVEL;
}

bool extension_is_relocatable(const struct cat_object *extension)
{
    if (extension_script_version(extension))
        return cat_attribute(extension, "relocatable") != NULL;
    return !extension_is_bundled(extension->name);
}

const char *extension_bundled_text(const struct cat_object *file)
{
    for (size_t i = 0; i < FILE_COUNT; i++)
        if (file == &files[i].object)
            return files[i].text;
    return NULL;
}
