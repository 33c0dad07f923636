/* Fuzzes the decoders of membership records and administrative commands, and runs the membership
 * planner on accepted input. The resulting record must be decodable. */
#include <assert.h>
#include <stdlib.h>

#include "base/crc32c.h"
#include "base/mem.h"
#include "storage/placement/admin_msg.h"
#include "tests/fuzz/fuzz_main.h"

enum { ORDER_BYTES = 24, CRC_AT = 12, BODY_AT = 16 };

static void plan(struct store_identity *id, const struct admin_command *order)
{
    struct cluster_observation sight = {.alive = store_identity_known(id), .has_propagated = true};
    struct admin_result outcome;
    struct buf bytes = {0};
    struct err err;
    sight.in_place = sight.alive;
    if (id->roster.version > UINT32_MAX / 2 ||
        membership_apply_command(id, &sight, order, &outcome, &err))
        return;
    membership_next_step(id, &sight, &outcome);
    store_identity_encode(id, &bytes);
    int rc = store_identity_decode(bytes.data, bytes.len, id, &err);
    assert(!rc);
    buf_done(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct admin_command order;
    struct admin_result outcome;
    struct err err;
    if (!admin_result_take(data, size, &outcome, &err))
        assert(strlen(outcome.text) < size);
    if (!admin_command_take(data, size, &order, &err))
        assert(order.policy.regions.count <= REGION_LIST_MAX);
    if (size < ORDER_BYTES + BODY_AT || admin_command_take(data, ORDER_BYTES, &order, &err))
        return 0;
    struct store_identity *id = mem_alloc(sizeof *id);
    struct buf bytes = {0};
    buf_put(&bytes, data + ORDER_BYTES, size - ORDER_BYTES);
    store_le32(bytes.data + CRC_AT, crc32c(0, bytes.data + BODY_AT, bytes.len - BODY_AT));
    if (!store_identity_decode(bytes.data, bytes.len, id, &err)) {
        assert(id->roster.version == store_identity_roster_version(bytes.data, bytes.len));

        /* A node raises an old identity at its start, before it plans anything. */
        if (id->level < CLUSTER_VERSION_OLDEST)
            id->level = CLUSTER_VERSION_OLDEST;
        plan(id, &order);
    }
    buf_done(&bytes);
    free(id);
    return 0;
}

/* Gives the nodes regions, and the last group a tablespace. */
static void draw_regions(struct prng *prng, struct store_identity *id)
{
    struct tablespace_record *record = &id->roster.tablespaces;
    struct err err;
    for (uint32_t i = 0; i < id->n_nodes; i++)
        id->nodes[i].region[0] = (char)('a' + prng_below(prng, 3));
    record->last_slot = record->slot_of[1 + id->n_data_groups] = 1;
    record->slots[1].tablespace = 1 + (uint32_t)prng_below(prng, 3);
    record->readers[1 + id->n_data_groups] = node_set_from_mask(prng_below(prng, 16));
    int rc = place_policy_parse("a,b,c", "a", prng_below(prng, 2) ? "zone" : "region", "b,c",
                                &record->slots[1].policy, &err);
    assert(!rc);
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct store_identity *id = mem_zalloc(1, sizeof *id);
    struct admin_command order = {.verb = (uint8_t)(1 + prng_below(prng, ADMIN_COMMANDS_END - 1)),
                                  .node = {.id = (uint32_t)prng_below(prng, 6),
                                           .rpc = "h:750",
                                           .nonce = prng_below(prng, 4)}};
    admin_command_put(out, &order);
    assert(out->len == ORDER_BYTES);
    id->node_id = id->n_data_groups = 1;
    id->n_nodes = 4;
    id->level = CLUSTER_VERSION_OLDEST + (uint32_t)prng_below(prng, 2);
    id->roster = (struct store_roster){
        .version = (uint32_t)prng_below(prng, 5),
        .n_founders = 3,
        .aside = node_set_from_mask(prng_below(prng, 15)),
        .leaving = node_set_from_mask(prng_below(prng, 16)),
        .holders = {node_set_upto(3), node_set_from_mask(1 + prng_below(prng, 14))}};
    if (prng_below(prng, 2)) {
        id->roster.holders[++id->n_data_groups] = id->roster.born[id->roster.n_added++] =
            node_set_from_mask(14);
        id->roster.n_closed = (uint32_t)prng_below(prng, 3);
    }
    if (prng_below(prng, 2))
        draw_regions(prng, id);
    for (uint32_t i = 0; i < id->n_nodes; i++)
        id->nodes[i].id = i + 1;
    store_identity_encode(id, out);
    free(id);
}
