/* object_borrow.h: shallow copies of catalog objects, which borrow the parts of their original. */
#ifndef CAIRN_PLANNER_CATALOG_OBJECT_BORROW_H
#define CAIRN_PLANNER_CATALOG_OBJECT_BORROW_H

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "planner/catalog/catalog.h"

static_assert(sizeof(struct cat_object) - offsetof(struct cat_object, refs) <= sizeof(void *),
              "the reference count must be the last field");

/* The reference count is not read, because other threads may be changing it. */
static inline struct cat_object cat_object_borrow(const struct cat_object *object)
{
    struct cat_object copy = {.refs = 1};
    memcpy(&copy, object, offsetof(struct cat_object, refs));
    return copy;
}

#endif
