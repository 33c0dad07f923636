/* txn_read_index.h: the messages of TXN_OP_READ_INDEX, with which a replica asks its leader for
 * closed timestamps and read leases (transactions.md, F1).
 *
 *     request   flags (u8), the log index of the last response that the sender has stored (u64),
 *               number of tables (u8), table (u64) x n, the body of a TXN_OP_OPEN
 *     response  the response to the TXN_OP_OPEN, closed timestamp (u64) and lease (u8) x n,
 *               the closed timestamp of the group (u64), log index (u64),
 *               the snapshot floor (u64) if the request has READ_INDEX_FLOOR
 */
#ifndef CAIRN_STORAGE_TXN_TXN_READ_INDEX_H
#define CAIRN_STORAGE_TXN_TXN_READ_INDEX_H

enum txn_read_index_flags {
    READ_INDEX_OPENS = 1,  /* The request also acquires a snapshot, as TXN_OP_OPEN does. */
    READ_INDEX_LEASES = 2, /* The sender asks for read leases on the tables. */
    /* With READ_INDEX_OPENS, the sender asks for the lowest timestamp that can be its snapshot
     * (F10). */
    READ_INDEX_FLOOR = 4,
    /* With READ_INDEX_LEASES, they are the leases of reference tables. */
    READ_INDEX_REFERENCES = 8,
};

enum { READ_INDEX_TABLE_BYTES = 9, READ_INDEX_GROUP_BYTES = 16 };

#endif
