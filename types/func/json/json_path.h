/* json_path.h: follows a path (type/module/jsonpath.h) through a jsonb value.
 *
 * Each step turns a list of items into the next list, so only nested expressions recurse. When a
 * step fails for an item, what it made of the items before goes on through the later steps: the
 * result is what a search in depth would have found before its first error, which is what `silent`
 * and the lax `exists` are defined by.
 *
 * json_path.c has the steps, json_path_value.c the arithmetic, methods and comparisons.
 */
#ifndef CAIRN_TYPES_FUNC_JSON_JSON_PATH_H
#define CAIRN_TYPES_FUNC_JSON_JSON_PATH_H

#include "types/regex/regex.h"
#include "types/type/module/jsonpath.h"

struct path_item {
    struct jsonb value;
    uint32_t time_type; /* .datetime() made it, of this SQL type; the value is its ISO text */
};

/* A list in the search's arena. */
struct path_items {
    struct path_item *at;
    size_t n, cap;
};

struct path_search {
    const struct jsonpath *path;
    struct regex *
        *regexes; /* [path->n_regexes], compiled when first needed; the caller closes them */
    struct jsonb root;
    struct jsonb variables; /* an object, or no bytes */
    bool uses_zone;         /* times without a zone may be compared with times that have one */
    const struct type_env *env;
    struct arena *arena;
    struct err *err;
    /* Its own: */
    struct path_item current; /* @ */
    int64_t last;             /* of the innermost array */
    bool lenient;             /* what lacks or is of the wrong kind gives no item, and no error */
};

/* `out` has what was found also when it fails. */
int path_search_run(struct path_search *s, struct path_items *out) MUST_CHECK;
/* Is it an error that `silent` and predicates swallow? */
bool path_error_is_soft(int rc);

/* ---- json_path_value.c ----------------------------------------------------------------------- */

enum path_truth { PATH_FALSE, PATH_TRUE, PATH_UNKNOWN };

int path_items_add(struct path_search *s, struct path_items *list,
                   struct path_item item) MUST_CHECK;
int path_items_add_int(struct path_search *s, struct path_items *list, int64_t n) MUST_CHECK;
/* An operator of numbers; a sign has no `right`. */
int path_compute(struct path_search *s, enum path_kind kind, const struct path_items *left,
                 const struct path_items *right, struct path_items *out) MUST_CHECK;
int path_call_method(struct path_search *s, const struct path_node *node, struct path_item item,
                     struct path_items *out) MUST_CHECK;
/* A comparison, `starts with` or like_regex, which does not look at b. */
int path_test(struct path_search *s, const struct path_node *node, struct path_item a,
              struct path_item b, enum path_truth *out) MUST_CHECK;

/* ---- json_path_time.c ------------------------------------------------------------------------ */

/* template NULL: one of ISO's forms. */
int path_read_time(struct path_search *s, const char *template, const char *text,
                   struct path_item *out) MUST_CHECK;

#endif
