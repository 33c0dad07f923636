/* delegate_table.h: the values of sequences that a leader has borrowed (kv_delegate.h). The
 * functions do no I/O. The caller checks leadership, and destroys the table when that ends. */
#ifndef CAIRN_STORAGE_TXN_GROUP_DELEGATE_TABLE_H
#define CAIRN_STORAGE_TXN_GROUP_DELEGATE_TABLE_H

#include "storage/kv_delegate.h"

struct delegate_table;

/* The term keeps the tickets apart from those of all other leaders of the group. */
struct delegate_table *delegate_table_create(uint64_t term) MUST_CHECK;
void delegate_table_destroy(struct delegate_table *table); /* It may be NULL. */

/* Serves a request from the node `sender`. PEEK and RECALL get KV_DELEGATE_WAIT while a FILL is
 * due, because its values would otherwise be lost. */
struct kv_delegate_answer delegate_table_serve(struct delegate_table *table,
                                               const struct kv_delegate_request *request,
                                               node_id sender, uint64_t now_ns);
/* Returns the node that holds the sequence's ticket, or 0 if there is none. */
node_id delegate_table_borrower(const struct delegate_table *table, uint32_t sequence);
/* Ends the sequence's ticket, as when its holder has died. */
void delegate_table_revoke(struct delegate_table *table, uint32_t sequence);

#endif
