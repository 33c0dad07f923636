/* gateway_inquiry.c: sends and answers the lists of transactions. */
#include "storage/txn/recovery/gateway_inquiry.h"

#include <assert.h>
#include <stdlib.h>

#include "base/cluster_version.h"
#include "base/runtime/fan_out.h"
#include "storage/txn/recovery/txn_recovery.h"

enum { METHOD_INQUIRY = 47, ID_BYTES = 16 };
#define ANSWER_NS (500 * TXN_MS)

struct question {
    struct kv_txn_id id;
    bool has_ended;
};

/* ---- the gateway ---- */

struct lookup {
    struct kv *kv;
    struct buf_reader ids;
    uint8_t *is_running;
};

/* Answers for the transactions that belong to the current core. */
static void look_up(struct task *task, void *arg)
{
    const struct lookup *lookup = arg;
    const struct kv *kv = lookup->kv;
    struct kv_core *core = kv_core_of(lookup->kv, task);
    struct buf_reader ids = lookup->ids;
    for (size_t i = 0; buf_reader_left(&ids); i++) {
        struct kv_txn_id id = kv_txn_id_take(&ids);
        bool is_of_this_process = id.gateway == kv->self && id.boot_epoch == kv->boot_epoch;
        if (is_of_this_process && intmap_get(&core->txns, id.number))
            lookup->is_running[i] = true;
    }
}

static int serve(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    struct kv *kv = ctx;
    size_t count = in->msg_len / ID_BYTES;
    if (!out || !count || in->msg_len % ID_BYTES)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "inquiry about transactions is malformed");

    for (size_t i = 0; i < count; i++)
        buf_put_u8(&out->msg, false);

    /* A node that is still starting runs no transaction. */
    struct lookup lookup = {kv, buf_reader_of(in->msg, in->msg_len), out->msg.data};
    for (uint32_t i = 0; atomic_load(&kv->ready) && i < kv->n_cores; i++)
        core_call(task, kv->cores[i]->core, TASK_TXN, look_up, &lookup);
    return 0;
}

void gateway_inquiry_register(struct kv *kv)
{
    rpc_handle(kv->rpc, METHOD_INQUIRY, "txn_inquiry", serve, kv);
}

/* ---- the leader ---- */

/* The questions are sorted, so those for one gateway are adjacent. */
struct round {
    struct kv *kv;
    struct question *questions;
    size_t count;
    size_t sent_count; /* The questions that a fiber has taken. */
};

static int compare_questions(const void *left, const void *right)
{
    const struct kv_txn_id *a = &((const struct question *)left)->id;
    const struct kv_txn_id *b = &((const struct question *)right)->id;
    if (a->gateway != b->gateway)
        return a->gateway < b->gateway ? -1 : 1;
    if (a->boot_epoch != b->boot_epoch)
        return a->boot_epoch < b->boot_epoch ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

static int ask_about_one(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct round *round = arg;
    struct question *question = &round->questions[index];
    question->has_ended = !txn_gateway_knows(task, round->kv, &question->id);
    return 0;
}

static int ask_next_gateway(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct round *round = arg;
    struct question *questions = round->questions + round->sent_count;
    struct buf message = {0};
    size_t count = 0;
    for (; round->sent_count < round->count && questions[count].id.gateway == questions->id.gateway;
         round->sent_count++)
        kv_txn_id_put(&message, &questions[count++].id);
    assert(count);

    struct rpc_reply reply;
    struct err unanswered; /* The leader asks again later. */
    struct rpc_call call = {.to = questions->id.gateway,
                            .method = METHOD_INQUIRY,
                            .cls = RPC_STATEMENT,
                            .msg = message.data,
                            .msg_len = message.len,
                            .timeout_ns = ANSWER_NS};
    if (!rpc_call(task, round->kv->rpc, &call, &reply, &unanswered)) {
        for (size_t i = 0; reply.msg_len == count && i < count; i++)
            questions[i].has_ended = !reply.msg[i];
        rpc_reply_done(&reply);
    }
    buf_done(&message);
    return 0;
}

void gateway_inquiry_add(struct gateway_inquiry *inquiry, const struct kv_txn_id *id)
{
    buf_put(&inquiry->questions, &(struct question){.id = *id}, sizeof(struct question));
}

void gateway_inquiry_run(struct task *task, struct kv *kv, struct gateway_inquiry *inquiry)
{
    struct question *questions = (struct question *)inquiry->questions.data;
    size_t added_count = inquiry->questions.len / sizeof *questions;
    if (!added_count)
        return;

    /* A transaction with locks in several groups is asked about once. */
    qsort(questions, added_count, sizeof *questions, compare_questions);
    struct round round = {.kv = kv, .questions = questions, .count = 1};
    uint32_t gateway_count = 1;
    for (size_t i = 1; i < added_count; i++) {
        const struct question *last = &questions[round.count - 1];
        gateway_count += questions[i].id.gateway != last->id.gateway;
        if (compare_questions(&questions[i], last))
            questions[round.count++] = questions[i];
    }
    inquiry->questions.len = round.count * sizeof *questions;

    struct err canceled; /* The transactions without an answer count as running. */
    if (store_level(kv->store) >= TEND_LIST_LEVEL)
        (void)!fan_out(task, "kv_inquiry", gateway_count, ask_next_gateway, &round, &canceled);
    else
        (void)!fan_out(task, "kv_inquiry", round.count, ask_about_one, &round, &canceled);
}

bool gateway_inquiry_has_ended(const struct gateway_inquiry *inquiry, const struct kv_txn_id *id)
{
    const struct buf *questions = &inquiry->questions;
    const struct question *found =
        bsearch(&(struct question){.id = *id}, questions->data, questions->len / sizeof *found,
                sizeof *found, compare_questions);
    assert(found);
    return found->has_ended;
}

void gateway_inquiry_done(struct gateway_inquiry *inquiry)
{
    buf_done(&inquiry->questions);
}
