/* catalog_renumber.h: objects, and values, under other OIDs: for a copy of a database.
 *
 * OIDs are unique over the cluster, so a copy needs its own. They are replaced in the stored form
 * (descriptor.proto), field by field whatever the class, so that a new kind of object needs nothing
 * here as long as it keeps to this:
 *
 *     a field named "oid" defines one; any other uint32 field that holds one refers to it
 *     texts name them as bound text does (catalog.h); a signature and a part's comment by number
 *
 * `numbers` maps old to new, both without the bits that mark enums, arrays and rows. OIDs that it
 * lacks stay. The new OID of a range type must name the subtype (types/type/user_type.h).
 */
#ifndef CAIRN_PLANNER_CATALOG_CODEC_CATALOG_RENUMBER_H
#define CAIRN_PLANNER_CATALOG_CODEC_CATALOG_RENUMBER_H

#include "base/hashmap.h"
#include "planner/catalog/catalog.h"

/* Appends, u32 each: the object's own, and those of its indexes, constraints and labels. */
void cat_list_oids(const struct cat_object *obj, struct buf *out);
void cat_numbers_put(struct intmap *numbers, uint32_t old_oid, uint32_t new_oid);
int cat_renumber(const struct intmap *numbers, const struct cat_object *obj,
                 struct cat_object **out, struct err *err) MUST_CHECK;

/* Do values of the type name objects? Arrays and rows name their types; a regclass is a name. */
bool cat_type_has_oids(uint32_t type);
/* Renumbers a value of such a type, which is not null. What changes is copied to the arena. Fails
 * if the bounds of a range cannot be converted to the subtype of its new type. */
int cat_renumber_value(const struct intmap *numbers, uint32_t type, struct datum *value,
                       struct arena *arena, struct err *err) MUST_CHECK;

#endif
