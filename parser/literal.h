/* literal.h: finds the literals of a statement that can be replaced by parameters.
 *
 * literal_scan splits a text into its literals and its template, which is the text with each
 * literal replaced by a marker for its kind. It does not parse and does not allocate per token.
 * literal_mark then uses the statement's syntax tree to decide which literals can be parameters.
 *
 * Invariants:
 * 1. Two texts with the same template consist of the same tokens, except for the values of their
 *    literals. literal_scan refuses any text for which that is not obvious.
 * 2. The roles that literal_mark assigns depend only on the template.
 * 3. A literal becomes a parameter only where its value cannot affect the meaning of the statement
 *    or the types and names of its result: compared with a column in the top-level WHERE clause,
 *    assigned to a column, or combined with a column in an assignment.
 */
#ifndef CAIRN_PARSER_LITERAL_H
#define CAIRN_PARSER_LITERAL_H

#include "base/buf.h"
#include "parser/ast.h"

enum { LITERALS_MAX = 256 };

/* The type that the binder gives to a literal. It is part of the template. */
enum literal_kind : uint8_t { LITERAL_INT4 = 1, LITERAL_INT8, LITERAL_NUMERIC, LITERAL_STRING };

enum literal_role : uint8_t {
    LITERAL_FIXED,   /* The literal stays in the statement. */
    LITERAL_PARAM,   /* The literal becomes a parameter. */
    LITERAL_NEGATED, /* The literal and the minus sign directly before it become a parameter. */
};

struct literal {
    uint32_t start, end; /* Byte offsets in the text, including a string's quotes. */
    enum literal_kind kind;
    enum literal_role role;
    int64_t integer; /* The value of a LITERAL_INT4 or LITERAL_INT8, without its sign. */
};

struct literal_list {
    uint32_t count;
    struct literal *items; /* In the order of the text. */
};

/* The column that a parameter is directly assigned to. */
struct literal_target {
    bool is_assigned;
    const char *column; /* The column's name, or NULL if an INSERT has no column list. */
    uint32_t position;  /* Without a name, the column's position in the row, starting at 0. */
};

/* Lists the literals of `text`, all as LITERAL_FIXED, and appends its template to `template`.
 * Returns false if the text has no literal or more than LITERALS_MAX, or if it contains a dollar
 * sign, a prefixed string or a malformed token. Assumes that standard_conforming_strings is on. */
bool literal_scan(const char *text, uint32_t len, struct arena *arena, struct literal_list *list,
                  struct buf *template);

/* Sets the roles of the literals in `list`. `statement` is the syntax tree of `text`, which starts
 * at byte `offset` of the string that was parsed. The tree is not changed. */
void literal_mark(struct ast_node *statement, const char *text, uint32_t offset,
                  struct literal_list *list);

/* Replaces the literals that are not LITERAL_FIXED by parameters, numbered in the order of the
 * text. `statement` must be a private tree that was parsed from `text` alone. Sets targets[i] for
 * parameter i + 1, and returns the number of literals that it replaced. */
uint32_t literal_replace(struct ast_node *statement, const char *text, struct literal_list *list,
                         struct arena *arena, struct literal_target *targets);

#endif
