/* host_names.h: splits a qualified name that is given as a string. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_NAMES_H
#define CAIRN_SERVER_BUILTIN_HOST_NAMES_H

#include "base/arena.h"
#include "base/err.h"

struct host_name {
    uint32_t n;           /* 1.. */
    const char *parts[5]; /* the last one is the object's name */
};
/* Splits what SQL reads as a.b."C"; 42602 when malformed. text ends with a NUL. */
int host_name_split(const char *text, struct arena *arena, struct host_name *name,
                    struct err *err) MUST_CHECK;

#endif
