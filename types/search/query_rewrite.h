/* query_rewrite.h: replaces parts of a tsquery, for ts_rewrite.
 *
 * Nested AND and OR operators are merged and their operands are sorted, so a target matches any
 * subset of the operands. Weights and prefix marks are not compared.
 */
#ifndef CAIRN_TYPES_SEARCH_QUERY_REWRITE_H
#define CAIRN_TYPES_SEARCH_QUERY_REWRITE_H

#include "types/type/module/tsquery.h"

/* Appends `query` to `out` with each occurrence of `target` replaced. An empty target only sorts
 * it. Fails with statement_too_complex (54001) or program_limit_exceeded (54000). */
int query_rewrite_apply(const struct bytes_view *query, const struct bytes_view *target,
                        const struct bytes_view *substitute, struct mem_account *account,
                        struct buf *out, struct err *err) MUST_CHECK;

#endif
