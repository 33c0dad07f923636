/* json_path.h: evaluates a jsonpath (see type/module/jsonpath.h) against a jsonb value.
 *
 * Each step transforms a list of items into the next list, so only nested expressions recurse. If a
 * step fails for an item, the results for the preceding items still pass through the remaining
 * steps. The output is therefore what a depth-first search would have found before its first error,
 * which is how the `silent` flag and `exists` in lax mode are defined.
 *
 * json_path.c implements the steps. json_path_value.c implements arithmetic, methods and
 * comparisons.
 */
#ifndef CAIRN_TYPES_FUNC_JSON_JSON_PATH_H
#define CAIRN_TYPES_FUNC_JSON_JSON_PATH_H

#include "types/regex/regex.h"
#include "types/type/module/jsonpath.h"

struct path_item {
    struct jsonb value;
    /* The SQL type of an item produced by .datetime(), or 0. The value of such an item is its ISO
     * text. */
    uint32_t time_type;
};

/* A growable list of items, allocated in the search's arena. */
struct path_items {
    struct path_item *at;
    size_t n, cap;
};

struct path_search {
    const struct jsonpath *path;
    /* The path's n_regexes regular expressions, compiled on first use. The caller must close them.
     */
    struct regex **regexes;
    struct jsonb root;
    /* A jsonb object with the path variables, or a value of length 0 if there are none. */
    struct jsonb variables;
    /* A jsonb object with the type name of each variable that is a date, a time or a number
     * that need not be finite. It may be absent. */
    struct jsonb variable_types;
    /* True if values without a time zone may be compared with values that have one. */
    bool uses_zone;
    const struct type_env *env;
    struct arena *arena;
    struct err *err;
    /* The remaining fields are private to the evaluator. */
    struct path_item current; /* The value of @ in a filter. */
    int64_t last; /* The value of `last`, which is the last index of the innermost array. */
    /* If true, a missing item or an item of the wrong type yields no result instead of an error. */
    bool lenient;
};

struct kern_row;
/* Prepares `s` for the document and the path in the first two arguments of `r`. The call site keeps
 * the parsed path. Defined in kern_jsonpath.c. */
int path_search_init(struct path_search *s, struct kern_row *r, struct err *err) MUST_CHECK;
/* Evaluates the path and stores the resulting items in `out`. On failure, `out` holds the items
 * found before the error. */
int path_search_run(struct path_search *s, struct path_items *out) MUST_CHECK;
/* Returns true if `rc` is an error that the `silent` flag and predicates suppress. */
bool path_error_is_soft(int rc);

/* ---- json_path_value.c ----------------------------------------------------------------------- */

enum path_truth { PATH_FALSE, PATH_TRUE, PATH_UNKNOWN };

int path_items_add(struct path_search *s, struct path_items *list,
                   struct path_item item) MUST_CHECK;
int path_items_add_int(struct path_search *s, struct path_items *list, int64_t n) MUST_CHECK;
/* Applies an arithmetic operator and appends the result to `out`. `right` is NULL for unary plus
 * and minus. */
int path_compute(struct path_search *s, enum path_kind kind, const struct path_items *left,
                 const struct path_items *right, struct path_items *out) MUST_CHECK;
/* Applies an item method, such as .size() or .abs(), to `item` and appends the results to `out`. */
int path_call_method(struct path_search *s, const struct path_node *node, struct path_item item,
                     struct path_items *out) MUST_CHECK;
/* Evaluates a comparison, `starts with` or like_regex on items `a` and `b`. like_regex ignores `b`.
 */
int path_test(struct path_search *s, const struct path_node *node, struct path_item a,
              struct path_item b, enum path_truth *out) MUST_CHECK;

/* ---- json_path_time.c ------------------------------------------------------------------------ */

/* Applies .datetime(), .date(), .time() or a related method to *item. */
int path_convert_time(struct path_search *s, const struct path_node *node,
                      struct path_item *item) MUST_CHECK;
/* Fails with feature_not_supported (0A000) unless the search may use the session's time zone to
 * convert between these types. */
int path_check_zone_use(struct path_search *s, uint32_t from, uint32_t to) MUST_CHECK;

/* ---- json_path_convert.c --------------------------------------------------------------------- */

/* Applies .bigint(), .integer(), .number(), .decimal(), .boolean() or .string() to *item. */
int path_convert(struct path_search *s, const struct path_node *node,
                 struct path_item *item) MUST_CHECK;
/* Reads a method's argument. Returns false if it is out of range for an integer. */
bool path_read_argument(struct path_search *s, const struct path_node *argument, int32_t *out);

#endif
