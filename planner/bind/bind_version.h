/* bind_version.h: records the newest built-in that the binder chooses for text that will be stored.
 *
 * Stored text has only the names of built-in functions and operators, and omits implicit casts. A
 * node that lacks the chosen overload or cast would fail, or would choose another one.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_VERSION_H
#define CAIRN_PLANNER_BIND_BIND_VERSION_H

#include "types/func/func.h"

struct binder;

struct bind_version {
    uint32_t version;
    const char *noun, *name; /* These describe the object in an error message. */
};

/* Replaces *newest if `version` is higher. The strings must outlive *newest. */
void bind_version_raise(struct bind_version *newest, uint32_t version, const char *noun,
                        const char *name);

/* These functions raise planner_options.newest, if it is set and the text will be stored. */
void bind_version_use_func(const struct binder *b, const struct func_info *func);
void bind_version_use_oper(const struct binder *b, const struct oper_info *oper);
void bind_version_use_cast(const struct binder *b, uint32_t from, uint32_t to);
void bind_version_use_relation(const struct binder *b, uint32_t oid);

#endif
