/* row_stamp.c: draws births from the node's clock. */
#include "server/session/row_stamp.h"

#include <stdatomic.h>

#include "server/session/session_txid.h"
#include "storage/tablet/store.h"

/* A node inserts fewer rows in a microsecond, so its births do not run ahead of the clock. */
enum { BIRTHS_PER_US = 8 };

int64_t row_stamp_draw_births(void *session, int64_t wanted, uint32_t count)
{
    struct sql_node *node = ((struct session *)session)->node;
    int64_t now = (int64_t)hlc_micros(hlc_now(store_hlc(node->store))) * BIRTHS_PER_US;
    int64_t next = atomic_load(&node->next_birth);
    int64_t first = 0;
    do {
        bool continues = wanted && wanted == next;
        first = continues || next > now ? next : now;
    } while (!atomic_compare_exchange_weak(&node->next_birth, &next, first + count));
    return first;
}

int row_stamp_get_writer(struct task *task, void *session, uint32_t *xid, struct err *err)
{
    struct session *s = session;
    if (session_txid_assign(task, s, err))
        return err->code;
    *xid = (uint32_t)s->txn.txid;
    return 0;
}
