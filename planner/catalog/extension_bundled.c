/* extension_bundled.c: embeds the scripts of this folder, and defines their control files. */
#include "planner/catalog/extension_bundled.h"

#include <string.h>

/* A compiler cache does not see the embedded files, hence this mark: ccache:disable */
#define EMBED(name)                                                                                \
    __asm__(".pushsection .rodata\n"                                                               \
            ".global extension_bundled_" #name "\n"                                                \
            "extension_bundled_" #name ":\n"                                                       \
            ".incbin \"planner/catalog/" #name ".sql\"\n"                                          \
            ".byte 0\n"                                                                            \
            ".popsection");                                                                        \
    extern const char extension_bundled_##name[]

EMBED(earthdistance);
EMBED(lo);
EMBED(moddatetime);
EMBED(pgstattuple);
EMBED(tablefunc);

static const struct {
    struct cat_object object;
    const char *text;
} files[] = {
    {{.name = "earthdistance", .signature = ".control"},
     "comment = 'calculate great-circle distances on the surface of the Earth'\n"
     "default_version = '1.1'\nrelocatable = true\nrequires = 'cube'\n"},
    {{.name = "earthdistance", .signature = "--1.1.sql"}, extension_bundled_earthdistance},
    {{.name = "lo", .signature = ".control"},
     "comment = 'Large Object maintenance'\n"
     "default_version = '1.1'\nrelocatable = true\ntrusted = true\n"},
    {{.name = "lo", .signature = "--1.1.sql"}, extension_bundled_lo},
    {{.name = "moddatetime", .signature = ".control"},
     "comment = 'functions for tracking last modification time'\n"
     "default_version = '1.0'\nrelocatable = true\n"},
    {{.name = "moddatetime", .signature = "--1.0.sql"}, extension_bundled_moddatetime},
    {{.name = "pgstattuple", .signature = ".control"},
     "comment = 'show tuple-level statistics'\ndefault_version = '1.5'\nrelocatable = true\n"},
    {{.name = "pgstattuple", .signature = "--1.5.sql"}, extension_bundled_pgstattuple},
    {{.name = "tablefunc", .signature = ".control"},
     "comment = 'functions that manipulate whole tables, including crosstab'\n"
     "default_version = '1.0'\nrelocatable = true\ntrusted = true\n"},
    {{.name = "tablefunc", .signature = "--1.0.sql"}, extension_bundled_tablefunc},
    {{.name = "tsm_system_rows", .signature = ".control"},
     "comment = 'TABLESAMPLE method which accepts number of rows as a limit'\n"
     "default_version = '1.0'\nrelocatable = true\ntrusted = true\n"},
    /* It has no members. The binder offers the method where the extension exists. */
    {{.name = "tsm_system_rows", .signature = "--1.0.sql"}, "\n"},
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

const char *extension_bundled_text(const struct cat_object *file)
{
    for (size_t i = 0; i < FILE_COUNT; i++)
        if (file == &files[i].object)
            return files[i].text;
    return NULL;
}
