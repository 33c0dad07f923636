/* bound_sql.h: converts stored expressions and queries ("bound text", see catalog.h) back to SQL
 * with current names.
 *
 * The stored text is parsed, and its OID and column number markers are replaced by names.
 * pg_get_expr and pg_get_viewdef are built on this.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_BOUND_SQL_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_BOUND_SQL_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

enum { BOUND_ANALYSIS_BYTES_MAX = 32 << 20 };

struct bound_column {
    uint32_t relation;
    int32_t attnum;
};

struct view_columns {
    uint32_t n_read;
    struct bound_column *read;    /* The columns that the view's own query names. */
    struct bound_column *origins; /* For each output, the column that it copies, or zeros. */
};

/* What only the binder, which lies above the catalog, can say about a stored text. */
struct bound_analyzer {
    /* Rewrites *tree for ast_print_canonical. `owner` is its table, domain, rule or routine, or
     * NULL. `casts` is the list of its casts, or NULL. Sets *tree to NULL if no text would keep
     * the meaning in a dump. */
    int (*canonicalize)(const struct catalog_view *view, const struct cat_object *owner,
                        const char *casts, struct ast_node **tree, struct arena *arena,
                        struct err *err);
    int (*find_columns)(const struct catalog_view *view, const struct cat_object *obj,
                        struct arena *arena, struct view_columns *out, struct err *err);
    /* The comparison of roles by which the binder ranks functions (bind/displacement.h). */
    bool (*has_more_rights)(const struct catalog_view *view, uint32_t role, uint32_t other);
};

/* A stored text as a syntax tree with current names. */
struct shown_tree {
    struct ast_node *root;
    bool is_canonical;
};

/* Parses a stored expression or query. The tree is canonical if the view has an analyzer and the
 * text can be bound in the context of `owner_oid`, which is its table, view or domain, or 0.
 * Otherwise the tree keeps the stored form, which has the same meaning. */
int bound_to_tree(const struct catalog_view *view, const char *bound, uint32_t owner_oid,
                  bool is_query, struct arena *arena, struct shown_tree *out,
                  struct err *err) MUST_CHECK;
/* Prints such a tree, or a part of it, as pg_get_expr or pg_get_viewdef does. */
const char *bound_print(struct arena *arena, struct shown_tree tree, bool is_pretty);
/* Returns the stored default of something of type `type`, with a cast if it is a bare literal. */
const char *bound_typed_default(struct arena *arena, const char *bound, uint32_t type);
/* Returns true if the type name is regclass, so that a constant cast to it names a relation. */
bool bound_is_regclass(const struct ast_type_name *type);
/* Returns true if the function is nextval, currval or setval, whose first argument names a
 * relation. */
bool bound_is_sequence_call(const struct ast_list *name);
/* Returns true if the meaning of a literal of this type depends on settings such as TimeZone,
 * DateStyle or search_path. */
bool bound_is_setting_type(uint32_t type);
/* Returns true for an OID alias type whose constants are stored as OIDs, and for its array. */
bool bound_is_alias_type(uint32_t type);
/* Builds the type name node with which stored text refers to `type`. */
struct ast_type_name *bound_type_name(struct arena *arena, uint32_t type);
/* Converts the stored query of the view `obj` to SQL, formatted on several lines. */
int bound_view_to_sql(const struct catalog_view *view, const struct cat_object *obj, bool pretty,
                      struct arena *arena, const char **sql, struct err *err) MUST_CHECK;
/* Converts a stored expression, or a stored query if `is_query` is set, to SQL on one line.
 * `table_oid` is the table whose columns the text refers to, or the view that the query defines, or
 * 0 if there is neither. */
int bound_to_sql(const struct catalog_view *view, const char *bound, uint32_t table_oid,
                 bool is_query, struct arena *arena, const char **sql, struct err *err) MUST_CHECK;

#endif
