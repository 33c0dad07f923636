/* option.c: checks and reads options. */
#include "extensions/postgres_fdw/option.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/sqlstate.h"

enum place { SERVER = 1, MAPPING = 2, TABLE = 4, COLUMN = 8 };
enum form { TEXT, BOOLEAN, COUNT, COST, SAMPLING, ONLY_FALSE };

/* The options that are not libpq's. A hint changes no result, and has no effect here. */
static const struct option {
    const char *name;
    int places;
    enum form form;
} options[] = {
    {"schema_name", TABLE, TEXT},
    {"table_name", TABLE, TEXT},
    {"column_name", COLUMN, TEXT},
    {"updatable", SERVER | TABLE, BOOLEAN},
    {"truncatable", SERVER | TABLE, BOOLEAN},
    {"fetch_size", SERVER | TABLE, COUNT},
    {"batch_size", SERVER | TABLE, COUNT},
    {"keep_connections", SERVER, BOOLEAN},
    {"password_required", MAPPING, BOOLEAN},
    {"use_scram_passthrough", SERVER | MAPPING, ONLY_FALSE},
    /* The rest are hints. */
    {"use_remote_estimate", SERVER | TABLE, BOOLEAN},
    {"fdw_startup_cost", SERVER, COST},
    {"fdw_tuple_cost", SERVER, COST},
    {"analyze_sampling", SERVER | TABLE, SAMPLING},
    {"extensions", SERVER, TEXT},
    {"async_capable", SERVER | TABLE, BOOLEAN},
    {"parallel_commit", SERVER, BOOLEAN},
    {"parallel_abort", SERVER, BOOLEAN},
};

/* Returns whether `word` is one of the words of `list`, each of which ends with a space. */
static bool is_among(const char *word, const char *list)
{
    for (size_t len; *list; list += len + 1) {
        len = strcspn(list, " ");
        if (strlen(word) == len && memcmp(list, word, len) == 0)
            return true;
    }
    return false;
}

static int places_of_keyword(const char *name)
{
    if (!conninfo_is_keyword(name) ||
        is_among(name, "replication client_encoding fallback_application_name sslkeylogfile "
                       "scram_client_key scram_server_key ") ||
        strncmp(name, "oauth_", strlen("oauth_")) == 0)
        return 0;
    return is_among(name, "user password sslpassword ")      ? MAPPING
           : is_among(name, "sslcert sslkey gssdelegation ") ? SERVER | MAPPING
                                                             : SERVER;
}

int fdw_option_parse_bool(const char *name, const char *value, bool *out, struct err *err)
{
    bool is_true = !strcasecmp(value, "true") || !strcasecmp(value, "on");
    if (!is_true && strcasecmp(value, "false") != 0 && strcasecmp(value, "off") != 0)
        return err_set(err, ERR_SYNTAX_ERROR, "%s requires a Boolean value", name);
    *out = is_true;
    return 0;
}

static int check_number(const struct option *option, const char *value, struct err *err)
{
    char *end;
    bool is_count = option->form == COUNT;
    double number = strtod(value, &end);
    if (end == value || end[strspn(end, " ")] || !isfinite(number) ||
        (is_count && fabs(number) > INT32_MAX))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for %s option \"%s\": %s",
                       is_count ? "integer" : "floating point", option->name, value);
    if (is_count ? rint(number) > 0 : number >= 0)
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "\"%s\" must be %s zero", option->name,
                   is_count ? "an integer value greater than"
                            : "a floating point value greater than or equal to");
}

static int check_value(const struct option *option, const char *value, struct err *err)
{
    bool is_true = false;
    if (option->form == COUNT || option->form == COST)
        return check_number(option, value, err);
    if (option->form == SAMPLING && !is_among(value, "off auto random system bernoulli "))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "invalid value for string option \"%s\": %s", option->name, value);
    if ((option->form == BOOLEAN || option->form == ONLY_FALSE) &&
        fdw_option_parse_bool(option->name, value, &is_true, err))
        return err->code;
    if (option->form == ONLY_FALSE && is_true)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "option \"%s\" is not supported",
                       option->name);
    return 0;
}

/* Only a superuser may waive the password, or name a file of the node. */
static int check_unprivileged(const char *name, const char *value, struct err *err)
{
    bool is_required = true;
    if (strcmp(name, "password_required") == 0 &&
        !fdw_option_parse_bool(name, value, &is_required, err) && !is_required) {
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "password_required=false is superuser-only");
        return err_hint(err, "User mappings with the password_required option set to false may "
                             "only be created or modified by the superuser.");
    }
    if (!is_among(name, "sslcert sslkey ") &&
        (strcmp(name, "sslrootcert") != 0 || strcmp(value, "system") == 0))
        return 0;
    err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "%s is superuser-only", name);
    return err_hint(err, "An object with an option that names a file may only be created or "
                         "modified by the superuser.");
}

static const char *name_of(const char *item, struct arena *arena, const char **value)
{
    size_t len = strcspn(item, "=");
    *value = item + len + (item[len] != 0);
    return arena_strndup(arena, item, len);
}

static const struct option *find_option(const char *name)
{
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (strcmp(options[i].name, name) == 0)
            return &options[i];
    return NULL;
}

int fdw_option_check(const char *item, uint32_t catalog, bool is_superuser, struct arena *arena,
                     struct err *err)
{
    enum { PG_ATTRIBUTE = 1249, PG_FOREIGN_SERVER = 1417, PG_USER_MAPPING = 1418 };
    enum { PG_FOREIGN_TABLE = 3118 };
    const char *value, *name = name_of(item, arena, &value);
    const struct option *option = find_option(name);
    int place = catalog == PG_FOREIGN_SERVER  ? SERVER
                : catalog == PG_USER_MAPPING  ? MAPPING
                : catalog == PG_FOREIGN_TABLE ? TABLE
                : catalog == PG_ATTRIBUTE     ? COLUMN
                                              : 0;
    int places = option ? option->places : places_of_keyword(name);
    if (!(places & place)) {
        err_set(err, sqlstate_code("HV00D"), "invalid option \"%s\"", name);
        if (!places)
            return err->code;
        return err_hint(err, "This option belongs to a %s.",
                        places & SERVER    ? "server"
                        : places & MAPPING ? "user mapping"
                        : places & TABLE   ? "foreign table"
                                           : "column");
    }
    struct conninfo info;
    conninfo_init(&info);
    if (option ? check_value(option, value, err) : conninfo_set(&info, name, value, arena, err))
        return err->code;
    return is_superuser ? 0 : check_unprivileged(name, value, err);
}

static const char *find_value(const struct cat_object *object, const struct cat_object *server,
                              const char *name)
{
    const char *value = foreign_option(&object->foreign->options, name);
    return value || !server ? value : foreign_option(&server->foreign->options, name);
}

bool fdw_option_bool(const struct cat_object *object, const struct cat_object *server,
                     const char *name, bool otherwise)
{
    const char *value = find_value(object, server, name);
    bool is_true = false;
    return value && !fdw_option_parse_bool(name, value, &is_true, NULL) ? is_true : otherwise;
}

uint32_t fdw_option_count(const struct cat_object *object, const struct cat_object *server,
                          const char *name, uint32_t otherwise)
{
    const char *value = find_value(object, server, name);
    double number = value ? rint(strtod(value, NULL)) : 0;
    return number >= 1 && number <= INT32_MAX ? (uint32_t)number : otherwise;
}

int fdw_option_conninfo(const struct cat_object *server, const struct cat_object *mapping,
                        struct arena *arena, struct conninfo *out, struct err *err)
{
    const struct cat_texts *lists[] = {&server->foreign->options, &mapping->foreign->options};
    conninfo_init(out);
    for (int k = 0; k < 2; k++)
        for (uint32_t i = 0; i < lists[k]->n; i++) {
            const char *value, *name = name_of(lists[k]->items[i], arena, &value);
            if (places_of_keyword(name) && conninfo_set(out, name, value, arena, err))
                return err->code;
        }
    return conninfo_finish(out, err);
}
