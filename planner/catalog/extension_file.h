/* extension_file.h: the installed control and script files, and the versions that they define.
 *
 * Each file is an object of CLASS_EXTENSION_FILE that all databases share. The object has the name
 * of the extension, and the rest of the file's name is its signature:
 *
 *     .control            the primary control file
 *     --1.0.control       the secondary control file of version 1.0
 *     --1.0.sql           the script that creates version 1.0
 *     --1.0--1.1.sql      the script that updates version 1.0 to 1.1
 *
 * The attribute "text" holds the contents in UTF-8.
 *
 * Installed files hide an extension of the same name that a later release has built in.
 */
#ifndef CAIRN_PLANNER_CATALOG_EXTENSION_FILE_H
#define CAIRN_PLANNER_CATALOG_EXTENSION_FILE_H

#include "planner/catalog/extension_control.h"

struct extension_file_name {
    const char *from; /* The version that an update script starts from, or NULL. */
    const char *to;   /* It is NULL for the primary control file. */
    bool is_script;
};

/* Returns false if `suffix` has none of the forms above. */
bool extension_file_split(const char *suffix, struct arena *arena, struct extension_file_name *out);
/* Iterates over the installed files of an extension. Set *at to 0 before the first call. */
const struct cat_object *extension_file_next_installed(const struct catalog_view *v,
                                                       const char *name, uint64_t *at);
bool extension_file_is_installed(const struct catalog_view *v, const char *name);
/* Returns whether CREATE EXTENSION with this name means a compiled-in extension. An existing
 * extension keeps its kind, which cat_extension_number tells. */
bool extension_is_built_in(const struct catalog_view *v, const char *name);
/* Returns NULL if there is no such file. */
const struct cat_object *extension_file_find(const struct catalog_view *v, const char *name,
                                             const char *suffix);
const char *extension_file_text(const struct cat_object *file);
/* Reads the primary control file, and then that of `version` unless it is NULL. Fails with
 * feature_not_supported (0A000) if the extension is not installed. */
int extension_file_control(const struct catalog_view *v, const char *name, const char *version,
                           struct arena *arena, struct extension_control *out,
                           struct err *err) MUST_CHECK;

/* A node in the graph whose edges are the update scripts. */
struct extension_version {
    struct extension_version *next; /* The list of all versions is sorted by name. */
    const char *name;
    bool has_script; /* A script creates this version directly. */
    struct extension_update *updates;
    /* The state of the last search. */
    struct extension_version *previous, *queued;
    uint32_t path_count;
};

/* Returns the versions that the scripts of an extension mention. Nothing in the list points into
 * the catalog. */
struct extension_version *extension_file_versions(const struct catalog_view *v, const char *name,
                                                  struct arena *arena);
/* Returns the shortest sequence of versions that starts with `from` and ends with `to`, or an empty
 * one. If `from` is NULL, it starts with a version that a script creates. Ties are broken as in
 * PostgreSQL. */
struct cat_texts extension_file_path(struct extension_version *all, const char *from,
                                     const char *to, struct arena *arena);

#endif
