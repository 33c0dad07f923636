/* stored_name.h: the markers that replace names in stored SQL text.
 *
 * A marker is a quoted identifier, so the ordinary parser reads it. Numbers are decimal.
 *
 *     \x01<oid>            a relation, type or collation, or the schema of a function or operator
 *     \x01c<attnum>        a column of the table that the expression belongs to
 *     \x02<attnum>:<name>  in the alias of a relation, a column and the name that the text gives it
 *     \x01v                VALUE in the check constraint of a domain
 *     \x01<place>          inside a string constant, the label of an enum
 *
 * Text from before store format 9 lacks the following forms.
 *
 *     \x01<oid>c<attnum>   a column of a relation whose alias cannot list columns: the target of a
 *                          statement, EXCLUDED, a rule's OLD and NEW, and a row value in a query
 *     \x01<oid>            also the constraint of an ON CONFLICT clause, and a table in place of
 *                          the schema of a column name, where another table has the same alias
 *     \x01f                the routine that the body belongs to, as the qualifier of a parameter
 *     \x01r                the table of a check constraint, in a reference to its whole row
 *     \x01k                the list of casts (stored_text.h)
 */
#ifndef CAIRN_TYPES_STORED_STORED_NAME_H
#define CAIRN_TYPES_STORED_STORED_NAME_H

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"

extern const char stored_name_value[], stored_name_routine[], stored_name_casts[],
    stored_name_row[];

/* Returns true if the name is a marker other than an alias entry. `name` may be NULL. */
bool stored_name_is_marker(const char *name);
/* Returns true if the name has the form of any marker, so that a user's SQL must not contain it. */
bool stored_name_is_reserved(const char *name);

const char *stored_name_of_object(struct arena *arena, uint32_t oid);
/* Returns the object's marker in double quotes, for use in SQL text. */
const char *stored_name_quoted(struct arena *arena, uint32_t oid);
/* Appends the object's marker in double quotes. */
void stored_name_put(struct buf *out, uint32_t oid);
/* Returns the OID in an object's marker, or 0 for any other name and for NULL. */
uint32_t stored_name_oid(const char *name);
/* Returns the first quoted marker of an object in a message, or NULL if there is none. Sets *end
 * to the byte after it. */
const char *stored_name_find(const char *message, uint32_t *oid, const char **end);

const char *stored_name_of_column(struct arena *arena, int32_t attnum);
const char *stored_name_of_target_column(struct arena *arena, uint32_t relation, int32_t attnum);
/* Returns the attribute number in either marker of a column, or 0 for any other name. */
int32_t stored_name_attnum(const char *name);

struct stored_alias {
    int32_t attnum;
    const char *name;
};

const char *stored_name_of_alias(struct arena *arena, int32_t attnum, const char *name);
/* Reads an entry of an alias's column list. An ordinary name has the attribute number 0. */
struct stored_alias stored_name_alias(const char *entry);

void stored_name_put_label(struct buf *out, int64_t place);
/* Reads what stored_name_put_label wrote. Returns false for any other text. */
bool stored_name_read_label(const char *text, size_t len, int64_t *place);

#endif
