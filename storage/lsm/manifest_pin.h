/* manifest_pin.h: keeps SST files on disk, so that a later edit can name them again.
 *
 * A pin counts as a reference to the file, like that of a tablet. A reader's snapshot would not do,
 * because it only postpones the deletion of a file that the manifest has dropped. Pins are not
 * durable: after a crash, a file that no tablet names is deleted.
 *
 * All functions may be called on any core, and none of them waits.
 */
#ifndef CAIRN_STORAGE_LSM_MANIFEST_PIN_H
#define CAIRN_STORAGE_LSM_MANIFEST_PIN_H

#include "storage/lsm/manifest.h"

struct manifest_pin {
    uint64_t number, uid, size_bytes; /* As in struct manifest_file. */
};

/* Pins the files of all tablets of a group, and returns their count. The caller frees *out. */
size_t manifest_pin_group(struct manifest *m, uint32_t group, struct manifest_pin **out);
/* Pins a file, or returns false if it has no reference left, and so is being deleted. */
bool manifest_pin_named(struct manifest *m, uint64_t number) MUST_CHECK;
/* Pins a file that the caller has written or already pinned. */
void manifest_pin_new(struct manifest *m, uint64_t number);
/* Releases a pin, which deletes the file if it has no other reference. */
void manifest_pin_release(struct manifest *m, const struct manifest_pin *pin);
/* Returns whether a tablet or a pin refers to the file. */
bool manifest_has_file(struct manifest *m, uint64_t number);

#endif
