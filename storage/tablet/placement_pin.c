/* placement_pin.c: keeps both counts of pins in one atomic word, so that a new record moves all
 * current pins to the outdated ones in one step.
 *
 *     16 bits: epoch | 24 bits: outdated pins | 24 bits: current pins
 */
#include "storage/tablet/placement_pin.h"

#include <assert.h>

#include "storage/tablet/store_int.h"

enum { COUNT_BITS = 24, COUNT_MASK = (1 << COUNT_BITS) - 1, EPOCH_SHIFT = 2 * COUNT_BITS };

static uint16_t get_epoch(uint64_t pins)
{
    return (uint16_t)(pins >> EPOCH_SHIFT);
}

struct placement_pin placement_pin_take(struct store *store)
{
    uint64_t pins = atomic_fetch_add(&store->membership.pins, 1);
    assert((pins & COUNT_MASK) < COUNT_MASK);
    return (struct placement_pin){.is_held = true, .epoch = get_epoch(pins)};
}

void placement_pin_release(struct store *store, struct placement_pin pin)
{
    if (!pin.is_held)
        return;

    uint64_t pins = atomic_load(&store->membership.pins), fewer;
    do {
        int shift = get_epoch(pins) == pin.epoch ? 0 : COUNT_BITS;
        assert((pins >> shift) & COUNT_MASK);
        fewer = pins - (UINT64_C(1) << shift);
    } while (!atomic_compare_exchange_weak(&store->membership.pins, &pins, fewer));
}

bool placement_pins_are_outdated(const struct store *store)
{
    return (atomic_load(&store->membership.pins) >> COUNT_BITS) & COUNT_MASK;
}

void placement_pins_outdate(struct store *store)
{
    uint64_t pins = atomic_load(&store->membership.pins), next;
    do {
        uint64_t current = pins & COUNT_MASK;
        next = pins - current + (current << COUNT_BITS) + (UINT64_C(1) << EPOCH_SHIFT);
    } while (!atomic_compare_exchange_weak(&store->membership.pins, &pins, next));
}
