/* routine_codec.h: the bodies of routines and triggers in a stored object (descriptor.proto). */
#ifndef CAIRN_PLANNER_CATALOG_CODEC_ROUTINE_CODEC_H
#define CAIRN_PLANNER_CATALOG_CODEC_ROUTINE_CODEC_H

#include "planner/catalog/catalog.h"
#include "planner/catalog/descriptor.pb-c.h"

/* Both do nothing for an object of another class. The message borrows from the object. */
void routine_body_out(const struct cat_object *obj, struct arena *arena, Cairn__CatObject *out);
int routine_body_in(const Cairn__CatObject *stored, struct cat_object *obj,
                    struct err *err) MUST_CHECK;

#endif
