/* tablespace_record.c: encodes and decodes the regions and tablespaces of the membership record. */
#include "storage/tablet/tablespace_record.h"

#include "storage/tablet/zone_map.h"

int tablespace_record_find(const struct tablespace_record *record, uint32_t tablespace)
{
    for (int slot = 0; slot <= record->last_slot; slot++)
        if (record->slots[slot].tablespace == tablespace)
            return slot;
    return -1;
}

uint32_t tablespace_record_count_groups(const struct store_identity *id, uint32_t slot)
{
    uint32_t count = 0;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + id->n_data_groups; group++)
        count += id->roster.tablespaces.slot_of[group] == slot;
    return count;
}

bool tablespace_record_is_needed(const struct store_identity *id)
{
    bool is_needed = id->roster.tablespaces.last_slot != 0;
    for (uint32_t i = 0; i < id->n_nodes; i++)
        is_needed |= id->nodes[i].region[0] != 0;
    return is_needed && id->roster.version;
}

void tablespace_record_put(struct buf *out, const struct store_identity *id)
{
    const struct tablespace_record *record = &id->roster.tablespaces;
    for (uint32_t i = 0; i < id->n_nodes; i++)
        store_text_put(out, id->nodes[i].region);
    buf_put_u8(out, record->last_slot);
    for (uint32_t slot = 1; slot <= record->last_slot; slot++) {
        buf_put_le32(out, record->slots[slot].tablespace);
        place_policy_put(out, &record->slots[slot].policy);
    }
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + id->n_data_groups; group++) {
        buf_put_u8(out, record->slot_of[group]);
        node_set_put(out, record->readers[group]);
    }
}

static bool take_slots(struct buf_reader *in, struct tablespace_record *record)
{
    record->last_slot = buf_take_u8(in);
    if (record->last_slot > TABLESPACES_MAX)
        return false;
    for (int i = 1; i <= record->last_slot; i++) {
        struct tablespace_slot *slot = &record->slots[i];
        slot->tablespace = buf_take_le32(in);
        place_policy_take(in, &slot->policy);
        if (slot->tablespace != TABLESPACE_DROPPED &&
            tablespace_record_find(record, slot->tablespace) != i)
            return false;
    }
    return true;
}

bool tablespace_record_take(struct buf_reader *in, struct store_identity *id)
{
    struct tablespace_record *record = &id->roster.tablespaces;
    for (struct store_node *node = id->nodes; node < id->nodes + id->n_nodes; node++) {
        store_text_take(in, node->region, sizeof node->region);
        if (*node->region && !zone_name_is_valid(node->region))
            return false;
    }
    if (!take_slots(in, record))
        return false;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + id->n_data_groups; group++) {
        record->slot_of[group] = buf_take_u8(in);
        record->readers[group] = node_set_take(in);
        if (record->slot_of[group] > record->last_slot ||
            node_set_count(record->readers[group]) > REGION_LIST_MAX ||
            !node_set_is_subset(record->readers[group], store_identity_known(id)))
            return false;
    }
    return !in->bad && tablespace_record_is_needed(id);
}
