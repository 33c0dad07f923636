/* routine_codec.h: converts routines, triggers and rules to and from their stored form
 * (descriptor.proto). */
#ifndef CAIRN_PLANNER_CATALOG_CODEC_ROUTINE_CODEC_H
#define CAIRN_PLANNER_CATALOG_CODEC_ROUTINE_CODEC_H

#include "planner/catalog/catalog.h"
#include "planner/catalog/descriptor.pb-c.h"

/* Fills in the body of the message `out` if `obj` is a routine, trigger or rule, and otherwise does
 * nothing. The message points into `obj`. */
void routine_body_out(const struct cat_object *obj, struct arena *arena, Cairn__CatObject *out);
/* Decodes the body of a routine, trigger or rule into `obj`, and does nothing for other objects.
 * Fails with data_corrupted if the body does not match the object's class. */
int routine_body_in(const Cairn__CatObject *stored, struct cat_object *obj,
                    struct err *err) MUST_CHECK;

#endif
