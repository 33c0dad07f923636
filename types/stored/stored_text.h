/* stored_text.h: visits and replaces the references in stored SQL text.
 *
 * A reference is a marker (stored_name.h), an OID in a list of casts, or an OID in a constant such
 * as '16400'::regtype or nextval('16400'). The visitor relies on the layout of ast_print, and
 * neither parses nor allocates:
 *
 *     for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);)
 *
 * A text that uses casts of CREATE CAST lists them, each in the form
 * "<from>,<to>,<function><context>;". An expression is enclosed in a call, "\x01k"('<list>', ...),
 * so that the list stays with it inside another text. A statement is followed by a comment that
 * contains "\x01k"('<list>'). The body of a routine has that comment even if the list is empty.
 */
#ifndef CAIRN_TYPES_STORED_STORED_TEXT_H
#define CAIRN_TYPES_STORED_STORED_TEXT_H

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"

enum stored_kind {
    STORED_OBJECT,            /* A marker, a part of a cast, or a text search constant. */
    STORED_RELATION_CONSTANT, /* A regclass constant, whose OID need not exist. */
    STORED_CONSTANT,          /* A constant of another OID alias type. */
    STORED_ELEMENT,           /* An element of a constant array of an OID alias type. */
    STORED_COLUMN,            /* A column of the expression's own table. */
    STORED_TARGET_COLUMN,     /* A column of the relation `oid`. */
    STORED_CONSTRAINT,        /* The constraint of an ON CONFLICT clause. */
    STORED_VALUE,             /* VALUE in the check constraint of a domain. */
    STORED_ROLE_CONSTANT,     /* A regrole constant, which does not prevent DROP ROLE. */
    STORED_ROW,               /* The whole row of the expression's own table. */
};

struct stored_ref {
    enum stored_kind kind;
    uint32_t oid;
    int32_t attnum;
    const char *start, *end;     /* The marker with its quotes, or the digits of the OID. */
    const char *text, *list_end; /* These belong to stored_text_next. */
};

/* Starts a visit. `text` may be NULL. */
static inline struct stored_ref stored_text_refs(const char *text)
{
    return (struct stored_ref){.text = text, .end = text};
}

/* Advances to the next reference. Returns false at the end of the text. */
bool stored_text_next(struct stored_ref *ref);

/* May change ref->oid and ref->attnum. Returns SQL that replaces the reference, or NULL. */
typedef const char *stored_rewriter(void *ctx, struct stored_ref *ref);

/* Passes each reference to `rewrite`. Returns the new text, or `text` itself if nothing changed. */
const char *stored_text_rewrite(struct arena *arena, const char *text, stored_rewriter *rewrite,
                                void *ctx);
/* Returns true if the text, which may be NULL, has such a reference. */
bool stored_text_has(const char *text, enum stored_kind kind, uint32_t oid, int32_t attnum);
/* Returns true if two expressions are equal, apart from the names that their functions had when
 * they were stored. An operator that one qualifies with a schema, as cluster version 12 did,
 * matches an operator of the same name that the other identifies by OID. */
bool stored_text_equal(const char *a, const char *b);

/* Returns the new contents of a string that is cast to the user-defined type `type`, or to its
 * array type. */
typedef const char *stored_constant_rewriter(void *ctx, uint32_t type, bool is_array,
                                             const char *contents);

/* Passes each such constant to `rewrite`, and returns the new text. */
const char *stored_text_rewrite_constants(struct arena *arena, const char *text,
                                          stored_constant_rewriter *rewrite, void *ctx);

/* ---- casts ---- */

struct stored_cast {
    uint32_t from, to;
    uint32_t func; /* 0 for a conversion through text. */
    char context;  /* As in pg_cast.castcontext. */
};

/* A list that stands for the casts that predate cluster version 13. It is never stored. */
extern const char stored_casts_older[];

/* Returns the text's list of casts, which points into the text, or NULL if it has none. */
const char *stored_casts_of(const char *text);
/* Returns a list with the entries of both lists. Either may be NULL. */
const char *stored_casts_join(struct arena *arena, const char *list, const char *other);
/* Returns a list that also has `cast`. `list` may be NULL. */
const char *stored_casts_add(struct arena *arena, const char *list, const struct stored_cast *cast);
/* Finds the cast between two types. Returns false if the list has none or is NULL. */
bool stored_casts_find(const char *list, uint32_t from, uint32_t to, struct stored_cast *out);
/* Returns the text of one or more statements, followed by their list of casts. */
const char *stored_casts_append(struct arena *arena, const char *statements, const char *list);

#endif
