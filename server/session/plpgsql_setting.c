/* plpgsql_setting.c: parses the values of the plpgsql.* settings. */
#include "server/session/plpgsql_setting.h"

#include <string.h>
#include <strings.h>

#include "parser/pl.h"
#include "types/type/scalar/scalar_io.h"

static const char prefix[] = "plpgsql.";

static bool is_word(const char *at, size_t len, const char *word)
{
    return strlen(word) == len && strncasecmp(at, word, len) == 0;
}

static int read_checks(const char *name, const char *value, uint8_t *out, struct err *err)
{
    static const char *const checks[] = {"shadowed_variables", "too_many_rows",
                                         "strict_multi_assignment"};
    enum { N_CHECKS = sizeof checks / sizeof *checks };
    *out = strcasecmp(value, "all") == 0 ? (1 << N_CHECKS) - 1 : 0;
    if (*out || strcasecmp(value, "none") == 0)
        return 0;
    for (const char *at = value; *(at += strspn(at, ", \t\""));) {
        size_t len = strcspn(at, ", \t\""), i = 0;
        while (i < N_CHECKS && !is_word(at, len, checks[i]))
            i++;
        if (i == N_CHECKS) {
            err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%s\"",
                    name, value);
            return err_detail(err, "Unrecognized key word: \"%.*s\".", err_shown(len), at);
        }
        *out |= 1 << i;
        at += len;
    }
    return 0;
}

/* Parses a Boolean setting, and sets *differs if its value is not the default `by_default`. */
static int read_truth(const char *name, const char *value, bool by_default, bool *differs,
                      struct err *err)
{
    bool truth = by_default;
    if (*value && scalar_bool_in(value, strlen(value), &truth, err))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "parameter \"%s\" requires a Boolean value", name);
    *differs = truth != by_default;
    return 0;
}

static int read_conflict(const char *name, const char *value, uint8_t *out, struct err *err)
{
    *out = strcasecmp(value, "use_variable") == 0 ? PL_CONFLICT_VARIABLE
           : strcasecmp(value, "use_column") == 0 ? PL_CONFLICT_COLUMN
                                                  : PL_CONFLICT_ERROR;
    if (*out != PL_CONFLICT_ERROR || !*value || strcasecmp(value, "error") == 0)
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%s\"", name,
            value);
    return err_hint(err, "Available values: error, use_variable, use_column.");
}

int plpgsql_setting_read(const char *name, const char *value, struct plpgsql_settings *out,
                         struct err *err)
{
    if (strncasecmp(name, prefix, sizeof prefix - 1) != 0)
        return 0;
    const char *own = name + sizeof prefix - 1;
    if (strcasecmp(own, "extra_errors") == 0)
        return read_checks(name, value, &out->extra_errors, err);
    if (strcasecmp(own, "extra_warnings") == 0)
        return read_checks(name, value, &out->extra_warnings, err);
    if (strcasecmp(own, "check_asserts") == 0)
        return read_truth(name, value, true, &out->skips_asserts, err);
    if (strcasecmp(own, "print_strict_params") == 0)
        return read_truth(name, value, false, &out->print_strict_params, err);
    if (strcasecmp(own, "variable_conflict") == 0)
        return read_conflict(name, value, &out->conflict, err);
    return err_set(err, ERR_INVALID_NAME, "invalid configuration parameter name \"%s\"", name);
}
