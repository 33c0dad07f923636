/* encryption_rule.c: refuses backups, restores and standbys that would drop the encryption. */
#include "server/status/encryption_rule.h"

#include <stdlib.h>

#include "planner/catalog/cluster_mark.h"
#include "planner/catalog/cluster_setting.h"
#include "server/catalog/node_catalog.h"
#include "server/status/encryption.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

struct node_set encryption_rule_list_nodes(const struct cat_object *cluster)
{
    struct node_set nodes = {};
    const char *text = cluster_mark_get(cluster, CLUSTER_MARK_ENCRYPTED);
    for (char *end; text; text = end > text ? end : NULL)
        node_set_add(&nodes, (uint32_t)strtoul(text, &end, 10));
    return nodes;
}

static struct node_set list_own_nodes(struct sql_node *node)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct node_set listed = encryption_rule_list_nodes(catalog_find(catalog, OID_CLUSTER));
    catalog_unref(catalog);
    return node_set_intersect(listed, store_nodes(node->store));
}

static int refuse_plain_backup(uint32_t encrypted_node, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the backup needs a key, because the store of node %u is encrypted", encrypted_node);
    return err_hint(err, "Make a key with \"openssl rand -hex 32\", and give it with --key "
                         "file:PATH. A backup that has no key yet needs a new directory.");
}

static int check_node_plain(struct task *task, void *node, uint32_t id, struct err *err)
{
    if (encryption_ask_choice(task, node, id) == ENCRYPTION_CHOICE_KEY)
        return refuse_plain_backup(id, err);
    return task_check(task, err);
}

int encryption_rule_check_plain_backup(struct task *task, struct sql_node *node, struct err *err)
{
    uint32_t first = node_set_next(list_own_nodes(node), 0);
    if (first)
        return refuse_plain_backup(first, err);

    /* The list lacks a node that has just got its key, and is empty before the finalization. */
    return node_fan_out(task, "encryption", store_nodes(node->store), check_node_plain, node, err);
}

static int check_node_has_chosen(struct task *task, void *node, uint32_t id, struct err *err)
{
    enum encryption_choice choice = encryption_ask_choice(task, node, id);
    if (task_check(task, err))
        return err->code;

    /* A node gets the rows when it returns. No list has the nodes that declined a key, so they may
     * be down only if the operator has accepted plain text here too. */
    const struct sql_node *self = node;
    if (choice == ENCRYPTION_CHOICE_UNKNOWN && !self->is_plain_by_choice)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "the source is an encrypted cluster, but node %u is down and is not known "
                       "to have a key; start it with --store-key, or remove it",
                       id);
    if (choice != ENCRYPTION_CHOICE_NONE)
        return 0;

    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "the source is an encrypted cluster, but node %u has no key; restart each node "
                   "with --store-key, or with --store-key none for plain text",
                   id);
}

int encryption_rule_check_copy(struct task *task, struct sql_node *node,
                               const struct cat_object *source, struct err *err)
{
    if (!cluster_mark_get(source, CLUSTER_MARK_ENCRYPTED))
        return 0;

    struct node_set unlisted = node_set_minus(store_nodes(node->store), list_own_nodes(node));
    return node_fan_out(task, "encryption", unlisted, check_node_has_chosen, node, err);
}
