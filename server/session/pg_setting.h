/* pg_setting.h: PostgreSQL's settings that have no effect here.
 *
 * Programs set them, dumps set them, tools read them: each is known with its type, unit and range,
 * so that a wrong value is refused as PostgreSQL refuses it, and SHOW gives back what was set.
 * settings.md lists them. The class of a setting decides whether a value can be ignored.
 */
#ifndef CAIRN_SERVER_SESSION_PG_SETTING_H
#define CAIRN_SERVER_SESSION_PG_SETTING_H

#include "base/arena.h"
#include "base/config/pg_version.h"
#include "base/config/setting.h"

/* A category of pg_settings, and the reason why its settings have no effect here. */
struct pg_group {
    const char *name, *no_effect;
};

enum pg_setting_class {
    PG_CLASS_NONE,       /* The setting has an effect, or cannot be changed. */
    PG_CLASS_TUNING,     /* Any value is ignored. No data, access or answer depends on it. */
    PG_CLASS_MEANING,    /* A value other than the default would change answers, and is refused. */
    PG_CLASS_PROTECTION, /* A value is refused unless Cairn gives the protection it asks for. */
    PG_CLASS_LIBRARIES,  /* A library that is not built in is refused, because it may protect. */
    PG_CLASS_NODE,       /* The value must agree with the node's options (config/agreement.h). */
};

struct pg_setting {
    struct setting_info info; /* offset, int_default and real_default are not used */
    const char *context;      /* "user", "sighup", ... */
    const struct pg_group *group;
    const char *boot;
    const char *effect; /* The description of a setting that an extension reads, or NULL. */
    bool is_time_zone;
    uint8_t unlisted_in; /* A bit for each enum pg_version that lacks the setting. */
    enum pg_setting_class class;
    const char *remedy; /* For PG_CLASS_PROTECTION, the hint that says what to use instead. */
    const char *met;    /* The values besides the default that Cairn meets, each between bars. */
};

const struct pg_setting *pg_setting_find(const char *name); /* NULL = none */
/* A few settings that base/config/setting.def lacks are read by name where they matter. Returns the
 * description of such a setting, or NULL. */
const char *pg_setting_effect(const struct pg_setting *p);
/* Returns the reason why setting `name` changes nothing, or NULL. */
const char *pg_setting_why_no_effect(const char *name);
/* Returns the reason why a value for one of pgvector's limits is not followed, or NULL. */
const char *pg_setting_why_not_followed(const char *name, const char *value);
/* The value in its plain form. 22023 invalid, 0A000 for a value that its class refuses. */
int pg_setting_check(const struct pg_setting *p, const char *value, char out[SETTING_TEXT_MAX],
                     struct err *err) MUST_CHECK;

/* Returns whether the library with this name, as LOAD takes it, is built in. */
bool pg_setting_has_library(const char *name);
/* Parses a value of restrict_nonsystem_relation_kind into the bits RESTRICTS_VIEWS and
 * RESTRICTS_FOREIGN_TABLES. Returns -1 if the value is invalid. */
int pg_setting_read_restricted_kinds(const char *value);

struct self_grant {
    bool inherits, sets;
};
/* Parses a value of createrole_self_grant. Fails with invalid_parameter_value (22023). */
int pg_setting_read_self_grant(const char *value, struct self_grant *out,
                               struct err *err) MUST_CHECK;

/* All settings but the user's own, with and without effect, sorted by name. */
struct setting_line {
    const char *name, *doc;
    const struct setting_info *info; /* NULL: no effect */
    const struct pg_setting *pg;     /* NULL: Cairn's own */
};
uint32_t setting_lines(struct arena *arena, enum pg_version version,
                       const struct setting_line **out);
/* Rewrites the value in octal if the setting is a file mode. */
void pg_setting_show_mode(const struct pg_setting *p, char value[SETTING_TEXT_MAX]);
/* Returns true if SET needs a superuser or a grant. The setting may be one of Cairn's own. */
bool pg_setting_is_for_superusers(const char *name);

#endif
