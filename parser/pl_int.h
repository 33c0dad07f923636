/* pl_int.h: the state and helpers shared by the PL/pgSQL parser: tokens, names in scope and
 * embedded SQL.
 *
 * The first error is kept and stops the parse. After it, every token reads as the end of the input.
 * A parsing function therefore need not check whether another one failed, and all loops terminate.
 */
#ifndef CAIRN_PARSER_PL_INT_H
#define CAIRN_PARSER_PL_INT_H

#include "parser/pl.h"
#include "parser/scan_int.h"

struct pl_token {
    int code; /* The scanner's token code, or 0 at the end of the input. */
    uint32_t line;
    bool is_word;   /* True for a keyword or an unquoted identifier. */
    bool is_quoted; /* True for a quoted identifier. */
    struct parse_token t;
};

struct pl_reader {
    struct scan scan;
    struct arena *arena; /* The arena in which the tree is allocated. */
    struct arena scratch;
    struct err *err;
    bool failed;
    const struct pl_head *head;
    struct pl_routine *routine;
    uint32_t var_capacity;
    struct pl_token *tokens; /* All tokens of the body. The last one marks the end of the input. */
    uint32_t n_tokens, at;
    const struct pl_name *scope;
    uint32_t depth;
};

/* ---- pl_read.c ---- */

void pl_begin(struct pl_reader *r, const char *text, size_t len, const struct pl_head *head,
              struct arena *arena, struct pl_routine *out, struct err *err);
int pl_end(struct pl_reader *r);
void pl_scan(struct pl_reader *r);

const struct pl_token *pl_peek(const struct pl_reader *r, uint32_t ahead);
const struct pl_token *pl_next(struct pl_reader *r);
/* Returns true if `token` is one of the space-separated words or symbols in `any`. */
bool pl_is(const struct pl_reader *r, const struct pl_token *token, const char *any);
/* Returns true if the next token is one of the space-separated words or symbols in `any`. */
bool pl_at(const struct pl_reader *r, const char *any);
/* Consumes the next token and returns true if it is one of the words or symbols in `any`. */
bool pl_take(struct pl_reader *r, const char *any);
/* Consumes the next token if it is in `any`, and otherwise records a syntax error. */
void pl_expect(struct pl_reader *r, const char *any);
const char *pl_name(struct pl_reader *r);
/* Records a syntax error of the form `message at or near "token"` for the next token. */
void pl_fail_near(struct pl_reader *r, const char *message);
void pl_fail(struct pl_reader *r, const struct pl_token *at, enum err_code code, const char *fmt,
             ...) PRINTF_LIKE(4, 5);

/* Adds a variable and returns its number. The variable is not in scope until pl_add_name is called.
 */
uint32_t pl_add_var(struct pl_reader *r, const char *name, enum pl_type_kind type);
/* Adds a variable of the built-in type `type`, puts it in scope and returns its number. */
uint32_t pl_add_typed(struct pl_reader *r, const char *name, const char *type);
void pl_add_name(struct pl_reader *r, const char *name, uint32_t var);
void pl_add_label(struct pl_reader *r, const char *name, struct pl_stmt *labelled);

/* Returns the index of the next token outside parentheses and brackets that is in `until`, without
 * consuming any tokens. */
uint32_t pl_find(struct pl_reader *r, const char *until);
/* Describes embedded SQL for pl_make_sql, which checks it with the grammar. The text is the tokens
 * [from, to) between `prefix` and `suffix`, with the tokens [skip, skip_end) left out. */
struct pl_piece {
    const char *prefix, *suffix;
    uint32_t from, to, skip, skip_end;
    bool is_expression;
};
const struct pl_sql *pl_make_sql(struct pl_reader *r, const struct pl_piece *piece);
/* Parses an SQL expression that extends to the next token in `until`. That token is not consumed.
 */
const struct pl_sql *pl_expression(struct pl_reader *r, const char *until);
/* Parses an SQL statement that extends to the next token in `until`. That token is not consumed. */
const struct pl_sql *pl_query(struct pl_reader *r, const char *until);

/* If the next tokens name a variable, stores its number in *var and returns the number of tokens in
 * the name. Otherwise returns 0. Consumes nothing. */
uint32_t pl_var_ahead(const struct pl_reader *r, uint32_t *var);
/* Parses an assignment target: a variable followed by any fields and subscripts. */
struct pl_target *pl_target(struct pl_reader *r);
/* Parses a comma-separated list of assignment targets. */
struct pl_target *pl_targets(struct pl_reader *r);

/* ---- pl_declare.c ---- */

/* Parses the declarations between DECLARE and BEGIN. */
void pl_declarations(struct pl_reader *r);

/* ---- pl_command.c: simple statements ---- */

void pl_command(struct pl_reader *r, struct pl_stmt *stmt);
/* Parses either EXECUTE text [USING ...] or a static query, up to the next token in `until`. */
void pl_any_query(struct pl_reader *r, const char *until, struct pl_query *query);
/* Parses the arguments of the bound cursor `var` and returns them in the order of its parameters.
 */
struct pl_item *pl_cursor_args(struct pl_reader *r, uint32_t var);
/* Parses a condition name or SQLSTATE 'xxxxx' and returns the SQLSTATE. Sets *written to the name
 * or code as it was written. */
const char *pl_condition(struct pl_reader *r, const char **written);

#endif
