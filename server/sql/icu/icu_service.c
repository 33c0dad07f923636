/* icu_service.c: the search for an ICU library, and the requests between nodes. */
#include "server/sql/icu/icu_service.h"

#include <string.h>

#include "server/sql/icu/icu_copy.h"
#include "storage/tablet/store.h"
#include "types/type/collator.h"

#define OBTAIN_TIMEOUT_NS UINT64_C(120000000000)

enum { METHOD_ICU = 246, BUSY_POLL_NS = 10000000 };
enum request_kind { REQUEST_FIND = 1, REQUEST_READ, REQUEST_OBTAIN };

struct request {
    struct rpc *rpc;
    node_id to;
    uint8_t kind, file;
    uint64_t number;
    const char *text;
};

static int send_request(struct task *task, const struct request *r, struct buf *answer,
                        struct err *err)
{
    struct buf msg = {0};
    struct rpc_reply reply;
    buf_put_u8(&msg, r->kind);
    buf_put_u8(&msg, r->file);
    buf_put_le64(&msg, r->number);
    buf_put_text(&msg, r->text);
    struct rpc_call call = {r->to, METHOD_ICU, RPC_BULK, msg.data, msg.len};
    call.timeout_ns = r->kind == REQUEST_OBTAIN ? OBTAIN_TIMEOUT_NS : 0;
    int rc = rpc_call(task, r->rpc, &call, &reply, err);
    buf_done(&msg);
    if (rc)
        return rc;
    if (answer)
        buf_put(answer, reply.payload, reply.payload_len);
    rpc_reply_done(&reply);
    return 0;
}

/* Returns the next other node that runs and understands the requests, or 0. */
static node_id next_peer(const struct sql_node *node, node_id id)
{
    while (node->store && (id = node_set_next(store_nodes(node->store), id)))
        if (id != store_node_id(node->store) && store_node_alive(node->store, id) &&
            rpc_version_of(node->rpc, id).level >= ICU_LIBRARY_LEVEL)
            return id;
    return 0;
}

/* ---- obtaining a library ---- */

static int read_from_peer(struct task *task, const void *arg, uint32_t file, uint64_t offset,
                          struct buf *out, struct err *err)
{
    struct request r = *(const struct request *)arg;
    r.kind = REQUEST_READ;
    r.file = (uint8_t)file;
    r.number = offset;
    return send_request(task, &r, out, err);
}

static void fetch(struct task *task, struct sql_node *node, node_id peer,
                  const struct icu_need *need)
{
    struct request r = {node->rpc, peer, REQUEST_FIND, .number = need->key_version,
                        .text = need->rules ? need->rules : need->library};
    struct buf name = {0};
    struct err err;
    int rc = send_request(task, &r, &name, &err);
    r.text = buf_text(&name);
    if (!rc && icu_library_is_name(r.text) && !icu_library_find(r.text))
        rc = icu_copy_import(task, &(struct icu_copy){node->store_path, r.text}, read_from_peer, &r,
                             &err);
    if (rc)
        log_event(node->log, LOG_WARN, "icu_library_failed", LOG_TEXT("library", r.text),
                  LOG_U64("source", peer), LOG_ERR(&err));
    buf_done(&name);
}

static void load_installed(struct task *task, void *arg)
{
    icu_library_load_installed();
}

static int obtain(struct task *task, struct sql_node *node, const struct icu_need *need,
                  struct err *err)
{
    /* An installed library comes first, because it gets the system's security updates. */
    if (!icu_need_find_library(need))
        job_run(task, load_installed, NULL);
    if (!icu_need_find_library(need))
        icu_copy_load(task, node->store_path, need->rules ? NULL : need->library);
    for (node_id peer = 0; !icu_need_find_library(need) && (peer = next_peer(node, peer));)
        fetch(task, node, peer, need);
    const struct icu_library *library = icu_need_find_library(need);
    if (library)
        return icu_copy_keep(task, node->store_path, library, err);
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "node %u could not obtain the ICU library %s", kv_self(node->kv),
                   need->rules ? "of an index" : need->library);
}

int icu_service_obtain(struct task *task, struct icu_service *service, const struct icu_need *need,
                       struct err *err)
{
    while (atomic_exchange(&service->is_busy, true))
        if (task_sleep(task, BUSY_POLL_NS, err))
            return err->code;
    int rc = obtain(task, service->node, need, err);
    atomic_store(&service->is_busy, false);
    return rc;
}

int icu_service_distribute(struct task *task, struct sql_node *node, const char *name,
                           struct err *err)
{
    struct request r = {node->rpc, kv_self(node->kv), REQUEST_OBTAIN, .text = name};
    struct err later;
    int rc = send_request(task, &r, NULL, err);
    for (r.to = 0; (r.to = next_peer(node, r.to));)
        if (send_request(task, &r, NULL, rc ? &later : err))
            rc = err->code;
    return rc;
}

/* ---- answering ---- */

static int serve(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    struct icu_service *service = ctx;
    struct buf_reader r = buf_reader_of(in->msg, in->msg_len);
    uint8_t kind = buf_take_u8(&r), file = buf_take_u8(&r);
    uint64_t number = buf_take_le64(&r);
    char text[COLLATOR_RULES_MAX] = {0};
    if (!r.bad && buf_reader_left(&r) < sizeof text)
        memcpy(text, r.at, buf_reader_left(&r));
    bool has_rules = kind == REQUEST_FIND && number;
    if (kind < REQUEST_FIND || kind > REQUEST_OBTAIN || file > ICU_COPY_CHECKSUM ||
        !(has_rules || icu_library_is_name(text)))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for an ICU library");
    struct icu_copy copy = {service->node->store_path, text};
    if (kind == REQUEST_READ)
        return icu_copy_read(task, &copy, file, number, &out->payload, err);
    if (kind == REQUEST_OBTAIN)
        return icu_service_obtain(task, service, &(struct icu_need){.library = text}, err);
    if (has_rules) {
        const struct icu_library *maker = collator_find_maker(text, number);
        copy.name = maker ? maker->name : NULL;
    }
    if (copy.name && icu_copy_exists(task, &copy))
        buf_put_text(&out->payload, copy.name);
    return 0;
}

void icu_service_init(struct icu_service *service, struct sql_node *node)
{
    *service = (struct icu_service){.node = node};
    rpc_handle(node->rpc, METHOD_ICU, "icu_library", serve, service);
}
