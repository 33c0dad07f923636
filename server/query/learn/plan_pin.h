/* plan_pin.h: pinned plans as catalog objects, which are replicated and backed up like any other.
 *
 * A pin belongs to a database and is named by its query ID. Its only setting has the bytes of
 * planner/cost/plan_memory_codec.h in hexadecimal. Pins that were made below cluster version 13 are
 * in the learned store instead. */
#ifndef CAIRN_SERVER_QUERY_LEARN_PLAN_PIN_H
#define CAIRN_SERVER_QUERY_LEARN_PLAN_PIN_H

#include "planner/catalog/catalog.h"
#include "planner/cost/plan_memory.h"

/* Returns whether any database has a pin. */
bool plan_pin_exists(const struct catalog_view *view);
/* Returns the pin of a query in the view's database, or NULL. */
const struct cat_object *plan_pin_find(const struct catalog_view *view, uint64_t query_id);
/* Returns a new object with one reference. */
struct cat_object *plan_pin_create(uint32_t oid, const struct plan_memory *pin);
/* Returns false if `object` is NULL or malformed. */
bool plan_pin_decode(const struct cat_object *object, struct plan_memory *out);

#endif
