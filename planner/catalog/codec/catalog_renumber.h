/* catalog_renumber.h: replaces the OIDs in catalog objects and in values when a database is copied.
 *
 * OIDs are unique across the cluster, so a copy needs new ones. They are replaced field by field in
 * the stored form (descriptor.proto), regardless of the object's class. A new kind of object needs
 * no code here, because the marks in that file say which fields hold OIDs.
 *
 * `numbers` maps old OIDs to new ones, both without the bits that mark enum, array and row types.
 * OIDs that are not in the map stay unchanged. The new OID of a range type must encode its subtype
 * (types/type/user_type.h).
 */
#ifndef CAIRN_PLANNER_CATALOG_CODEC_CATALOG_RENUMBER_H
#define CAIRN_PLANNER_CATALOG_CODEC_CATALOG_RENUMBER_H

#include "base/hashmap.h"
#include "planner/catalog/catalog.h"
#include "types/stored/stored_text.h"
#include "types/type/user_type.h"

/* Appends the OIDs that `obj` defines, as 32-bit little-endian integers: its own, and those of its
 * indexes, constraints and enum labels. */
void cat_list_oids(const struct cat_object *obj, struct buf *out);
/* Adds a mapping from `old_oid` to `new_oid`. */
void cat_numbers_put(struct intmap *numbers, uint32_t old_oid, uint32_t new_oid);
/* Returns the OID that replaces `old_oid`, or 0 if there is no mapping. */
uint32_t cat_numbers_get(const struct intmap *numbers, uint32_t old_oid);
/* Creates a copy of `obj` in *out with its OIDs replaced according to `numbers`. */
int cat_renumber(const struct intmap *numbers, const struct cat_object *obj,
                 struct cat_object **out, struct err *err) MUST_CHECK;

/* Returns true if values of the type can contain OIDs of user-defined objects. For example, arrays
 * and rows record their types, and a regclass value is an OID. */
bool cat_type_has_oids(uint32_t type);
/* Replaces the OIDs in a non-null value of a type for which cat_type_has_oids is true. Changed data
 * is copied to the arena. Fails if the bounds of a range cannot be converted to the subtype of its
 * new type. */
int cat_renumber_value(const struct intmap *numbers, uint32_t type, struct datum *value,
                       struct arena *arena, struct err *err) MUST_CHECK;

/* Returns true for an OID alias type such as regclass, and for an array of one. */
bool cat_type_names_objects(uint32_t type);

/* ---- conversions to types with another definition ---- */

/* The form that the values of an enum or a composite type get. */
struct cat_shape {
    const struct user_labels *labels; /* The old labels of an enum. */
    int64_t *places;                  /* The new position of each of them. */
    uint32_t field_count;
    struct cat_shape_field {
        const char *name;
        uint32_t type;
        int32_t source; /* The field's position in the old value, or -1 if it becomes null. */
    } *fields;
};

struct cat_conversion {
    const struct intmap *numbers;
    const struct intmap *names; /* It takes the place of `numbers` for values such as a regclass. */
    /* The remaining fields may be NULL. */
    const struct intmap *shapes;       /* It maps old type OIDs to their struct cat_shape. */
    const struct type_env *range_env;  /* It gives the bounds of text ranges another order. */
    stored_constant_rewriter *rewrite; /* It converts the constants in stored text. */
    void *rewrite_ctx;
};

/* Returns true if the conversion can change values of the type. */
bool cat_conversion_affects(const struct cat_conversion *c, uint32_t type);
/* These are the general forms of cat_renumber and cat_renumber_value. */
int cat_convert(const struct cat_conversion *c, const struct cat_object *obj,
                struct cat_object **out, struct err *err) MUST_CHECK;
int cat_convert_value(const struct cat_conversion *c, uint32_t type, struct datum *value,
                      struct arena *arena, struct err *err) MUST_CHECK;

#endif
