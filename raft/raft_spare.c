/* raft_spare.c: recognizes the appends for spare followers. */
#include "raft/raft_spare.h"

#include "raft/raft_int.h"

bool raft_spare_may_delay(const struct raft *r, const struct raft_message *message)
{
    if (message->kind != RAFT_MSG_APPEND || !message->entries_count || r->transfer_to)
        return false;
    const struct raft_progress *pr = raft_progress_of(r, message->to);
    return pr && pr->is_spare && pr->state == PEER_REPLICATE && !pr->quarantined &&
           raft_conf_is_voter(&r->conf, pr->id);
}
