/* build_replication_int.h: builds the statements that define publications and subscriptions. */
#ifndef CAIRN_PARSER_BUILD_REPLICATION_INT_H
#define CAIRN_PARSER_BUILD_REPLICATION_INT_H

#include "parser/build_int.h"

/* Appends an item without TABLE or TABLES IN SCHEMA, which has the kind of the previous item. */
struct ast_list *build_publication_items(struct parse_state *ps, struct ast_list *items,
                                         struct ast_publication_item *item);
/* The value of `verb` is an enum ast_replication_action. */
struct ast_node *build_publication(struct parse_state *ps, struct parse_token verb,
                                   const char *name, struct ast_list *items,
                                   struct ast_list *options);
struct ast_node *build_subscription(struct parse_state *ps, struct parse_token verb,
                                    const char *name, const char *connection,
                                    struct ast_list *publications, struct ast_list *options);

#endif
