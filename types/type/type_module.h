/* type_module.h: the interface between type.h and the types that are implemented as separate
 * modules.
 *
 * Numbers, strings and date/time types are handled directly in type_in, type_out and related
 * functions. Every other type provides one `struct type_module`, which gives it text and binary
 * I/O, arrays, ordering and a key encoding.
 *
 * A type with TYPE_PHYS_ORDER needs neither `compare` nor `key_append`. If `compare` is missing,
 * the key encodings are compared. A type without `recv` and `send` uses its text as the binary
 * format, preceded by the byte `wire_version` unless that is 0.
 */
#ifndef CAIRN_TYPES_TYPE_TYPE_MODULE_H
#define CAIRN_TYPES_TYPE_TYPE_MODULE_H

#include "types/type/type.h"

/* The arguments of a type's text or binary input function. */
struct type_module_input {
    const struct type_env *env;
    uint32_t type;
    int32_t typmod;
    const char *text; /* The input in text or binary format. It is not NUL-terminated. */
    size_t len;
    struct arena *arena; /* The arena in which the resulting value is allocated. */
};

/* The functions for a type's modifier, such as the 3 in bit(3). */
struct type_modifier {
    /* Encodes the numbers that follow the type's name. */
    int (*read)(uint32_t type, const int32_t *numbers, uint32_t count, int32_t *typmod,
                struct err *err);
    /* Makes a value fit the modifier in an assignment or an explicit cast, or fails. */
    int (*apply)(uint32_t type, int32_t typmod, bool is_explicit, const struct datum *value,
                 struct arena *arena, struct datum *out, struct err *err);
    /* If this is set, the first modifier is a word, which it turns into the first number. */
    int (*read_word)(const char *word, int32_t *number, struct err *err);
    /* Appends the modifier with its parentheses. Without this, it is shown as a number. */
    void (*write)(int32_t typmod, struct buf *out);
};

/* Appends the key of a value inside another. `is_collated` is true if a locale orders it. */
typedef void type_module_put(void *ctx, uint32_t type, const struct datum *value, bool is_collated);

struct type_module {
    int (*in)(const struct type_module_input *in, struct datum *out, struct err *err);
    int (*out)(const struct type_env *env, uint32_t type, const struct datum *value,
               struct buf *out, struct err *err);
    /* Parses the binary format. The caller reports an error if this leaves bytes unread or reads
     * past the end. */
    int (*recv)(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                struct err *err);
    int (*send)(const struct type_env *env, uint32_t type, const struct datum *value,
                struct buf *out, struct err *err);
    int (*compare)(const struct bytes_view *a, const struct bytes_view *b);
    void (*key_append)(const struct bytes_view *v, struct buf *out);
    const struct type_modifier *modifier; /* NULL if the type takes none. */
    uint8_t wire_version;
    /* If this is set, it appends the JSON text that to_json and related functions give a value. */
    int (*put_json)(const struct datum *value, struct buf *out, struct err *err);
    /* Only ranges have this function. It appends a key whose bounds `put` writes to `out`. */
    void (*key_append_with)(const struct bytes_view *v, type_module_put *put, void *ctx,
                            struct buf *out);
    /* Values are stored as text, and compare like the text that `key_append` makes of them. A
     * collation orders that text, but does not affect equality. */
    bool is_folded_text;
    bool is_jsonb; /* Values are stored as jsonb, and to_json shows them as such. */
    /* If this is set, a value takes one text subscript, which the operator -> reads as text. It is
     * the OID of the function that assigns to it, from the value, the new part and the key. */
    uint32_t key_assignment;
};

/* Returns the module that implements `type`, or NULL if the type is not implemented by a module. */
const struct type_module *type_module(uint32_t type);

/* Returns the modifier functions of a type, or of the elements of an array type, or NULL. */
const struct type_modifier *type_module_modifier(uint32_t type);

/* These functions return the member of that name in the type's module, or 0 if it has no module. */
bool type_is_folded_text(uint32_t type);
uint32_t type_key_assignment(uint32_t type);
/* Fails with feature_not_supported (0A000), for a slice or a second subscript of a type with a
 * `key_assignment`. */
MUST_CHECK int type_refuse_subscripts(uint32_t type, struct err *err);

/* Compares two values of a type that has `key_append`. Returns a negative, zero or positive result.
 */
int form_compare(const struct type_module *form, const struct bytes_view *a,
                 const struct bytes_view *b);

/* ---- helpers for type modules ---- */

/* Returns a datum that holds a copy of the bytes, allocated in `arena`. */
struct datum form_bytes(const void *data, size_t len, struct arena *arena);
/* Frees the buffer. If `rc` is 0, first copies its contents to *out. Returns `rc`, or an error from
 * type_check_room. */
int form_finish(int rc, struct buf *take_bytes, struct arena *arena, struct datum *out,
                struct err *err) MUST_CHECK;
/* Checks that `bytes` more bytes can be held in addition to the arena, and may yield. Fails with
 * program_limit_exceeded (54000), out_of_memory (53200), or the error that canceled the statement.
 * Call it in each iteration of a loop whose output can be much larger than its input. */
int type_check_room(const struct arena *arena, size_t bytes, struct err *err) MUST_CHECK;
/* Allocates zeroed memory after checking the size with type_check_room, and may yield. On failure,
 * sets `err` and returns NULL. */
void *form_zeros(struct arena *arena, size_t bytes, struct err *err);
/* Returns `rc`, the result of a module function, unless the statement was canceled. In that case it
 * returns the cancellation error, because the function's loops may have stopped early and neither
 * its result nor its error is reliable. */
int type_module_outcome(int rc, struct err *err) MUST_CHECK;
/* Reads a modifier that is one number from 1 to `max`. Messages call the number `noun`. */
int type_module_read_size(const char *noun, const char *type_name, int32_t max,
                          const int32_t *numbers, uint32_t count, int32_t *out,
                          struct err *err) MUST_CHECK;
/* The `out` function for types that are stored as their text. */
int form_out_text(const struct type_env *env, uint32_t type, const struct datum *value,
                  struct buf *out, struct err *err) MUST_CHECK;
/* Sets and returns invalid_text_representation (22P02), "invalid input syntax for type `name`". */
int form_bad_syntax(const struct type_module_input *in, const char *name, struct err *err);
/* form_recv_text and form_send_text convert text inside a binary value from and to the client
 * encoding. Received text is validated as UTF-8. */
int form_recv_text(const struct type_env *env, const void *data, size_t len, struct buf *out,
                   struct err *err) MUST_CHECK;
int form_send_text(const struct type_env *env, const void *text, size_t len, struct buf *out,
                   struct err *err) MUST_CHECK;

static inline bool form_is_space(int c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}
static inline bool form_is_digit(int c)
{
    return c >= '0' && c <= '9';
}
/* Return the first position at or after p that is not whitespace, or not one of `signs`. Both
 * functions may yield, and return `end` if the statement is canceled. */
const char *form_skip_spaces(const char *p, const char *end);
const char *form_skip_signs(const char *p, const char *end, const char *signs);
/* The modules of the built-in types. Each is defined by its file in types/type/module. */
extern const struct type_module inet_form;
extern const struct type_module jsonpath_form;
extern const struct type_module language_form;
extern const struct type_module macaddr_form;
extern const struct type_module money_form;
extern const struct type_module multirange_form;
extern const struct type_module range_form;
extern const struct type_module shape_form;
extern const struct type_module snapshot_form;
extern const struct type_module tid_form;
extern const struct type_module tsquery_form;
extern const struct type_module tsvector_form;
extern const struct type_module xml_form;

#endif
