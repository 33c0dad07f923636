/* revocation.c: asks all nodes for their certificates before a revocation list is accepted. */
#include <string.h>

#include "server/security/login.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

/* The request is empty, and the reply is a serial number in decimal. */
enum { METHOD_SERIAL = 191 };
#define ANSWER_NS UINT64_C(5000000000)

static struct cert_info describe_own(const struct sql_node *node)
{
    struct buf certificate = {0};
    struct cert_info own = {0};
    if (node->login)
        credentials_certificate(node->login->credentials, &certificate);
    cert_describe(&certificate, 0, &own);
    buf_done(&certificate);
    return own;
}

static int serve_serial(struct task *task, void *node, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    struct cert_info own = describe_own(node);
    buf_put_text(&out->payload, own.serial);
    return 0;
}

void revocation_serve(struct rpc *rpc, struct sql_node *node)
{
    rpc_handle(rpc, METHOD_SERIAL, "certificate_serial", serve_serial, node);
}

struct survey {
    struct sql_node *node;
    const char *serials;
    struct node_set cut, left;
};

/* Asks a node for its certificate. A node that answers is added to `cut` if its certificate is in
 * `serials`, and to `left` otherwise. */
static int ask_node(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct survey *survey = arg;
    struct rpc_call call = {
        .to = to, .method = METHOD_SERIAL, .cls = RPC_STATEMENT, .timeout_ns = ANSWER_NS};
    char serial[CERT_SERIAL_BYTES] = "";
    struct rpc_reply reply;
    struct err silent;
    if (rpc_call(task, survey->node->rpc, &call, &reply, &silent))
        return 0;
    if (reply.payload_len && reply.payload_len < sizeof serial)
        memcpy(serial, reply.payload, reply.payload_len);
    rpc_reply_done(&reply);
    node_set_add(cert_serials_have(survey->serials, serial) ? &survey->cut : &survey->left, to);
    return 0;
}

static int ask_nodes(struct task *task, struct sql_node *node, const char *serials,
                     struct node_set *cut, struct node_set *left, struct err *err)
{
    struct survey survey = {node, serials, *cut, *left};
    int rc = node_fan_out(task, "certificates", store_nodes(node->store), ask_node, &survey, err);
    *cut = survey.cut;
    *left = survey.left;
    return rc;
}

/* Returns true if the nodes in `left` form a quorum of the cluster and of every group that has a
 * replica in `cut`. Other groups are ignored, so that a group that has lost its quorum for another
 * reason does not prevent revoking a client's certificate. */
static bool keeps_quorum(const struct store *store, struct node_set cut, struct node_set left)
{
    bool can = node_set_is_majority(left, store_nodes_counted(store));
    for (uint32_t group = 1; can && group <= store_group_count(store); group++) {
        struct node_set holders = store_group_holders(store, group);
        can = !node_set_overlaps(holders, cut) || node_set_is_majority(left, holders);
    }
    return can;
}

static int check_nodes(struct task *task, struct sql_node *node, const char *serials,
                       struct err *err)
{
    struct node_set cut = NODE_SET_EMPTY, left = NODE_SET_EMPTY;
    if (ask_nodes(task, node, serials, &cut, &left, err))
        return err->code;
    if (task_check(task, err))
        return err->code;
    if (keeps_quorum(node->store, cut, left))
        return 0;
    err_set(
        err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
        "too few nodes would remain: of %u nodes, %u would be disconnected and %u do not answer",
        node_set_count(store_nodes(node->store)), node_set_count(cut),
        node_set_count(node_set_minus(store_nodes(node->store), node_set_union(cut, left))));
    return err_hint(err, "Give the nodes new certificates before you revoke the old ones.");
}

int revocation_check(struct task *task, struct session *s, const char *serials, struct err *err)
{
    struct cert_info own = describe_own(s->node);
    if (!cert_serials_are_valid(serials)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "invalid value for parameter \"revoked_certificates\"");
        return err_hint(err,
                        "The value is a list of decimal serial numbers, as shown in pg_stat_ssl.");
    }
    if (cert_serials_have(serials, own.serial))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "certificate %s is in use by this node",
                       own.serial);
    if (s->login && cert_serials_have(serials, s->login->tls.serial))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "certificate %s is in use by this session",
                       s->login->tls.serial);
    return *serials && s->node->login ? check_nodes(task, s->node, serials, err) : 0;
}
