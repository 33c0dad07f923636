/* kv_members.h: finds the groups to which a statement's tables have moved (ranges.md, N12). */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_MEMBERS_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_MEMBERS_H

#include "storage/txn/gateway/kv_txn.h"

/* Returns whether this node knows a move of one of the tables in the body of a TXN_OP_OPEN. */
bool kv_tables_have_moved(struct kv *kv, struct buf_reader tables);
/* Returns the same for the tables of the current statement. */
bool kv_statement_has_moved(const struct kv_txn *txn);
/* Adds all members of these tables to txn->statement.groups. There may be thousands. */
void kv_statement_add_members(struct kv_txn *txn);
/* Makes room for `count` groups in that list, which may lose its contents. */
void kv_statement_reserve_groups(struct kv_txn *txn, uint32_t count);

#endif
