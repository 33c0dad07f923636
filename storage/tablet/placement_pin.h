/* placement_pin.h: counts the commits on this node that rely on the placement of their groups
 * (transactions.md, C13).
 *
 * A commit takes a pin before it reads the placement. The pin becomes outdated when the node
 * publishes the next membership record. Heartbeats report that, and the next move then waits.
 */
#ifndef CAIRN_STORAGE_TABLET_PLACEMENT_PIN_H
#define CAIRN_STORAGE_TABLET_PLACEMENT_PIN_H

#include <stdint.h>

struct store;

struct placement_pin {
    bool is_held;
    uint16_t epoch;
};

/* These may be called on any core. Releasing a zeroed pin has no effect. */
struct placement_pin placement_pin_take(struct store *store);
void placement_pin_release(struct store *store, struct placement_pin pin);
bool placement_pins_are_outdated(const struct store *store);

/* Core 0 calls it after it has published the placement of a new record, and before its version. */
void placement_pins_outdate(struct store *store);

#endif
