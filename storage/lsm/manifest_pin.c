/* manifest_pin.c: references to SST files that exist only in memory. */
#include "storage/lsm/manifest_pin.h"

#include <assert.h>

#include "base/mem.h"
#include "storage/lsm/manifest_int.h"

size_t manifest_pin_group(struct manifest *m, uint32_t group, struct manifest_pin **out)
{
    struct manifest_pin *pins = NULL;
    size_t count = 0;
    size_t capacity = 0;

    lock_take(&m->lock);
    for (size_t i = 0; i < m->state.tablets.entry_count; i++) {
        const struct mf_tablet *tablet = m->state.tablets.entries[i].value;
        if (!tablet || tablet->group != group)
            continue;

        for (size_t k = 0; k < tablet->n_files; k++) {
            const struct manifest_file *file = &tablet->files[k];
            if (count == capacity) {
                capacity = 2 * capacity + 1;
                pins = mem_resize(pins, capacity * sizeof *pins);
            }
            pins[count++] = (struct manifest_pin){file->number, file->uid, file->size_bytes};
            (void)manifest_state_change_refs(&m->state, file->number, 1);
        }
    }
    lock_give(&m->lock);

    *out = pins;
    return count;
}

bool manifest_pin_named(struct manifest *m, uint64_t number)
{
    lock_take(&m->lock);
    bool has_refs = intmap_get(&m->state.refs, number) != NULL;
    if (has_refs)
        (void)manifest_state_change_refs(&m->state, number, 1);
    lock_give(&m->lock);
    return has_refs;
}

void manifest_pin_new(struct manifest *m, uint64_t number)
{
    lock_take(&m->lock);
    (void)manifest_state_change_refs(&m->state, number, 1);
    lock_give(&m->lock);
}

void manifest_pin_release(struct manifest *m, const struct manifest_pin *pin)
{
    lock_take(&m->lock);
    assert(intmap_get(&m->state.refs, pin->number));
    bool has_refs = manifest_state_change_refs(&m->state, pin->number, -1);
    lock_give(&m->lock);

    /* The state reflects only durable edits, so no tablet has the file after a crash either. */
    if (!has_refs && m->on_dropped)
        m->on_dropped(m->dropped_arg, pin->number, pin->size_bytes);
}

bool manifest_has_file(struct manifest *m, uint64_t number)
{
    lock_take(&m->lock);
    bool has_refs = intmap_get(&m->state.refs, number) != NULL;
    lock_give(&m->lock);
    return has_refs;
}
