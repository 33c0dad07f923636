/* vector_target.c: connects writing statements with vector indexes. */
#include "extensions/vector/index/vector_target.h"

#include "executor/write/write_all.h"
#include "extensions/vector/index/vector_class.h"
#include "extensions/vector/index/vector_verify.h"
#include "extensions/vector/index/vector_write.h"

enum { POINTS_BYTES_MAX = 2 << 20 };

/* Receives a point for each key. It may use the arena of `row_keys` until it returns. */
typedef int points_fn(void *arg, const struct item_list *row_keys, const float *points,
                      struct err *err);

static struct vector_index index_of(const struct target *t, uint32_t index)
{
    const struct target_index *x = &t->indexes[index];
    const struct exec_env *env = &t->x->env;
    return (struct vector_index){env->task, env->kv, env->txn, x->schema,
                                 vector_class_space(x->plan->vector_class, x->plan->dimensions)};
}

/* An index without entries still rejects the rows whose key fails or is too large. */
static int check_keys(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                      struct err *err)
{
    uint32_t type = item_class_by_oid(t->indexes[index].plan->vector_class)->type;
    struct arena arena;
    struct index_input in;
    arena_init(&arena, t->x->env.account);
    int rc = target_compute(t, index, rows, pick, &in, &arena, err);
    for (uint32_t i = 0; !rc && i < in.n; i++) {
        struct datum value = vec_datum(&in.exprs[0], in.rows[i]);
        rc = vector_class_check_value(type, &value, err);
    }
    arena_done(&arena);
    return rc;
}

/* Passes the points of the rows that belong into the index to `fn`, a limited number at a time. */
static int compute_points(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                          points_fn *fn, void *arg, struct err *err)
{
    if (t->indexes[index].plan->form == INDEX_EMPTY)
        return check_keys(t, index, rows, pick, err);
    struct ann_space space = index_of(t, index).space;
    uint32_t type = item_class_by_oid(t->indexes[index].plan->vector_class)->type;
    struct arena arena, part_arena;
    struct index_input in = {0};
    arena_init(&arena, t->x->env.account);
    arena_init(&part_arena, t->x->env.account);
    struct bytes_view *keys = arena_array(&arena, struct bytes_view, rows->n_rows + 1);
    int rc = target_keys(t, 0, rows, pick, keys, &arena, err);
    rc = rc ? rc : target_compute(t, index, rows, pick, &in, &arena, err);
    size_t stride = space.stride, count_max = POINTS_BYTES_MAX / sizeof(float) / stride;
    float *scratch =
        arena_alloc(&arena, (1 + (in.n < count_max ? in.n : count_max)) * stride * sizeof(float));
    float *points = scratch + stride;
    for (uint32_t i = 0; !rc && i < in.n; arena_reset(&part_arena)) {
        struct item_list row_keys = {.arena = &part_arena};
        for (; !rc && i < in.n && row_keys.n < count_max; i++) {
            struct datum value = vec_datum(&in.exprs[0], in.rows[i]);
            bool has_point = false;
            rc = vector_class_check_value(type, &value, err);
            rc = rc ? rc
                    : vector_class_point(&space, type, &value, scratch,
                                         points + row_keys.n * stride, &has_point, err);
            if (has_point)
                item_list_push(&row_keys, keys[in.rows[i]]);
        }
        if (!rc && row_keys.n)
            rc = fn(arg, &row_keys, points, err);
    }
    arena_done(&part_arena);
    arena_done(&arena);
    return rc;
}

static int insert_points(void *arg, const struct item_list *row_keys, const float *points,
                         struct err *err)
{
    struct vector_write write = *(const struct vector_write *)arg;
    write.row_keys = *row_keys;
    write.points = points;
    return vector_write_insert(&write, err);
}

int vector_target_write(struct target *t, const struct index_write *write, bool is_bulk,
                        struct arena *arena, struct err *err)
{
    if (t->indexes[write->index].plan->form == INDEX_EMPTY)
        return write->op == KV_PUT ? check_keys(t, write->index, write->rows, write->pick, err) : 0;
    struct vector_write w = {.index = index_of(t, write->index),
                             .statement = &t->x->read,
                             .row_keys = {.arena = arena},
                             .is_bulk = is_bulk,
                             .is_invalid = t->indexes[write->index].plan->partial};
    t->x->wrote = true;
    if (write->op == KV_PUT)
        return compute_points(t, write->index, write->rows, write->pick, insert_points, &w, err);
    struct bytes_view *keys = arena_array(arena, struct bytes_view, write->rows->n_rows + 1);
    if (target_keys(t, 0, write->rows, write->pick, keys, arena, err))
        return err->code;
    for (uint32_t i = 0; i < write->rows->n_rows; i++)
        if (keys[i].len)
            item_list_push(&w.row_keys, keys[i]);
    return vector_write_remove(&w, err);
}

struct receiver {
    vector_point_fn *fn;
    void *arg;
    size_t stride;
};

static int pass_each_point(void *arg, const struct item_list *row_keys, const float *points,
                           struct err *err)
{
    const struct receiver *r = arg;
    for (uint32_t i = 0; i < row_keys->n; i++)
        if (r->fn(r->arg, &row_keys->items[i], points + i * r->stride, err))
            return err->code;
    return 0;
}

int vector_target_pass_points(struct target *t, uint32_t index, struct batch *rows,
                              vector_point_fn *fn, void *arg, struct err *err)
{
    if (t->indexes[index].plan->form == INDEX_EMPTY)
        return check_keys(t, index, rows, NULL, err);
    struct receiver receiver = {fn, arg, index_of(t, index).space.stride};
    return compute_points(t, index, rows, NULL, pass_each_point, &receiver, err);
}

static int look_up_points(void *arg, const struct item_list *row_keys, const float *points,
                          struct err *err)
{
    const struct vector_check *check = arg;
    struct vector_index index = index_of(check->target, check->index);
    return vector_verify(&index, check->read, row_keys, points, check->matched, check->missing,
                         err);
}

int vector_target_verify_rows(const struct vector_check *check, struct batch *rows, struct err *err)
{
    return compute_points(check->target, check->index, rows, NULL, look_up_points, (void *)check,
                          err);
}

int vector_target_verify_metadata(const struct vector_check *check, struct err *err)
{
    struct vector_index index = index_of(check->target, check->index);
    return vector_verify_directory(&index, check->read, check->arena, check->matched,
                                   check->missing, err);
}
