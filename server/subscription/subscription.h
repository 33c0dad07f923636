/* subscription.h: the definition of a subscription, which is a catalog object.
 *
 * Its attributes are "connection", "publications", "revision", "origin", "synchronous_commit", and
 * the flags "disable_on_error", "run_as_owner" and "password_required", which are present if true.
 * In "publications", each name follows its length and a colon. What a backup must not carry is in
 * subscription_store.h. The flag "restored" lasts from the first ALTER after a restore to the next
 * refresh (subscriptions.md, U8).
 */
#ifndef CAIRN_SERVER_SUBSCRIPTION_SUBSCRIPTION_H
#define CAIRN_SERVER_SUBSCRIPTION_SUBSCRIPTION_H

#include "planner/catalog/collation.h"

#define LSN_FORMAT "%X/%X"
#define LSN_PARTS(lsn) (uint32_t)((lsn) >> 32), (uint32_t)(lsn)

enum { SUBSCRIPTION_PUBLICATIONS_MAX = 1000 };

struct subscription_names {
    uint32_t count;
    const char **names; /* It has room for SUBSCRIPTION_PUBLICATIONS_MAX names. */
};

struct subscription_names subscription_get_publications(const struct cat_object *obj,
                                                        struct arena *arena);
void subscription_set_publications(struct cat_object *obj, struct subscription_names list);
/* Returns the number of ALTER statements, which ties the object to its control row. */
uint64_t subscription_get_revision(const struct cat_object *obj);
bool subscription_parse_lsn(const char *text, uint64_t *lsn);
/* Encloses a text in `quote`, which makes it an identifier or a string literal. */
const char *subscription_quote(struct arena *arena, char quote, const char *text);
/* Returns a qualified and quoted name. */
const char *subscription_quote_table(struct arena *arena, const char *schema, const char *name);

#endif
