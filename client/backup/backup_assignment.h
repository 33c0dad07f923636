/* backup_assignment.h: the input of a worker, which copies a part into a data file (recovery.md).
 *
 *     0  u8 format (1)    1  u8 has indexes    2  u8 pace in percent    3  u64 storage
 *    11  u16 shard       13  range (history.h), start and end of the part, place (each sized)
 *
 * An assignment has no credentials and no encryption key. A worker uses those of its own node.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_ASSIGNMENT_H
#define CAIRN_CLIENT_BACKUP_BACKUP_ASSIGNMENT_H

#include "client/backup/backup_file.h"

struct backup_assignment {
    bool has_indexes;
    uint8_t pace_percent;
    uint64_t storage;
    uint16_t shard;
    struct history_range range;
    struct backup_part part;
    const char *place; /* The folder of the chain. It is encoded with its NUL. */
};

void backup_assignment_put(struct buf *out, const struct backup_assignment *a);
/* Returns false if the input is malformed. *out points into the input. */
bool backup_assignment_decode(struct buf_reader in, struct backup_assignment *out);

#endif
