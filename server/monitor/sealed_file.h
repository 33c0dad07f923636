/* sealed_file.h: a small file in the store that is replaced as a whole, and is encrypted if the
 * store is. A file that cannot be read or written causes a warning and never stops the node.
 *
 *     0    u8   version, which is 1
 *     1    u8   1 if the contents are a record of base/crypto/keyring.h, and otherwise 0
 *     2    the contents
 *     end  u32  CRC-32C of all preceding bytes, little-endian
 */
#ifndef CAIRN_SERVER_MONITOR_SEALED_FILE_H
#define CAIRN_SERVER_MONITOR_SEALED_FILE_H

#include "server/session/session.h"

/* The owner sets the first four fields, and zeroes the rest. */
struct sealed_file {
    const struct sql_node *node;
    const char *name;
    /* Such a file is written in place. A crash can damage it, so its failures are not logged. */
    bool is_unsynced;
    /* The contents are the whole file, with its version and checksum, and are never encrypted. */
    bool is_plain;
    mono_ns saved_ns;
    size_t size_bytes;
    bool has_failed;
};

/* Fills the empty buffer `out`. It stays empty if the file is missing or cannot be used. */
void sealed_file_load(struct task *task, struct sealed_file *file, struct buf *out);
/* Returns whether the file may be saved again. The pause grows with the file's size, from
 * `pause_us` up to a minute. Nothing is due while the disk stalls, because a write would hang. */
bool sealed_file_is_due(const struct sealed_file *file, uint64_t pause_us);
/* Replaces the file. Calls for one file must not overlap. */
MUST_CHECK int sealed_file_save(struct task *task, struct sealed_file *file,
                                const struct buf *contents, struct err *err);
/* Removes the file if it can. */
void sealed_file_remove(struct task *task, const struct sealed_file *file);

#endif
