/* input_error.h: tells the errors that a bad value causes from all others. */
#ifndef CAIRN_TYPES_FUNC_INPUT_ERROR_H
#define CAIRN_TYPES_FUNC_INPUT_ERROR_H

#include <string.h>

#include "base/err.h"

/* This prefix of an error's source file marks the error as hard. */
#define INPUT_ERROR_HARD "domain check: "

/* Marks an error that was raised while a domain's constraint was being evaluated. A function may
 * have left a statement half done, so only a rollback may recover from the error. */
static inline void input_error_harden(struct err *err)
{
    size_t len = strlen(INPUT_ERROR_HARD);
    memmove(err->file + len, err->file, sizeof err->file - len - 1);
    memcpy(err->file, INPUT_ERROR_HARD, len);
}

/* Returns true if `err`, from a type's input function or a domain's checks, means that the value is
 * invalid. A cancellation, a lack of memory or a missing privilege does not. */
static inline bool input_error_is_soft(const struct err *err)
{
    const char *state = err_sqlstate(err->code);
    if (strncmp(err->file, INPUT_ERROR_HARD, strlen(INPUT_ERROR_HARD)) == 0)
        return false;
    return strncmp(state, "22", 2) == 0 || strncmp(state, "23", 2) == 0 ||
           err->code == ERR_INVALID_SCHEMA_NAME || err->code == ERR_PROGRAM_LIMIT_EXCEEDED ||
           (strncmp(state, "42", 2) == 0 && err->code != ERR_INSUFFICIENT_PRIVILEGE);
}

#endif
