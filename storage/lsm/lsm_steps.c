/* lsm_steps.c: the inputs and steps of a compaction. */
#include "storage/lsm/lsm_steps.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/sort.h"

static bool ends_before(const struct lsm_file *a, const struct lsm_file *b)
{
    return key_compare(a->meta.max_key, a->meta.max_key_len, b->meta.min_key, b->meta.min_key_len) <
           0;
}

/* Returns whether a file of the last run is an input, given the inputs from the upper runs. */
static bool takes_last_file(const struct lsm_pick *pick, const struct lsm_run *last, size_t index,
                            struct lsm_file **upper, size_t upper_count)
{
    const struct lsm_file *file = last->files[index];
    if (pick->whole || pick->only_file == (int64_t)index ||
        (pick->is_purge && lsm_file_dead_rows(file)))
        return true;
    for (size_t i = 0; i < upper_count; i++)
        if (!ends_before(file, upper[i]) && !ends_before(upper[i], file))
            return true;
    return false;
}

/* Fills steps->inputs and steps->bounds, and returns the number of inputs. */
static size_t choose_files(struct lsm_steps *steps, const struct lsm_version *v,
                           const struct lsm_pick *pick, bool aligns)
{
    size_t count = 0;
    for (size_t r = pick->first_run; r < v->n_runs; r++) {
        const struct lsm_run *run = &v->runs[r];
        bool is_picked = r < pick->first_run + pick->n_runs;
        if (!is_picked && (!aligns || run->id))
            continue;
        for (size_t i = 0, upper = count; i < run->n_files; i++) {
            lsm_file_ref(run->files[i]);
            if (is_picked && (run->id || takes_last_file(pick, run, i, steps->inputs, upper)))
                steps->inputs[count++] = run->files[i];
            else
                steps->bounds[steps->bound_count++] = run->files[i];
        }
    }
    return count;
}

static int compare_first_keys(const void *a, const void *b, void *ctx)
{
    const struct lsm_file *x = a, *y = b;
    return key_compare(x->meta.min_key, x->meta.min_key_len, y->meta.min_key, y->meta.min_key_len);
}

static int compare_runs(const void *a, const void *b, void *ctx)
{
    const struct lsm_file *x = a, *y = b;
    return (x->meta.run < y->meta.run) - (x->meta.run > y->meta.run);
}

/* Makes a step of the leading files, which are sorted by their first keys. */
static struct lsm_step cut_step(struct lsm_file **files, size_t count)
{
    struct lsm_step step = {.files = files};
    for (const struct lsm_file *furthest = files[0]; step.file_count < count; step.file_count++) {
        const struct lsm_file *next = files[step.file_count];
        if (step.bytes >= (uint64_t)OPTIMIZATION(compaction_step_bytes) &&
            ends_before(furthest, next))
            break;
        step.bytes += next->meta.size_bytes;
        if (key_compare(next->meta.max_key, next->meta.max_key_len, furthest->meta.max_key,
                        furthest->meta.max_key_len) > 0)
            furthest = next;
    }
    sort_pointers((void **)files, step.file_count, compare_runs, NULL, NULL); /* It is stable. */
    return step;
}

void lsm_steps_init(struct lsm_steps *steps, const struct lsm_version *v,
                    const struct lsm_pick *pick, bool aligns)
{
    size_t room = 1;
    for (size_t r = 0; r < v->n_runs; r++)
        room += v->runs[r].n_files;
    *steps = (struct lsm_steps){.list = mem_zalloc(room, sizeof *steps->list),
                                .inputs = mem_zalloc(room, sizeof(struct lsm_file *)),
                                .bounds = mem_zalloc(room, sizeof(struct lsm_file *))};
    size_t count = choose_files(steps, v, pick, aligns);
    sort_pointers((void **)steps->inputs, count, compare_first_keys, NULL, NULL);
    for (size_t at = 0; at < count;) {
        struct lsm_step step = cut_step(steps->inputs + at, count - at);
        steps->list[steps->count++] = step;
        steps->bytes += step.bytes;
        if (step.bytes > steps->step_bytes_max)
            steps->step_bytes_max = step.bytes;
        at += step.file_count;
    }
}

bool lsm_step_is_sparse(const struct lsm_step *step)
{
    /* This is far below the share that starts a merge, so the rest does not start another one. */
    enum { CHANGE_SHARE = 16 };
    uint64_t rows = 0, changed_rows = 0, upper_bytes = 0;
    for (size_t i = 0; i < step->file_count; i++) {
        const struct manifest_file *file = &step->files[i]->meta;
        rows += file->row_count;
        changed_rows += file->run ? file->row_count : lsm_file_dead_rows(step->files[i]);
        upper_bytes += file->run ? file->size_bytes : 0;
    }

    /* Rows count too, because tombstones are small and free much space. */
    return changed_rows * CHANGE_SHARE < rows && upper_bytes * CHANGE_SHARE < step->bytes;
}

void lsm_step_release(struct lsm_step *step)
{
    while (step->file_count)
        lsm_file_unref(step->files[--step->file_count]);
}

void lsm_steps_done(struct lsm_steps *steps)
{
    for (size_t i = 0; i < steps->count; i++)
        lsm_step_release(&steps->list[i]);
    for (size_t i = 0; i < steps->bound_count; i++)
        lsm_file_unref(steps->bounds[i]);
    free(steps->list);
    free(steps->inputs);
    free(steps->bounds);
}

bool lsm_steps_need_alignment(const struct lsm_version *v, const struct lsm_pick *pick,
                              uint64_t *space_bytes)
{
    struct lsm_steps steps;
    lsm_steps_init(&steps, v, pick, false);
    *space_bytes = steps.step_bytes_max;
    lsm_steps_done(&steps);
    if (!pick->into_last || pick->n_runs < 2)
        return false;
    const struct lsm_run *last = &v->runs[v->n_runs - 1];
    uint64_t upper_bytes = v->bytes - last->bytes;
    uint64_t step_bytes = 2 * (uint64_t)OPTIMIZATION(compaction_step_bytes);
    if (last->id || last->n_files < 2 || *space_bytes <= step_bytes ||
        *space_bytes <= 2 * upper_bytes)
        return false;
    *space_bytes = upper_bytes > step_bytes ? upper_bytes : step_bytes;
    return true;
}
