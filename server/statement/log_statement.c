/* log_statement.c: selects the statements that the setting log_statement asks for. */
#include "server/statement/log_statement.h"

#include "parser/statement_kind.h"
#include "server/session/session_forward.h"
#include "server/session/statement_log.h"
#include "server/statement/statement_int.h"

/* The values of log_statement. Each includes the ones before it. */
enum statement_class { LOGS_NONE, LOGS_DDL, LOGS_MOD, LOGS_ALL };

static enum statement_class get_wanted(const struct session *s)
{
    return s->is_background || session_is_proxy(s) ? LOGS_NONE : s->settings->s.log_statement;
}

/* Returns the statement that EXPLAIN ANALYZE, PREPARE or EXECUTE refers to, or else `node`. */
static const struct ast_node *unwrap(struct task *task, struct session *s,
                                     const struct ast_node *node)
{
    struct err ignored; /* The statement reports the error when it runs. */
    if (ast_is(explain_stmt, node) && explain_executes(ast_to(explain_stmt, node)))
        node = ast_to(explain_stmt, node)->query;
    if (ast_is(prepare_stmt, node))
        return ast_to(prepare_stmt, node)->query;
    if (!ast_is(execute_stmt, node))
        return node;
    struct prepared *named = prepared_find(s, ast_to(execute_stmt, node)->name, &ignored);
    return named && !prepared_need_ast(task, s, named, &ignored) && named->node ? named->node
                                                                                : node;
}

static enum statement_class classify(const struct ast_node *node)
{
    uint32_t traits = statement_traits(node);
    if (traits & STMT_CHANGES_ROWS)
        return LOGS_MOD;
    return (traits & STMT_DDL) && !(traits & STMT_KEEPS_DEFINITIONS) ? LOGS_DDL : LOGS_ALL;
}

static void log_if_any(struct task *task, struct session *s, const struct parse_result *parsed)
{
    for (uint32_t i = 0; i < parsed->count; i++)
        if (classify(unwrap(task, s, parsed->statements[i].node)) <= get_wanted(s)) {
            statement_log_start(s);
            return;
        }
}

void log_statement_text(struct task *task, struct session *s, const char *text, size_t len)
{
    if (get_wanted(s) < LOGS_MOD)
        return;
    struct arena arena;
    struct parse_result parsed;
    struct err ignored;
    arena_init(&arena, &s->account);
    if (!statement_parse(task, s, &arena, text, len, &parsed, &ignored))
        log_if_any(task, s, &parsed);
    arena_done(&arena);
}

void log_statement_parsed(struct task *task, struct session *s, const struct parse_result *parsed)
{
    if (get_wanted(s) == LOGS_DDL)
        log_if_any(task, s, parsed);
}

void log_statement_prepared(struct task *task, struct session *s, struct prepared *prepared)
{
    struct err ignored;
    if (get_wanted(s) >= (prepared->plannable ? LOGS_MOD : LOGS_DDL) &&
        !prepared_need_ast(task, s, prepared, &ignored) &&
        classify(unwrap(task, s, prepared->node)) <= get_wanted(s))
        statement_log_start(s);
}
