/* jsonpath.h: the syntax of SQL/JSON path expressions.
 *
 * A jsonpath value is stored as the text that PostgreSQL would print for it, which parses back to
 * the same tree. The evaluator (func/json/json_path.h) parses a path once and reuses the tree for
 * all rows with the same path.
 *
 * A path is a node followed by a list of steps. For example, `$.a[1]` is the nodes ROOT, KEY and
 * SUBSCRIPTS, linked through `next`.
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
/* The syntactic class of a node kind. The classes up to PATH_IS_SIGN are operators, in order of
 * increasing precedence. */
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

/* Returns true if nodes of this kind evaluate to true, false or unknown. */
static inline bool path_is_predicate(enum path_kind kind)
{
    return path_kinds[kind].class <= PATH_IS_COMPARISON ||
           path_kinds[kind].class == PATH_IS_PREDICATE;
}

#define PATH_REGEX_FLAGS "ismxq" /* Bit i of path_node.flags stands for letter i of this string. */
#define PATH_LAST_LEVEL UINT32_MAX

struct path_node {
    enum path_kind kind;
    /* The operands. A unary node uses only `left`. For a RANGE, they are the lower and upper
     * subscript. For a method, they are its numeric arguments. */
    struct path_node *left, *right;
    /* The next step. For a RANGE, the next range of the same SUBSCRIPTS node. */
    struct path_node *next;
    struct jsonb value; /* The value of a LITERAL. */
    const char *text;   /* The key, variable name, regex pattern or datetime template. */
    uint32_t len;
    uint32_t first, last; /* The range of levels for DESCEND (the .** accessor). */
    uint32_t flags;       /* The regex flags of a LIKE_REGEX node. */
    uint32_t number;      /* The index of a LIKE_REGEX node among the path's regular expressions. */
};

struct jsonpath {
    struct path_node *root;
    bool strict;
    bool is_for_index;   /* A zero byte followed the text (planner/bind/datetime_path.h). */
    const char *letters; /* The rules for the tags of the regular expressions, or NULL. */
    uint32_t n_regexes;
};

/* Parses a jsonpath into a tree allocated in `arena`. Fails with syntax_error (42601), using
 * PostgreSQL's messages, or with statement_too_complex (54001). */
int jsonpath_parse(const char *text, size_t len, struct arena *arena, struct jsonpath *out,
                   struct err *err) MUST_CHECK;

#endif
