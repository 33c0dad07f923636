/* row_version.h: the functions behind the system column xmin (planner/bind/bind_xmin.h). */
#ifndef CAIRN_TYPES_FUNC_ROW_VERSION_H
#define CAIRN_TYPES_FUNC_ROW_VERSION_H

#include "base/buf.h"
#include "base/column.h"
#include "base/err.h"

/* FN_CAIRN_ROW_VERSION takes a row, and returns its digest.
 * FN_IS_OWN_ROW takes a table's OID and a row's key. */

/* Computes the digest of a row. `text` is a scratch buffer. */
int row_version_digest(const struct bytes_view *record, struct buf *text, int64_t *digest,
                       struct err *err) MUST_CHECK;

#endif
