/* extension_depends.c: reads and writes the attributes of DEPENDS ON EXTENSION. */
#include "planner/catalog/extension_depends.h"

#include <stdlib.h>
#include <string.h>

#include "planner/catalog/collation.h"

static bool take_dependent(const struct cat_object *obj, struct extension_depends *at)
{
    while (at->rest && *at->rest == ' ') {
        char *end;
        at->oid = (uint32_t)strtoul(at->rest + 1, &end, 10);
        at->rest = end;
        at->index = NULL;
        for (uint32_t i = 0; obj->relation && i < obj->relation->n_indexes; i++)
            if (obj->relation->indexes[i].oid == at->oid)
                at->index = &obj->relation->indexes[i];
        if (at->index || at->oid == obj->oid)
            return true;
    }
    return false;
}

bool extension_depends_next(const struct cat_object *obj, struct extension_depends *at)
{
    const size_t len = strlen(EXTENSION_DEPENDS_PREFIX);
    while (!take_dependent(obj, at)) {
        if (at->next_attribute == obj->n_settings ||
            !(obj->relation || obj->function || obj->trigger))
            return false;
        const struct cat_setting *attribute = &obj->settings[at->next_attribute++];
        if (strncmp(attribute->name, EXTENSION_DEPENDS_PREFIX, len) == 0) {
            at->extension = attribute->name + len;
            at->rest = attribute->value;
        }
    }
    return true;
}

void extension_depends_set(struct cat_object *obj, uint32_t oid, const char *extension,
                           bool is_dependent)
{
    struct buf list = {0};
    for (struct extension_depends at = {0}; extension_depends_next(obj, &at);)
        if (at.oid != oid && strcmp(at.extension, extension) == 0)
            buf_printf(&list, " %u", at.oid);
    if (is_dependent)
        buf_printf(&list, " %u", oid);
    cat_set_attribute(obj, arena_printf(obj->arena, EXTENSION_DEPENDS_PREFIX "%s", extension),
                      list.len ? buf_text(&list) : NULL);
    buf_done(&list);
}
