/* plpgsql_setting.h: the settings whose names begin with "plpgsql.". They are kept with the user's
 * own parameters; here their values are checked and read. */
#ifndef CAIRN_SERVER_SQL_PLPGSQL_SETTING_H
#define CAIRN_SERVER_SQL_PLPGSQL_SETTING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

enum plpgsql_check {
    PLPGSQL_SHADOWED_VARIABLES = 1,
    PLPGSQL_TOO_MANY_ROWS = 2,
    PLPGSQL_STRICT_MULTI_ASSIGNMENT = 4,
};

/* All zero: as when none is set. */
struct plpgsql_settings {
    uint8_t extra_errors, extra_warnings; /* enum plpgsql_check */
    uint8_t conflict;                     /* enum pl_conflict */
    bool skips_asserts, print_strict_params;
};

/* Takes one parameter into *out; one of another prefix changes nothing. The empty value is that of
 * RESET. 22023, 42602. */
int plpgsql_setting_read(const char *name, const char *value, struct plpgsql_settings *out,
                         struct err *err) MUST_CHECK;

#endif
