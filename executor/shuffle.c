/* shuffle.c: partitions the rows of an instance, keeps them and serves them to other nodes. */
#include "executor/shuffle.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/encoding/key_bucket.h"
#include "base/encoding/key_vec.h"
#include "base/hashmap.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/rpc/rpc.h"
#include "base/runtime/compute.h"
#include "executor/fragment_codec.h"
#include "executor/rows/batch_codec.h"

enum { METHOD_SHUFFLE = 233, REQUEST_BYTES = 16, ROOM_SHARE = 8 };

/* The seed keeps a row's instance independent of its place in hash tables and spill files. */
#define SHUFFLE_SEED UINT64_C(0x73687566666c65)

/* An encoded batch. */
struct message {
    struct message *next;
    size_t len;
    uint8_t bytes[];
};

struct partition {
    struct message *messages;
    struct message **tail;
    struct batch_store *overflow; /* It takes the rows when memory is short, and can spill them. */
};

struct shuffle_output {
    uint64_t id;
    uint32_t refs;            /* The producer and each running request hold one reference. */
    struct spill_space spill; /* The output can outlive its producer's share. */
    struct mem_account account;
    struct arena arena; /* It holds the messages. */
    struct buf scratch;
    uint32_t partition_count;
    struct partition partitions[FRAGMENT_NODES_MAX];
};

struct shuffle_service {
    struct rpc *rpc;
    uint32_t core_count;
    struct intmap outputs[]; /* Each core has its own outputs, by ID. */
};

static void unref_output(struct task *task, struct shuffle_output *output)
{
    if (--output->refs)
        return;
    for (uint32_t i = 0; i < output->partition_count; i++)
        batch_store_destroy(task, output->partitions[i].overflow);
    buf_done(&output->scratch);
    arena_done(&output->arena);
    free(output);
}

/* ---- producing ---- */

static void find_shards_by_hash(struct exec *x, struct batch *b, uint16_t *shards)
{
    const struct plan_exchange *plan = x->instance->exchange;
    uint32_t column = plan->key_column;
    uint32_t type = plan_at(&x->plan->plan, plan->op.cols, struct plan_col)[column].type_oid;
    uint64_t *hashes = arena_array(b->arena, uint64_t, batch_count(b));
    struct vec keys;
    keys_canon(x, b, &column, &type, 1, &keys, b->arena);
    keys_hash(&keys, 1, batch_count(b), hashes);
    for (uint32_t i = 0; i < batch_count(b); i++) {
        uint64_t hash = vec_is_null(&keys, i) ? 0 : hash_u64(hashes[i], SHUFFLE_SEED);
        shards[i] = (uint16_t)((hash >> 32) * x->instance->reader->shard_count >> 32);
    }
}

static inline uint32_t find_table_shard(const struct fragment_layout *reader,
                                        const struct kv_schema *table,
                                        const struct plan_key_part *part, const uint8_t *key,
                                        size_t len)
{
    if (table->n_shards == 1)
        return fragment_find_span(reader, key, len);
    if (table->hash_method == KEY_HASH_PREFIX)
        return key_prefix_shard(key, len, table->n_shards);
    struct key_part form = {.kind = part->kind,
                            .desc = part->desc,
                            .nulls_first = part->nulls_first,
                            .dec_scale = part->dec_scale};
    if (table->hash_method == KEY_HASH_SORTED_TEXT)
        return key_bucket_shard(key_bucket_of_sorted_text(&form, key, (uint32_t)len),
                                table->n_shards);
    return key_bucket_shard(key_bucket_of_value(&form, key, (uint32_t)len), table->n_shards);
}

static int find_shards_of_table(struct exec *x, struct batch *b, uint16_t *shards, struct err *err)
{
    const struct plan_exchange *plan = x->instance->exchange;
    const struct plan_key_part *part =
        plan_at(&x->plan->plan, plan->key_part, struct plan_key_part);
    const struct kv_schema *table = x->plan->schemas[x->instance->reader_schema];
    const struct fragment_layout *reader = x->instance->reader;
    const struct vec *keys = &b->cols[plan->key_column];
    uint32_t count = batch_count(b);
    size_t width = keys->kind == part->kind ? key_vec_width(keys) : 0;
    if (width && count >= OPTIMIZATION(dense_kernel_rows)) {
        uint8_t *encoded = arena_alloc(b->arena, count * width);
        key_vec_store(keys, part->desc, b->sel, count, encoded, width);
        for (uint32_t i = 0; i < count; i++)
            shards[i] = (uint16_t)find_table_shard(reader, table, part, encoded + i * width, width);
        return 0;
    }
    struct buf key = {0};
    int rc = 0;
    for (uint32_t i = 0; !rc && i < count; i++) {
        struct datum value = vec_datum(keys, batch_row(b, i));
        buf_reset(&key);
        rc = key_put(&key, part, &value, err);
        shards[i] = rc ? 0 : (uint16_t)find_table_shard(reader, table, part, key.data, key.len);
    }
    buf_done(&key);
    return rc;
}

static bool is_memory_short(const struct shuffle_output *output)
{
    uint64_t bytes = output->arena.total_bytes;
    return bytes >= (uint64_t)OPTIMIZATION(batch_store_memory_bytes) ||
           bytes > mem_room(&output->account) / ROOM_SHARE;
}

static int add_rows(struct task *task, struct shuffle_output *output, struct partition *partition,
                    struct batch *rows, struct err *err)
{
    if (is_memory_short(output))
        return batch_store_add(task, partition->overflow, rows, err);
    for (uint32_t at = 0; at < batch_count(rows);) {
        buf_reset(&output->scratch);
        at = batch_encode_part(rows, at, &output->scratch);
        mem_tag_buf(BUDGET_RPC, &output->scratch);
        struct message *message =
            arena_alloc(&output->arena, sizeof *message + output->scratch.len);
        *message = (struct message){.len = output->scratch.len};
        compute_copy(message->bytes, output->scratch.data, message->len);
        *partition->tail = message;
        partition->tail = &message->next;
    }
    return 0;
}

static int add_batch(struct exec *x, struct shuffle_output *output, struct batch *b,
                     struct err *err)
{
    uint32_t count = batch_count(b);
    uint16_t *shards = arena_array(b->arena, uint16_t, count);
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    if (!x->instance->exchange->key_part)
        find_shards_by_hash(x, b, shards);
    else if (find_shards_of_table(x, b, shards, err))
        return err->code;
    const uint8_t *owners = x->instance->reader->owners;
    const struct batch all = *b;
    /* Each partition has room for the numbers of all rows. */
    uint16_t *sels = arena_alloc(b->arena, sizeof *sels * count * output->partition_count);
    uint32_t sizes[FRAGMENT_NODES_MAX] = {0};
    for (uint32_t i = 0; i < count; i++) {
        size_t partition = owners[shards[i]];
        sels[partition * count + sizes[partition]++] = (uint16_t)batch_row(&all, i);
    }
    for (size_t partition = 0; partition < output->partition_count; partition++) {
        struct batch rows = batch_view(b, sels + partition * count, sizes[partition]);
        if (add_rows(x->env.task, output, &output->partitions[partition], &rows, err))
            return err->code;
    }
    return mem_is_over(&output->account) ? exec_no_memory(x, "A shuffle", err)
                                         : compute_check(count / 20, err);
}

static int add_all_rows(struct exec *x, struct shuffle_output *output, struct err *err)
{
    for (;;) {
        struct batch *b;
        int rc = fragment_next(x, BATCH_ROWS, &b, err);
        if (rc || !b)
            return rc;
        rc = add_batch(x, output, b, err);
        batch_destroy(b);
        if (rc)
            return rc;
    }
}

int shuffle_produce(struct shuffle_service *service, struct exec *x, struct shuffle_output **out,
                    struct shuffle_ticket *ticket, struct err *err)
{
    struct task *task = x->env.task;
    struct shuffle_output *output = mem_zalloc(1, sizeof *output);
    output->refs = 1;
    output->account.parent = x->env.account->parent;
    output->account.limit_bytes = x->env.account->limit_bytes;
    if (x->env.spill) {
        output->spill.whole = spill_space_whole(x->env.spill);
        output->spill.limit_kb = x->env.spill->whole ? x->env.spill->limit_kb : -1;
    }
    output->partition_count = x->instance->reader->instance_count;
    arena_init(&output->arena, &output->account);
    for (uint32_t i = 0; i < output->partition_count; i++) {
        output->partitions[i].tail = &output->partitions[i].messages;
        output->partitions[i].overflow =
            batch_store_create(&output->account, x->env.spill ? &output->spill : NULL);
    }
    bool computes = compute_open(task);
    int rc = add_all_rows(x, output, err);
    compute_close(task, computes);
    if (rc) {
        unref_output(task, output);
        return rc;
    }
    env_random(task->env, &output->id, sizeof output->id);
    *ticket = (struct shuffle_ticket){.core = task_core(task)->index, .id = output->id};
    intmap_put(&service->outputs[ticket->core], output->id, output);
    *out = output;
    return 0;
}

void shuffle_withdraw(struct task *task, struct shuffle_service *service,
                      struct shuffle_output *output)
{
    intmap_remove(&service->outputs[task_core(task)->index], output->id);
    unref_output(task, output);
}

/* ---- serving ---- */

/* A request's position in its partition. The functions that take it run on the producer's core. */
struct cursor {
    struct intmap *outputs;
    uint64_t id;
    uint32_t partition;
    struct shuffle_output *output;
    struct batch_reader reader;
    uint64_t row;
    struct buf message; /* The next batch. It is empty at the end. */
    struct err *err;
    int rc;
};

static void open_cursor(struct task *task, void *arg)
{
    struct cursor *c = arg;
    struct shuffle_output *output = intmap_get(c->outputs, c->id);
    if (!output || c->partition >= output->partition_count)
        return;
    output->refs++;
    c->output = output;
}

static void advance_cursor(struct task *task, void *arg)
{
    struct cursor *c = arg;
    c->rc = fragment_encode_rows(task, c->output->partitions[c->partition].overflow, &c->reader,
                                 &c->row, &c->message, c->err);
}

static void close_cursor(struct task *task, void *arg)
{
    struct cursor *c = arg;
    batch_reader_done(&c->reader);
    buf_done(&c->message);
    unref_output(task, c->output);
}

static int serve_partition(struct task *task, void *ctx, const struct rpc_in *in,
                           struct rpc_stream *stream, struct err *err)
{
    struct shuffle_service *service = ctx;
    if (in->msg_len != REQUEST_BYTES)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "a shuffle request from node %u is malformed",
                       in->from);
    /* The node may have restarted with fewer cores. */
    struct core *core = task_core(task)->runtime->cores[load_le32(in->msg) % service->core_count];
    struct cursor c = {.outputs = &service->outputs[core->index],
                       .id = load_le64(in->msg + 4),
                       .partition = load_le32(in->msg + 12),
                       .err = err};
    core_call(task, core, TASK_ANALYTICS, open_cursor, &c);
    if (!c.output)
        return err_set(err, ERR_CONNECTION_FAILURE,
                       "the rows of a shuffle are no longer available");
    /* The messages no longer change, so any core may read them. */
    const struct message *message = c.output->partitions[c.partition].messages;
    for (; message && !c.rc; message = message->next)
        c.rc = rpc_stream_send(task, stream, "B", 1, message->bytes, message->len, err);
    while (!c.rc) {
        core_call(task, core, TASK_ANALYTICS, advance_cursor, &c);
        if (c.rc || !c.message.len)
            break;
        c.rc = rpc_stream_send(task, stream, "B", 1, c.message.data, c.message.len, err);
    }
    core_call(task, core, TASK_ANALYTICS, close_cursor, &c);
    return c.rc;
}

int shuffle_fetch(struct task *task, struct shuffle_service *service,
                  const struct shuffle_ticket *ticket, uint32_t partition, struct rpc_stream **out,
                  struct err *err)
{
    uint8_t request[REQUEST_BYTES];
    store_le32(request, ticket->core);
    store_le64(request + 4, ticket->id);
    store_le32(request + 12, partition);
    struct rpc_call call = {.to = ticket->node,
                            .method = METHOD_SHUFFLE,
                            .cls = RPC_STATEMENT,
                            .msg = request,
                            .msg_len = sizeof request};
    return rpc_stream_open(task, service->rpc, &call, out, err);
}

struct shuffle_service *shuffle_service_create(struct rpc *rpc, uint32_t core_count)
{
    struct shuffle_service *service =
        mem_zalloc(1, sizeof *service + core_count * sizeof *service->outputs);
    service->rpc = rpc;
    service->core_count = core_count;
    for (uint32_t i = 0; i < core_count; i++)
        intmap_init(&service->outputs[i]);
    rpc_handle_stream(rpc, METHOD_SHUFFLE, "shuffle", serve_partition, service);
    return service;
}

void shuffle_service_destroy(struct shuffle_service *service)
{
    for (uint32_t i = 0; i < service->core_count; i++)
        intmap_done(&service->outputs[i]);
    free(service);
}
