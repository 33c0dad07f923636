/* input_error.h: tells the errors that a bad value causes from all others. */
#ifndef CAIRN_TYPES_FUNC_INPUT_ERROR_H
#define CAIRN_TYPES_FUNC_INPUT_ERROR_H

#include <string.h>

#include "base/err.h"

/* Returns true if `rc`, the result of a type's input function or of a domain's checks, means that
 * the value is invalid. A cancellation, a lack of memory or a missing privilege does not. */
static inline bool input_error_is_soft(int rc)
{
    const char *state = err_sqlstate(rc);
    return strncmp(state, "22", 2) == 0 || strncmp(state, "23", 2) == 0 ||
           rc == ERR_INVALID_SCHEMA_NAME ||
           (strncmp(state, "42", 2) == 0 && rc != ERR_INSUFFICIENT_PRIVILEGE);
}

#endif
