/* jsonpath.h: paths of SQL/JSON: their syntax.
 *
 * A value of the type is its text as PostgreSQL prints it, which reads back to the same tree. Who
 * follows a path (func/json/json_path.h) parses it once for all the rows it is the same for.
 *
 * A tree is a node and the steps that follow it: `$.a[1]` is ROOT, KEY, SUBSCRIPTS by `next`.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_JSONPATH_H
#define CAIRN_TYPES_TYPE_MODULE_JSONPATH_H

#include "types/type/jsonb.h"
#include "types/type/type_module.h"

enum path_kind {
#define PATH(NAME, ...) PATH_##NAME,
#include "types/type/module/jsonpath.def"
#undef PATH
    PATH_KIND_COUNT
};
/* What a kind is; those up to PATH_IS_SIGN are operators, which bind closer in this order. */
enum path_class {
    PATH_IS_OR,
    PATH_IS_AND,
    PATH_IS_COMPARISON,
    PATH_IS_SUM,
    PATH_IS_PRODUCT,
    PATH_IS_SIGN,
    PATH_IS_PREDICATE,
    PATH_IS_VALUE,
    PATH_IS_STEP,
    PATH_IS_METHOD,
};
struct path_kind_info {
    const char *text;
    enum path_class class;
};
extern const struct path_kind_info path_kinds[PATH_KIND_COUNT];

/* Is its value true, false or unknown? */
static inline bool path_is_predicate(enum path_kind kind)
{
    return path_kinds[kind].class <= PATH_IS_COMPARISON ||
           path_kinds[kind].class == PATH_IS_PREDICATE;
}

#define PATH_REGEX_FLAGS "ismxq" /* bit i of `flags` is letter i */
#define PATH_LAST_LEVEL UINT32_MAX

struct path_node {
    enum path_kind kind;
    struct path_node *left, *right; /* operands; one alone is `left`. Of a RANGE: from, to */
    struct path_node *next;         /* the next step; of a RANGE the next of its SUBSCRIPTS */
    struct jsonb value;             /* of a LITERAL */
    const char *text;               /* a key, variable, pattern or template */
    uint32_t len;
    uint32_t first, last; /* the levels of DESCEND */
    uint32_t flags;       /* of LIKE_REGEX */
    uint32_t number;      /* of LIKE_REGEX, among the path's */
};

struct jsonpath {
    struct path_node *root;
    bool strict;
    uint32_t n_regexes;
};

/* The tree lies in the arena. 42601 in PostgreSQL's words; 54001. */
int jsonpath_parse(const char *text, size_t len, struct arena *arena, struct jsonpath *out,
                   struct err *err) MUST_CHECK;

#endif
