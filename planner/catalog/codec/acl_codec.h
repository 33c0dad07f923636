/* acl_codec.h: converts roles, access control lists and policies to and from their stored form
 * (descriptor.proto). */
#ifndef CAIRN_PLANNER_CATALOG_CODEC_ACL_CODEC_H
#define CAIRN_PLANNER_CATALOG_CODEC_ACL_CODEC_H

#include "planner/catalog/catalog.h"
#include "planner/catalog/descriptor.pb-c.h"

/* Fills in the role, policy and access control lists of the message `out`. The message points into
 * `obj` and `arena`, so both must outlive it. */
void acl_codec_out(const struct cat_object *obj, struct arena *arena, Cairn__CatObject *out);
/* Decodes the role, policy and access control lists of `stored` into `obj`. Fails with
 * data_corrupted if the presence of a policy does not match the object's class. */
int acl_codec_in(const Cairn__CatObject *stored, struct cat_object *obj,
                 struct err *err) MUST_CHECK;

#endif
