/* kv_scan_fill.h: full batches for a consumer that pays much for each one, such as a commit. */
#ifndef CAIRN_STORAGE_KV_SCAN_FILL_H
#define CAIRN_STORAGE_KV_SCAN_FILL_H

#include "storage/kv.h"

/* Makes kv_scan_next copy rows together until it has the requested number or several megabytes. The
 * scan must be ordered, must return keys, and must not have been read yet. */
void kv_scan_fill_batches(struct kv_scan *scan);

#endif
