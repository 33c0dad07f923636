/* plan_sharing.h: lets statements that differ only in their literals use one plan.
 *
 * A statement of the simple protocol is split into a template and literals (parser/literal.h). Each
 * core remembers, for each template, which literals can be parameters. The plan cache holds the
 * shared plan under the template and the text of the other literals.
 *
 * Invariants:
 * 1. A shared plan is made only after the statement has been planned with its literals, and only if
 *    both plans have the same value-independent shape (plan_shape.h).
 * 2. Sharing reports no error of its own. If a literal cannot be converted, or anything else fails,
 *    the statement is planned with its literals, which reports the error with its position.
 * 3. A statement keeps its own text for the audit log and pg_stat_activity.
 */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLAN_SHARING_H
#define CAIRN_SERVER_QUERY_PLAN_PLAN_SHARING_H

#include "parser/literal.h"
#include "server/query/plan/planning.h"

/* The templates of one core, and how often each was planned without a shared plan. */
struct plan_sharing;

/* `cache_bytes` is the size of the plan cache, which decides how many templates are kept. */
struct plan_sharing *plan_sharing_create(struct mem_account *account, uint64_t cache_bytes);
void plan_sharing_destroy(struct plan_sharing *sharing);

/* The literals of one statement, in the arena of its struct prepared. */
struct statement_literals {
    struct literal_list list;
    uint32_t n_params;  /* The number of literals that can be parameters. */
    const uint8_t *key; /* The template, followed by the text of the other literals. */
    size_t key_len;
};

/* Sets pr->literals if some literals of pr->text can be parameters, and returns whether it did. A
 * statement that has not been parsed yet needs a known template. In that case, a result of true
 * also means that the text is a single SELECT, INSERT, UPDATE or DELETE. */
bool plan_sharing_find_literals(struct plan_sharing *sharing, struct prepared *pr);

/* Counts that a statement was planned with its literals, and returns true if a shared plan should
 * be made now. `hash` identifies the shared plan and the versions of its objects. */
bool plan_sharing_is_due(struct plan_sharing *sharing, uint64_t hash);
/* Records that no shared plan could be made, which postpones the next attempt. */
void plan_sharing_postpone(struct plan_sharing *sharing, uint64_t hash);

/* Returns a new statement that is `pr` with parameters in place of its literals, or NULL. Sets
 * *targets to an array with an entry for each parameter. `pr` must outlive the result. */
struct prepared *plan_sharing_parameterize(struct task *task, struct session *s,
                                           const struct prepared *pr,
                                           struct literal_target **targets);

/* Sets plan->literal_typmods for the plan of `generic`, a result of plan_sharing_parameterize.
 * Returns false if a string literal has a type whose input cannot be separated from planning. */
bool plan_sharing_settle_types(const struct session *s, const struct prepared *generic,
                               const struct literal_target *targets, struct cached_plan *plan);

/* Converts the literals of `pr` to the parameter types of the shared `plan` and stores them in
 * pr->literal_values. Returns false if one of them is invalid or depends on the current time. */
bool plan_sharing_read_values(struct session *s, struct prepared *pr,
                              const struct cached_plan *plan);

#endif
