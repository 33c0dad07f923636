/* acl_codec.h: the stored form of roles, access control lists and policies (descriptor.proto). */
#ifndef CAIRN_PLANNER_CATALOG_CODEC_ACL_CODEC_H
#define CAIRN_PLANNER_CATALOG_CODEC_ACL_CODEC_H

#include "planner/catalog/catalog.h"
#include "planner/catalog/descriptor.pb-c.h"

/* `out` borrows from the object and the arena. */
void acl_codec_out(const struct cat_object *obj, struct arena *arena, Cairn__CatObject *out);
int acl_codec_in(const Cairn__CatObject *stored, struct cat_object *obj,
                 struct err *err) MUST_CHECK;

#endif
