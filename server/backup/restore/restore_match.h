/* restore_match.h: finds the objects of this database that correspond to those of a backup.
 *
 * The counterpart of a saved object is the object that has its schema and name. If there is none,
 * it is the object itself under its new name. The members of a restored schema have counterparts
 * only in the schema that receives them.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_MATCH_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_MATCH_H

#include "server/backup/restore/restore_plan.h"

/* Returns the counterpart, whatever its definition is, or NULL. */
const struct cat_object *restore_match_find(struct restore_plan *p, uint32_t saved_oid);
/* Returns a counterpart that can take the object's place in definitions, or NULL. A type must be
 * able to hold every saved value in the same order. The tables must have been planned. */
const struct cat_object *restore_match_compatible(struct restore_plan *p, uint32_t saved_oid);
/* Returns the object that `saved` was backed up from, if this database still has it. */
const struct cat_object *restore_match_original(const struct restore_plan *p,
                                                const struct cat_object *saved);
/* Returns the column of `here` that corresponds to one of `saved` and has its type, or NULL. */
const struct cat_column *restore_match_column(struct restore_plan *p, const struct cat_object *here,
                                              const struct cat_object *saved, int32_t attnum);
/* Returns how the values of a type change for its compatible counterpart, or NULL if they stay. */
struct cat_shape *restore_match_shape(const struct restore_plan *p, const struct cat_object *here,
                                      const struct cat_object *saved);
/* Returns whether the counterpart has another name or schema than expected. */
bool restore_match_is_renamed(const struct restore_plan *p, const struct cat_object *here,
                              const struct cat_object *saved);

/* Returns whether `saved` is part of a restored schema. The members of an installed extension are
 * not. */
bool restore_match_is_member(const struct restore_plan *p, const struct cat_object *saved);
/* Returns the routine in a schema that has this name and the arguments of `saved`, or NULL. */
const struct cat_object *restore_match_routine(struct restore_plan *p,
                                               const struct cat_object *saved,
                                               uint32_t namespace_oid, const char *name);

#endif
