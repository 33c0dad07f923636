/* plpgsql_setting.h: validates and reads the settings whose names begin with "plpgsql.". They are
 * stored with the session's custom parameters. */
#ifndef CAIRN_SERVER_SESSION_PLPGSQL_SETTING_H
#define CAIRN_SERVER_SESSION_PLPGSQL_SETTING_H

#include <stdint.h>

#include "base/err.h"

enum plpgsql_check {
    PLPGSQL_SHADOWED_VARIABLES = 1,
    PLPGSQL_TOO_MANY_ROWS = 2,
    PLPGSQL_STRICT_MULTI_ASSIGNMENT = 4,
};

/* The parsed PL/pgSQL settings. A zeroed struct holds the defaults. */
struct plpgsql_settings {
    uint8_t extra_errors, extra_warnings; /* Bit sets of enum plpgsql_check. */
    uint8_t conflict;                     /* An enum pl_conflict. */
    bool skips_asserts, print_strict_params;
};

/* Parses one parameter into *out. A name without the prefix "plpgsql." is ignored, and an empty
 * value means the default, as after RESET. Fails with invalid_parameter_value (22023) for a bad
 * value and with invalid_name (42602) for an unknown name. */
int plpgsql_setting_read(const char *name, const char *value, struct plpgsql_settings *out,
                         struct err *err) MUST_CHECK;

#endif
