/* vector_partitions.c: the index method behind hnsw and ivfflat, as the core sees it. */
#include "extensions/vector/index/vector_build.h"
#include "extensions/vector/index/vector_class.h"
#include "extensions/vector/index/vector_maintain.h"
#include "extensions/vector/index/vector_scan.h"
#include "extensions/vector/index/vector_target.h"
#include "extensions/vector/vector.h"
#include "planner/catalog/index_kind.h"

/* These limits are those of pgvector, so that a dump can be restored there. */
static int check_index(const struct cat_index *x, const struct item_class *class, struct err *err)
{
    const char *method = index_method_info(x->method)->name;
    int32_t dimensions = x->keys->typmod;
    int32_t limit = class->type == TYPE_VECTOR    ? 2000
                    : class->type == TYPE_HALFVEC ? 4000
                                                  : ANN_DIMENSIONS_MAX;
    if (x->keys->type_oid == TYPE_VARBIT)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "type not supported for %s index", method);
    if (dimensions < 1)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "column does not have dimensions");
    if (dimensions > limit && class->type != TYPE_SPARSEVEC)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "column cannot have more than %d dimensions for %s index", limit, method);
    if (index_option_int(x, "ef_construction") < 2 * index_option_int(x, "m"))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "ef_construction must be greater than or equal to 2 * m");
    if (x->method == INDEX_IVFFLAT && dimensions == 1 &&
        (vector_class_metric(class) == ANN_COSINE ||
         vector_class_metric(class) == ANN_INNER_PRODUCT))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "dimensions must be greater than one for this opclass");
    return 0;
}

static struct vector_index index_of(const struct vector_txn *txn)
{
    const struct cat_index *x = txn->index;
    return (struct vector_index){
        txn->task, txn->kv, txn->txn, x->schema,
        vector_class_space(index_item_class(x, 0), (uint32_t)x->keys->typmod)};
}

static struct vector_build *create_build(const struct vector_txn *txn, struct mem_account *account,
                                         vector_build_output_fn *output, void *arg)
{
    struct vector_index index = index_of(txn);
    return vector_build_create(&index, account, output, arg);
}

static int run_step(struct vector_txn *txn, bool writes, vector_step_fn *fn, void *arg,
                    struct err *err)
{
    struct vector_step step = {txn, index_of(txn), txn->arena};
    txn->read = &step.read;
    int rc = vector_step_run(&step, writes, fn, arg, err);
    txn->read = NULL;
    return rc;
}

static struct vector_txn *txn_of(struct vector_step *step)
{
    return step->owner;
}

static int plan_entry(void *arg, const struct bytes_view *row_key, const float *point,
                      struct err *err)
{
    struct vector_step *step = arg;
    vector_step_plan_move(step, row_key, point, VECTOR_NO_PARTITION,
                          vector_directory_route(step->directory, point, step->scratch));
    return 0;
}

static int fill(struct vector_step *step, bool *has_skipped, struct err *err)
{
    if (vector_step_fill(step, err))
        return err->code;
    *has_skipped = step->skipped_count > 0;
    return 0;
}

const struct vector_method vector_partitions_method = {
    .check_index = check_index,
    .open_scan = vector_scan_open,
    .write = vector_target_write,
    .pass_points = vector_target_pass_points,
    .verify_rows = vector_target_verify_rows,
    .verify_metadata = vector_target_verify_metadata,
    .build_create = create_build,
    .build_destroy = vector_build_destroy,
    .build_is_training = vector_build_is_training,
    .build_add = vector_build_add,
    .build_end_pass = vector_build_end_pass,
    .run_step = run_step,
    .step_txn = txn_of,
    .step_find_end = vector_step_find_end,
    .step_plan_entry = plan_entry,
    .step_fill = fill,
    .maintain = vector_maintain,
    .cache_create = vector_cache_create,
    .cache_destroy = vector_cache_destroy,
    .cache_expire = vector_cache_expire,
};
