/* extension_control.h: parses PostgreSQL's control files, which describe an extension. */
#ifndef CAIRN_PLANNER_CATALOG_EXTENSION_CONTROL_H
#define CAIRN_PLANNER_CATALOG_EXTENSION_CONTROL_H

#include "planner/catalog/catalog.h"

/* The parameters of a control file. A text that the file does not set is NULL. */
struct extension_control {
    const char *default_version, *comment, *schema, *module_pathname;
    struct cat_texts required, no_relocate; /* The names of other extensions. */
    int charset;                            /* The encoding of the script files. */
    bool is_relocatable, needs_superuser, is_trusted;
};

struct extension_control extension_control_defaults(void);
/* Overrides the parameters in *control with those in `text`. A file with "--" in its name is the
 * secondary control file of one version. Fails with syntax_error (42601) or, for a wrong value,
 * with invalid_parameter_value (22023). */
int extension_control_parse(const char *file_name, const char *text, struct arena *arena,
                            struct extension_control *control, struct err *err) MUST_CHECK;
/* These functions fail with invalid_parameter_value if the name cannot be part of a file name. */
int extension_control_check_name(const char *name, struct err *err) MUST_CHECK;
int extension_control_check_version(const char *version, struct err *err) MUST_CHECK;

#endif
