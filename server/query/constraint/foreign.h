/* foreign.h: foreign key actions, and foreign key checks that wait for COMMIT. */
#ifndef CAIRN_SERVER_QUERY_CONSTRAINT_FOREIGN_H
#define CAIRN_SERVER_QUERY_CONSTRAINT_FOREIGN_H

#include "server/query/portal/portal.h"

struct reference;

/* exec_env.foreign; ctx is the session. */
int foreign_event(void *ctx, struct task *task, const struct exec_foreign *event, bool *settled,
                  struct err *err) MUST_CHECK;
/* Returns a foreign key, or NULL if it has been dropped or is no longer enforced. */
const struct cat_constraint *foreign_find(struct session *s, uint32_t child_oid,
                                          uint32_t constraint_oid);
/* Checks one reference with queries. Fails with foreign_key_violation (23503) if the referenced row
 * is missing and a row still has the reference. Sets *is_gone if it has searched for such a row and
 * found none. */
MUST_CHECK int foreign_settle_reference(struct task *task, struct session *s,
                                        const struct reference *reference, bool *is_gone,
                                        struct err *err);
/* Returns whether the transaction may have updated or deleted the row of a reference. */
bool foreign_may_be_gone(const struct session *s, const struct reference *reference);
/* Estimates how many rows a search for that row scans. The result is 0 if there is an index. */
uint64_t foreign_count_searched_rows(struct session *s, const struct reference *reference);
/* Confirms references that no row has any more, with one query. They must share their constraint
 * and their types. Of several references, it may miss some. */
MUST_CHECK int foreign_confirm_gone(struct task *task, struct session *s,
                                    struct reference **references, uint32_t count, struct err *err);
/* trigger_host.hide_detail */
void foreign_hide_detail(void *session, uint32_t table_oid, struct err *err);
/* A child's value is compared in its parent's type: the cast to write behind it where = would take
 * another, else "". */
const char *foreign_cast(uint32_t type, uint32_t parent);
/* Is it sure that a cast to the type rounds or cuts no value of the column? */
bool foreign_keeps_values(const struct cat_column *from, uint32_t type, int32_t typmod);
/* Before a column gets other values. 55006 if a violation that waits would get lost: it is
 * remembered by its value, and a NOT VALID key is not checked again. */
int foreign_check_rewrite(struct task *task, struct session *s, const struct cat_object *table,
                          int32_t attnum, struct err *err) MUST_CHECK;
/* Has SET CONSTRAINTS put off the foreign key or trigger, or else its definition? */
bool constraint_is_deferred(const struct session *s, uint32_t oid, bool initially);
int foreign_set_modes(struct task *task, struct session *s,
                      const struct ast_constraints_set_stmt *stmt, struct err *err) MUST_CHECK;

#endif
