/* json_shape.h: converts JSON objects to composite and hstore values, also within arrays. */
#ifndef CAIRN_CLIENT_FILES_JSON_SHAPE_H
#define CAIRN_CLIENT_FILES_JSON_SHAPE_H

#include "client/files/source.h"

struct pg_conn;
/* The structure of a SQL type. */
struct json_shape;

/* Reads the type with the OID `type`. Sets *out to NULL if it has no composite, hstore or box
 * part. */
MUST_CHECK int json_shape_create(struct pg_conn *conn, const char *type, struct json_shape **out,
                                 struct err *err);
/* Appends a JSON value in the type's syntax. Returns false if it does not fit the type. */
bool json_shape_convert(const struct json_shape *shape, struct field value, struct buf *out);
/* Sets *pattern to a regular expression for the text of those values of a type that JSON cannot
 * express, such as an array with bounds. It is NULL if there are none. */
MUST_CHECK int json_shape_find_losses(struct pg_conn *conn, unsigned type, const char **pattern,
                                      struct err *err);
/* Returns true for the output functions of geometry and geography. */
bool json_shape_is_spatial(const char *output_function);
/* Accepts NULL. */
void json_shape_destroy(struct json_shape *shape);

#endif
