/* journal_news.h: tells waiting readers of the change journal about a commit (journal.md, J5).
 *
 * A leader sends one message to each node that has read from it since its last message. The message
 * is the group's newest commit timestamp (u64). It may be lost, because readers also poll.
 */
#ifndef CAIRN_STORAGE_TXN_JOURNAL_NEWS_H
#define CAIRN_STORAGE_TXN_JOURNAL_NEWS_H

#include "storage/txn/group/txn_group.h"

/* The leader calls this when a transaction with a change set has committed. */
void journal_news_send(struct txn_group *g);
void journal_news_register(struct kv *kv);

#endif
