/* txn_ledger.c: encodes and stores the ledgers of the change journal. */
#include "storage/txn/entry/txn_ledger.h"

enum { SCOPE_AT = 2, GROUP_AT = 6, KEY_BYTES = 10 };

void txn_ledger_encode(const struct txn_ledger *ledger, struct buf *out)
{
    buf_put_le32(out, ledger->scope);
    buf_put_le32(out, ledger->group);
    buf_put_le64(out, ledger->version);
    buf_put_le64(out, ledger->size);
    buf_put_le64(out, ledger->count);
    buf_put_le64(out, ledger->newest_ts);
}

bool txn_ledger_take(struct buf_reader *in, struct txn_ledger *out)
{
    out->scope = buf_take_le32(in);
    out->group = buf_take_le32(in);
    out->version = buf_take_le64(in);
    out->size = buf_take_le64(in);
    out->count = buf_take_le64(in);
    out->newest_ts = buf_take_le64(in);
    return !in->bad && out->group < PLACE_DATA_GROUP_FIRST + PLACE_DATA_GROUPS_MAX;
}

/* ---- the state store ---- */

static void make_key(uint8_t *key, enum txn_ledger_place place, uint32_t scope, uint32_t group)
{
    key[0] = 'Z';
    key[1] = (uint8_t)place;
    store_be32(key + SCOPE_AT, scope);
    store_be32(key + GROUP_AT, group);
}

static struct txn_ledger get(const struct group *store, enum txn_ledger_place place, uint32_t scope,
                             uint32_t group)
{
    uint8_t key[KEY_BYTES];
    const uint8_t *value;
    size_t len;
    make_key(key, place, scope, group);
    if (!group_state_get(store, key, sizeof key, &value, &len))
        return txn_ledger_initial(scope, group);

    struct buf_reader in = buf_reader_of(value, len);
    struct txn_ledger ledger;
    txn_ledger_take(&in, &ledger);
    return ledger;
}

static void put(struct group_apply *apply, enum txn_ledger_place place,
                const struct txn_ledger *ledger)
{
    uint8_t key[KEY_BYTES];
    struct buf value = {0};
    make_key(key, place, ledger->scope, ledger->group);
    txn_ledger_encode(ledger, &value);
    group_state_put(apply, key, sizeof key, value.data, value.len);
    buf_done(&value);
}

struct txn_ledger txn_ledger_get_own(const struct group *group, uint32_t scope)
{
    return get(group, LEDGER_OWN, scope, 0);
}

struct txn_ledger txn_ledger_get_listed(const struct group *system, uint32_t scope, uint32_t group)
{
    return get(system, LEDGER_LISTED, scope, group);
}

bool txn_ledger_has_own(const struct group *group)
{
    uint8_t key[KEY_BYTES];
    struct group_state_iter it;
    struct group_state_item item;
    make_key(key, LEDGER_OWN, 0, 0);
    group_state_seek(group, &it, key, SCOPE_AT, NULL, 0);
    return group_state_next(&it, &item);
}

void txn_ledger_collect(const struct group *group, enum txn_ledger_place place,
                        const uint32_t *scope, struct buf *out)
{
    uint8_t key[KEY_BYTES];
    struct group_state_iter it;
    struct group_state_item item;
    make_key(key, place, scope ? *scope : 0, 0);
    group_state_seek(group, &it, key, scope ? GROUP_AT : SCOPE_AT, NULL, 0);
    while (group_state_next(&it, &item))
        buf_put(out, item.value, item.value_len);
}

/* ---- entries ---- */

void txn_ledger_put_own(struct group_apply *apply, const struct txn_ledger *ledger)
{
    put(apply, LEDGER_OWN, ledger);
}

void txn_ledger_make_command(enum txn_ledger_place place, const struct txn_ledger *ledger,
                             struct buf *out)
{
    struct txn_command head = {.kind = TXN_ENLIST, .flags = TXN_FREES, .session = place};
    txn_command_begin(out, &head, NULL);
    txn_ledger_encode(ledger, out);
}

void txn_ledger_apply(struct group_apply *apply, const struct txn_command *command)
{
    const struct group *group = group_apply_group(apply);
    struct buf_reader in = command->items;
    struct txn_ledger ledger;
    if (!txn_ledger_take(&in, &ledger))
        return; /* Leaders propose only valid ledgers. */

    if (command->session == LEDGER_LISTED) {
        if (ledger.version > txn_ledger_get_listed(group, ledger.scope, ledger.group).version)
            put(apply, LEDGER_LISTED, &ledger);
        return;
    }

    struct txn_ledger own = txn_ledger_get_own(group, ledger.scope);
    if (ledger.version > own.version) {
        own.version = ledger.version;
        put(apply, LEDGER_OWN, &own);
    }
}
