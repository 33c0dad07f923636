/* object_name.c: generates the names of objects that the user has not named. */
#include "planner/catalog/object_name.h"

#include <string.h>

#include "base/utf8.h"

const char *object_name_make(struct arena *arena, const char *a, const char *b, const char *label)
{
    size_t room = 63 - (label ? strlen(label) + 1 : 0) - (b && *b ? 1 : 0);
    size_t na = strlen(a), nb = b ? strlen(b) : 0;
    while (na + nb > room) {
        if (na > nb)
            na--;
        else
            nb--;
    }
    na = utf8_cut(a, strlen(a), na);
    nb = b ? utf8_cut(b, strlen(b), nb) : 0;
    return arena_printf(arena, "%.*s%s%.*s%s%s", (int)na, a, b && *b ? "_" : "", (int)nb,
                        b ? b : "", label ? "_" : "", label ? label : "");
}
