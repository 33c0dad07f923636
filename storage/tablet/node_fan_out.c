/* node_fan_out.c: maps the indexes of a fan-out to node IDs. */
#include "storage/tablet/node_fan_out.h"

struct node_fan {
    fan_out_fn *fn;
    void *arg;
    uint16_t nodes[NODE_SET_MAX];
};

static int call_node(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct node_fan *fan = arg;
    return fan->fn(task, fan->arg, fan->nodes[index], err);
}

int node_fan_out(struct task *task, const char *name, struct node_set nodes, fan_out_fn *fn,
                 void *arg, struct err *err)
{
    struct node_fan fan = {.fn = fn, .arg = arg};
    uint32_t count = 0;
    for (uint32_t node = 0; (node = node_set_next(nodes, node));)
        fan.nodes[count++] = (uint16_t)node;
    return fan_out(task, name, count, call_node, &fan, err);
}
