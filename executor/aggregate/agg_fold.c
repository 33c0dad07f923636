/* agg_fold.c: a variant of array_agg that has a routine fold its elements. */
#include "executor/aggregate/agg_fold.h"

#include "base/config/optimization.h"
#include "executor/exec_int.h"
#include "planner/catalog/routine.h"
#include "types/func/aggregate/agg_combine.h"
#include "types/func/func_oid.h"

enum { STATE_ALIGNMENT = 16 };
enum { ARG_ROW, ARG_CALL, ARG_INITIAL, ARG_COUNT };

struct folder {
    struct agg_info info; /* It comes first, so that agg_call.agg leads to the folder. */
    const struct agg_info *collector;
    struct exec *x;
    bool is_window;
};

/* The size of the array after its last fold follows the state of array_agg. */
static uint64_t *folded_bytes(const struct folder *folder, void *state)
{
    size_t state_words = folder->collector->state_bytes / sizeof(uint64_t);
    return (uint64_t *)state + state_words;
}

static void init_state(const struct agg_call *call, void *state)
{
    const struct folder *folder = (const struct folder *)call->agg;
    folder->collector->init(call, state);
    *folded_bytes(folder, state) = 0;
}

static int fold_state(const struct agg_call *call, const struct vec *args, uint32_t row,
                      uint8_t *state, struct arena *scratch, struct err *err)
{
    const struct folder *folder = (const struct folder *)call->agg;
    const struct exec_env *env = &folder->x->env;
    if (bug_if(!env->host || !env->host->routine, err))
        return err->code;

    struct datum which = vec_datum(&args[ARG_CALL], row);
    struct datum initial = vec_datum(&args[ARG_INITIAL], row), unused = datum_i64(0);
    struct vec inputs[4], result;
    vec_const(&inputs[0], &which, 1, scratch);
    if (agg_final(call, &state, 0, 1, &inputs[1], scratch, err))
        return err->code;
    vec_const(&inputs[2], &initial, 1, scratch);
    vec_const(&inputs[3], &unused, 1, scratch);
    vec_alloc(&result, PHYS_BYTES, 1, scratch);

    struct func_call fold = {
        .info = func_info(routine_caller(&(struct cat_function){.volatility = 'v'})),
        .args = inputs,
        .n_args = sizeof inputs / sizeof *inputs,
        .result_type = call->result_type,
        .n = 1,
        .out = &result,
        .arena = scratch,
        .env = call->env,
        .host = env->host,
        .task = env->task,
    };
    if (env->host->routine(&fold, err) || agg_replace_array(call, state, result.data, err))
        return err->code;
    *folded_bytes(folder, state) = agg_array_bytes(state);
    return 0;
}

static int step_rows(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                     uint32_t count, uint8_t *const *states, uint32_t at, void *one,
                     struct err *err)
{
    const struct folder *folder = (const struct folder *)call->agg;
    uint64_t spare_bytes = (uint64_t)OPTIMIZATION(user_aggregate_bytes);
    int rc = folder->collector->step(call, args, sel, count, states, at, one, err);
    for (uint32_t i = 0; !rc && i < count; i++) {
        /* A large transition state is copied only after as many bytes of new rows. */
        uint8_t *state = one ? one : states[i] + at;
        uint64_t folded = *folded_bytes(folder, state);
        if (agg_array_bytes(state) <= (folder->is_window ? folded : 2 * folded + spare_bytes))
            continue;

        struct arena scratch;
        arena_init(&scratch, folder->x->env.account);
        rc = fold_state(call, args, sel ? sel[i] : i, state, &scratch, err);
        arena_done(&scratch);
    }
    return rc;
}

void agg_fold_prepare(struct exec *x, struct agg_call *call, bool is_window)
{
    if (call->agg->oid != FN_ARRAY_AGG_ANYNONARRAY || call->n_args != ARG_COUNT)
        return;

    struct folder *folder = op_alloc(x, sizeof *folder);
    *folder =
        (struct folder){.info = *call->agg, .collector = call->agg, .x = x, .is_window = is_window};
    folder->info.state_bytes += STATE_ALIGNMENT;
    folder->info.init = init_state;
    folder->info.step = step_rows;
    call->agg = &folder->info;
}
