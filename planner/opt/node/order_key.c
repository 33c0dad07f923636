/* order_key.c: reads and builds sort keys that have a collation. */
#include "planner/opt/node/order_key.h"

#include "planner/bind/collate.h"
#include "types/func/func_oid.h"

struct expr *order_key_value(const struct expr *key)
{
    uint32_t collation;
    return (struct expr *)collate_peel(key, &collation);
}

struct expr *order_key_column(const struct expr *key)
{
    struct expr *value = order_key_value(key);
    return value->op == EXPR_COLUMN ? value : NULL;
}

bool order_key_follows(const struct expr *key, const struct expr *e)
{
    return expr_equal(key, e) || expr_equal(order_key_value(key), e);
}

/* A cast to folded text changes the order, although it does not change the bytes. */
static struct expr *drop_casts(struct expr *value)
{
    return collator_takes(value->type) ? collate_bare(value) : value;
}

struct expr *order_key_move(struct planner *p, const struct expr *key, struct expr *value,
                            bool keeps_casts)
{
    if (order_key_value(key) == key)
        return value;
    struct expr *moved = expr_clone(p->arena, key);
    moved->args[0] = keeps_casts ? value : drop_casts(value);
    return moved;
}

bool order_key_is_moved(const struct expr *own, const struct expr *key, struct expr *value)
{
    if (order_key_value(key) == key)
        return expr_equal(own, value);
    return order_key_value(own) != own && own->index == key->index &&
           expr_equal(own->args[1], key->args[1]) &&
           expr_equal(drop_casts(own->args[0]), drop_casts(value));
}

struct expr *order_key_make(struct planner *p, struct expr *value)
{
    struct expr *key = value;
    struct err ignored;
    return p->b->collates && !collate_key(p->b, &key, false, &ignored) ? key : value;
}

struct expr_order order_key_of_extreme(struct planner *p, const struct expr *call)
{
    struct expr *key = call->args[0];
    bool is_max = oper_strategy(agg_info(call->func)->sort_oper) == STRATEGY_GT;
    /* The aggregate takes its result out of its argument. The binder hides the collation of that
     * argument if an index key lacks the value. Such an index can still find the row. */
    if (key->op == EXPR_FUNC && key->func == FN_CAIRN_COLLATED && !key->index) {
        struct expr *sorted = order_key_make(p, key->args[0]);
        if (order_key_value(sorted) == key->args[0] && sorted != key->args[0] &&
            expr_equal(sorted->args[1], key->args[1]))
            key = sorted;
    }
    return (struct expr_order){.expr = drop_casts(key), .desc = is_max};
}
