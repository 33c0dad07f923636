/* backup_wire.h: the protocol between cairnctl and a node for backup and restore.
 *
 * The whole exchange runs inside one statement, CALL cairn_backup(). The node repeatedly reads a
 * request with COPY FROM STDIN and sends the response with COPY TO STDOUT. Errors therefore reach
 * the client at once, and the node releases all its state when the connection ends.
 *
 * A request begins with its type (u8). A changed format must get a new type. Integers are little
 * endian. The formats of range, page and versions are defined in history.h. `storage` is the ID of
 * a physical table, and `level` is the cluster version.
 *
 *     HELLO    u8 has key (absent: 0)              -> cluster (sized text), u32 level (rpc.h),
 *                                                     u64 ts of the node's start
  *     OPEN_HELD   u64 floor (0: ts), u64 ts (0: now), u8 tolerant, and if it is 1, u8 partial
 *                                                  -> u64 ts, u64 from; if tolerant, unavailable
 *                                                     groups (sized; u32 each) and their tables
 *                                                     (sized; table x n); u32 ms between
 *                                                     checkpoints, u32 ms between rounds, u8 lanes,
 *                                                     drop x n (sized), (u64 rows, u64 bytes) x n
 *                                                     (sized), table x n
 *     READ     u64 storage, u16 shard, range       -> page
 *     READ_HELD   as READ, for up to `lanes` shards -> page (sized) x n
 *     HOLD     a hold (history_hold.h)             -> u8 intact (storage/kv_hold.h)
 *     BOUND    nothing                             -> nothing; the versions after the `ts` of the
 *                                                     last OPEN need not be kept
 *     NOTE     place (sized)                       -> nothing
  *     OPEN_INDEXED   u64 floor, u64 ts             -> as OPEN_HELD, with these before the tables:
 *                                                     u32 number of indexes, origin
 *     READ_MARKED    u64 mark, as READ_HELD        -> as READ_HELD
 *     COPIED   staged x n                          -> nothing
 *     IS_DUE   nothing                             -> u8 whether a final file is needed
 *     SPLITS   nothing                             -> splits x n (sized), u64 size from which
 *                                                     workers copy a part
 *     READ_PARTS   as READ_HELD, with an end (sized; empty: none) after each range
 *                                                  -> as READ_HELD
 *     PACE     u8 percent of the time to work beside a busy application
 *                                                  -> u8 percent for its current load
 *     LEADERS  (u64 storage, u16 shard, key (sized)) x n
 *                                                  -> live nodes (sized; u32 each), u32 node x n
 *     DELEGATE u32 node, assignment                -> name of a data file, or error message (sized)
 *     READ_SOME   a request of type READ_HELD, READ_MARKED or READ_PARTS
 *                                                  -> the pages of its first shards, at least one
 *     END      nothing                             -> nothing, and the statement ends
 *
 *     OBJECTS  versions of BACKUP_OBJECTS          -> nothing
 *     BEGIN    nothing                             -> nothing
 *     ROWS     u64 storage, versions               -> nothing
 *     INDEX    u64 storage (all its rows are sent) -> nothing
 *     COMMIT   nothing                             -> nothing, and the statement ends
 *
 *     table := u64 storage, u16 shards, name (sized; empty: a part of the catalog)
 *     splits := u64 storage, u16 shard, ascending keys (sized; each sized)
 *     drop  := u64 commit timestamp, u8 enum backup_drop, name of the table (sized)
 *
 * An encrypted cluster refuses every kind of OPEN unless HELLO has said that the client encrypts
 * the backup. Nodes before release 0.16 ignore that byte.
 *
 * OPEN protects the row versions above `floor` from garbage collection until the next OPEN. In its
 * response, `from` is the latest time in [floor, ts] at which a table or a column was dropped. The
 * dropped data cannot be read for earlier times.
 *
 * A tolerant OPEN succeeds even if data groups are unavailable. With
 * `partial`, READ does not wait for the transactions that depend on these groups.
 *
  * Unless the round is partial, its tables include those that were dropped after `floor`, so
 * drops do not raise `from`.
 *
  * For OPEN_INDEXED and the next three requests, backup_origin.h defines origin and staged. The
 * tables then include the indexes as of `ts`, and staged tables can be read too.
 * READ_MARKED checks the groups for the given mark, and not for the `known` of each range. COPIED
 * says up to which timestamps the archive has the staged tables.
 *
 * SPLITS lists the keys between the tablets
 * of a shard that has several. They may be outdated, because READ_PARTS accepts any bounds.
 * READ_SOME lets the node bound the response, which would otherwise hold four long rows.
 *
 * LEADERS names the node that probably leads each key, or 0. DELEGATE needs no OPEN. It runs a
 * worker on the node, and waits for its end. client/backup/backup_assignment.h defines its input.
 *
 * These requests belong to a switchover. Only nodes interpret the streams.
 *
 *     LIST_STREAMS    nothing                      -> streams (sized; empty: none), and the names
 *                                                     of their slots (sized each)
 *     STAGE_STREAMS   streams                      -> nothing
 *
 * NOTE says that the last OPEN has become a complete backup, whose age the
 * cluster then reports.
 */
#ifndef CAIRN_BASE_ENCODING_BACKUP_WIRE_H
#define CAIRN_BASE_ENCODING_BACKUP_WIRE_H

#include <stdint.h>

#include "base/cluster_version.h"

enum backup_request {
    BACKUP_ASK_HELLO = 1,
    BACKUP_ASK_READ = 3,
    BACKUP_ASK_OBJECTS,
    BACKUP_ASK_BEGIN = 6,
    BACKUP_ASK_ROWS,
    BACKUP_ASK_INDEX,
    BACKUP_ASK_COMMIT,
    BACKUP_ASK_NOTE = 11,
    BACKUP_ASK_END,
    BACKUP_ASK_OPEN_HELD,
    BACKUP_ASK_READ_HELD,
    BACKUP_ASK_HOLD,
    BACKUP_ASK_OPEN_INDEXED,
    BACKUP_ASK_READ_MARKED,
    BACKUP_ASK_COPIED,
    BACKUP_ASK_IS_DUE,
    BACKUP_ASK_BOUND,
    BACKUP_ASK_SPLITS,
    BACKUP_ASK_READ_PARTS,
    BACKUP_ASK_PACE,
    BACKUP_ASK_LEADERS,
    BACKUP_ASK_DELEGATE,
    BACKUP_ASK_READ_SOME,
};

enum { BACKUP_ASK_LIST_STREAMS = 48, BACKUP_ASK_STAGE_STREAMS };

enum backup_drop : uint8_t {
    BACKUP_DROP_TABLE = 1,
    BACKUP_DROP_ROWS, /* The table was truncated, rewritten or resharded. */
    BACKUP_DROP_COLUMN,
};

enum {
    BACKUP_LANES_MAX = 4,
    BACKUP_OBJECTS = 1, /* The ID of the physical table that holds the catalog's objects. */
    /* The maximum size of a backup request or block, which allows for a page of row versions plus
     * the longest row. */
    BACKUP_BYTES_MAX = 260 * 1024 * 1024,
};

/* The ID of the physical table with the replication origins. */
enum { BACKUP_ORIGINS = 5 };
/* The files of this cluster version and later ones have that table. */
enum { BACKUP_FIRST_WITH_ORIGINS = 15 };

#endif
