/* backup_wire.h: what cairnctl and a node say to each other about backups.
 *
 * One statement, CALL cairn_backup(), is a conversation: the node asks for a COPY FROM STDIN, which
 * is a request, and answers with a COPY TO STDOUT, again and again. So an error is heard at once,
 * and all that the node holds for it ends with the connection. A request begins with its number
 * (u8); another form takes another number. Integers are little endian; range, page and versions are
 * those of history.h.
 *
 *     HELLO    nothing                             -> cluster (sized text), u32 level (rpc.h),
 *                                                     u64 ts of the node's start
 *     OPEN     u64 floor (0: ts), u64 ts (0: now)  -> u64 ts, u64 from, table x n
 *     READ     u64 storage, u16 shard, range       -> page
 *
 *     OBJECTS  versions of BACKUP_OBJECTS          -> nothing
 *     PLAN     schema, table, new schema, new name (sized; all empty: the whole cluster)
 *                                                  -> table x n; nothing is changed yet
 *     BEGIN    nothing                             -> nothing
 *     ROWS     u64 storage, versions               -> nothing
 *     INDEX    u64 storage: it has all its rows    -> nothing
 *     COMMIT   nothing                             -> nothing, and the statement ends
 *
 *     table := u64 storage, u16 shards, name (sized; empty: a part of the catalog)
 *
 * OPEN keeps versions above floor from being collected until the next OPEN. Its `from` is the last
 * moment in [floor, ts] at which a table or a column went: what they held before cannot be read.
 */
#ifndef CAIRN_BASE_ENCODING_BACKUP_WIRE_H
#define CAIRN_BASE_ENCODING_BACKUP_WIRE_H

enum backup_request {
    BACKUP_ASK_HELLO = 1,
    BACKUP_ASK_OPEN,
    BACKUP_ASK_READ,
    BACKUP_ASK_OBJECTS,
    BACKUP_ASK_PLAN,
    BACKUP_ASK_BEGIN,
    BACKUP_ASK_ROWS,
    BACKUP_ASK_INDEX,
    BACKUP_ASK_COMMIT,
};

enum {
    BACKUP_OBJECTS = 1,                   /* the storage of the catalog's objects */
    BACKUP_BYTES_MAX = 260 * 1024 * 1024, /* of a request or a block: a page and the longest row */
};

#endif
