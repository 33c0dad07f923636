/* pl_int.h: what the files that read PL/pgSQL share: its tokens, the names in scope, pieces of SQL.
 *
 * The first error stays and ends the reading: from then on every token is the end of the input, so
 * a rule need not look at what another one came to, and all loops end.
 */
#ifndef CAIRN_PARSER_PL_INT_H
#define CAIRN_PARSER_PL_INT_H

#include "parser/pl.h"
#include "parser/scan_int.h"

struct pl_token {
    int code; /* 0: the end */
    uint32_t line;
    bool is_word;   /* a keyword, or a name without quotes */
    bool is_quoted; /* a name in quotes */
    struct parse_token t;
};

struct pl_reader {
    struct scan scan;
    struct arena *arena; /* the tree's */
    struct arena scratch;
    struct err *err;
    bool failed;
    const struct pl_head *head;
    struct pl_routine *routine;
    uint32_t var_capacity;
    struct pl_token *tokens; /* the last one is the end */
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
/* Is it one of the words or signs in `any`, which blanks separate? */
bool pl_is(const struct pl_reader *r, const struct pl_token *token, const char *any);
bool pl_at(const struct pl_reader *r, const char *any);
bool pl_take(struct pl_reader *r, const char *any);
void pl_expect(struct pl_reader *r, const char *any);
const char *pl_name(struct pl_reader *r);
/* `message at or near "token"`, of the next one. */
void pl_fail_near(struct pl_reader *r, const char *message);
void pl_fail(struct pl_reader *r, const struct pl_token *at, enum err_code code, const char *fmt,
             ...) PRINTF_LIKE(4, 5);

/* The new variable's number; it is in scope only after pl_add_name. */
uint32_t pl_add_var(struct pl_reader *r, const char *name, enum pl_type_kind type);
uint32_t pl_add_typed(struct pl_reader *r, const char *name, const char *type);
void pl_add_name(struct pl_reader *r, const char *name, uint32_t var);
void pl_add_label(struct pl_reader *r, const char *name, const struct pl_stmt *labelled);

/* The place of the first token from here on, outside of brackets, that is in `until`. */
uint32_t pl_find(struct pl_reader *r, const char *until);
/* Tokens [from, to) behind a prefix, checked by the grammar; [skip, skip_end) of them left out. */
struct pl_piece {
    const char *prefix, *suffix;
    uint32_t from, to, skip, skip_end;
    bool is_expression;
};
const struct pl_sql *pl_make_sql(struct pl_reader *r, const struct pl_piece *piece);
/* Up to the token that is in `until`, which stays. */
const struct pl_sql *pl_expression(struct pl_reader *r, const char *until);
const struct pl_sql *pl_query(struct pl_reader *r, const char *until);

/* Does a variable's name come next? Its number, and how many tokens it has. */
uint32_t pl_var_ahead(const struct pl_reader *r, uint32_t *var);
/* A variable with the fields and subscripts behind it; several of them between commas. */
struct pl_target *pl_target(struct pl_reader *r);
struct pl_target *pl_targets(struct pl_reader *r);

/* ---- pl_declare.c ---- */

/* Behind DECLARE, up to BEGIN. */
void pl_declarations(struct pl_reader *r);

/* ---- pl_command.c: statements that hold no others ---- */

void pl_command(struct pl_reader *r, struct pl_stmt *stmt);
/* EXECUTE text [USING ...], or a query, up to a token in `until`. */
void pl_any_query(struct pl_reader *r, const char *until, struct pl_query *query);
/* The arguments of a bound cursor, in the order of its own. */
struct pl_item *pl_cursor_args(struct pl_reader *r, uint32_t var);
/* A condition's name or SQLSTATE 'xxxxx'. */
const char *pl_condition(struct pl_reader *r, const char **written);

#endif
