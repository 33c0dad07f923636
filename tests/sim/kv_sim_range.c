/* kv_sim_range.c: the modeled groups have no files to share, so they refuse every move. */
#include "storage/tablet/group_range_prepare.h"

bool group_range_adopt(struct group_apply *apply, const struct group_range_move *move)
{
    group_apply_refuse(apply, "a move of key ranges");
    return false;
}

void group_range_note_change(struct group_apply *apply, uint64_t storage, uint16_t shard)
{
}

int group_range_prepare_source(struct task *task, struct group *group,
                               const struct group_range_move *move, raft_index *index,
                               struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "moving key ranges is not supported");
}

int group_range_prepare_target(struct task *task, struct group *group,
                               const struct group_range_move *move, raft_index source_index,
                               bool *is_ready, struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "moving key ranges is not supported");
}

enum group_range_spread group_range_find_spread(struct task *task, struct group *group,
                                                raft_index index)
{
    return GROUP_RANGE_ON_FEW;
}
