/* row_converter.h: converts rows to the next definition of their table.
 *
 * Locking and online rewrites both compute, check and store their rows here, and differ only in
 * which rows they read and when. New values and check constraints are evaluated as the current
 * user, and index expressions as the table's owner.
 */
#ifndef CAIRN_SERVER_SCHEMA_REWRITE_ROW_CONVERTER_H
#define CAIRN_SERVER_SCHEMA_REWRITE_ROW_CONVERTER_H

#include "executor/write/convert.h"
#include "planner/convert_plan.h"
#include "server/schema/common/ddl_int.h"
#include "server/session/run_as_owner.h"

struct row_converter {
    struct ddl *d;
    const struct conversion *conversion;
    struct kv_read read; /* The caller sets it before the first batch. */

    /* The remaining members are private. */
    struct exec_plan *plan;
    const struct err *refusal; /* The role may not call a function of the plan. */
    struct run_as_owner loan;
    bool is_bulk;
};

/* Plans the conversion as plan_conversion does. */
MUST_CHECK int row_converter_init(struct row_converter *c, struct ddl *d,
                                  const struct conversion *conversion, bool only_key,
                                  struct err *err);
/* Frees a converter, which may be zeroed or have failed to initialize. */
void row_converter_done(struct row_converter *c);
/* Describes a scan of the rows that a converter takes, which are full and end with their key. */
struct kv_scan_spec row_converter_scan_spec(struct ddl *d, const struct cat_object *table);
/* Puts the rows of a small table into the order of insertion, which a new serial column shows. */
void row_converter_order(const struct row_converter *c, struct batch *rows);
/* Performs `action` on a batch. `keys` is as in struct convert_request. */
MUST_CHECK int row_converter_apply(struct row_converter *c, enum convert_action action,
                                   struct batch *take_rows, struct buf *keys, struct err *err);
/* Converts all rows of a locked source into a target that the transaction has just created. */
MUST_CHECK int row_converter_copy_table(struct ddl *d, const struct conversion *conversion,
                                        struct err *err);

#endif
