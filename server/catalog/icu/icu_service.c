/* icu_service.c: the search for an ICU library, and the requests between nodes. */
#include "server/catalog/icu/icu_service.h"

#include <string.h>

#include "server/catalog/icu/icu_copy.h"
#include "storage/tablet/store.h"

#define REQUEST_TIMEOUT_NS UINT64_C(120000000000)

enum { METHOD_ICU = 246, REQUEST_VERSION = 1, BUSY_POLL_NS = 10000000 };

static int lock_copies(struct task *task, struct icu_service *service, struct err *err)
{
    while (atomic_exchange(&service->is_busy, true))
        if (task_sleep(task, BUSY_POLL_NS, err))
            return err->code;
    return 0;
}

static void load_installed(struct task *task, void *arg)
{
    icu_library_load_installed();
}

int icu_service_load(struct task *task, struct icu_service *service, const struct icu_need *need,
                     struct err *err)
{
    if (icu_need_find_library(need))
        return 0;
    if (lock_copies(task, service, err))
        return err->code;
    /* An installed library comes first, because it gets the system's security updates. */
    job_run(task, load_installed, NULL);
    if (!icu_need_find_library(need))
        icu_copy_load(task, service->node->store_path, need->rules ? NULL : need->library);
    atomic_store(&service->is_busy, false);
    if (icu_need_find_library(need))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u lacks the ICU library %s",
            kv_self(service->node->kv), need->rules ? "of an index" : need->library);
    return err_hint(err, "Install that release of ICU on the node, or copy the directory \"icu\" "
                         "from the store of another node into its store.");
}

int icu_service_keep(struct task *task, struct icu_service *service,
                     const struct icu_library *library, struct err *err)
{
    if (atomic_load(&service->is_kept[library->index]))
        return 0;
    if (lock_copies(task, service, err))
        return err->code;
    int rc = icu_copy_keep(task, service->node->store_path, library, err);
    atomic_store(&service->is_kept[library->index], rc == 0);
    atomic_store(&service->is_busy, false);
    return rc;
}

/* ---- requests ---- */

static int send_request(struct task *task, struct rpc *rpc, node_id to, const char *name,
                        struct err *err)
{
    struct buf msg = {0};
    struct rpc_reply reply;
    buf_put_u8(&msg, REQUEST_VERSION);
    buf_put_text(&msg, name);
    struct rpc_call call = {to, METHOD_ICU, RPC_BULK, msg.data, msg.len};
    call.timeout_ns = REQUEST_TIMEOUT_NS;
    int rc = rpc_call(task, rpc, &call, &reply, err);
    buf_done(&msg);
    if (!rc)
        rpc_reply_done(&reply);
    return rc;
}

int icu_service_load_everywhere(struct task *task, struct sql_node *node, const char *name,
                                struct err *err)
{
    node_id self = kv_self(node->kv);
    int rc = send_request(task, node->rpc, self, name, err);
    for (node_id id = 0; (id = node_set_next(store_nodes(node->store), id));) {
        struct err failure;
        if (id == self || !store_node_alive(node->store, id) ||
            !send_request(task, node->rpc, id, name, &failure) ||
            rc == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
            continue;
        *err = failure;
        rc = err->code;
    }
    return rc;
}

static int serve(struct task *task, void *service, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    struct buf_reader r = buf_reader_of(in->msg, in->msg_len);
    char name[ICU_NAME_BYTES] = {0};
    struct err ignored; /* The node tries again in the background, and logs the error then. */
    if (buf_take_u8(&r) == REQUEST_VERSION && buf_reader_left(&r) < sizeof name)
        memcpy(name, r.at, buf_reader_left(&r));
    if (!icu_library_is_name(name))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for an ICU library");
    if (icu_service_load(task, service, &(struct icu_need){.library = name}, err))
        return err->code;
    (void)!icu_service_keep(task, service, icu_library_find(name), &ignored);
    return 0;
}

void icu_service_init(struct icu_service *service, struct sql_node *node)
{
    *service = (struct icu_service){.node = node};
    rpc_handle(node->rpc, METHOD_ICU, "icu_library", serve, service);
}
