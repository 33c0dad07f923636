/* long_texts.c: plans comparisons of long texts under a database's locale. */
#include "planner/opt/long_texts.h"

#include "base/config/optimization.h"
#include "planner/bind/collate.h"
#include "types/func/builtin_version.h"
#include "types/func/func_oid.h"
#include "types/type/collator_order.h"

/* Returns whether ICU can compare texts under the rules of `key` without building their keys. */
static bool may_compare_directly(const struct expr *key)
{
    struct collator_order order = {0};
    struct err ignored;
    bool may = key->args[1]->op == EXPR_CONST &&
               !collator_order_open(&order, &key->args[1]->value.u.bytes, &ignored) &&
               !order.needs_keys;
    collator_order_close(&order);
    return may;
}

/* Returns whether `key` is the locale's key of a long text, and `rows` does not have it yet. */
static bool is_long_key(struct planner *p, const struct expr *key, const struct pnode *rows)
{
    const struct expr *text = collate_peel_locale(key);
    return text != key && (text->type == TYPE_TEXT || text->type == TYPE_VARCHAR) &&
           OPTIMIZATION(collation_without_keys) && node_find(rows, key) < 0 &&
           expr_width(p, text) >= (double)OPTIMIZATION(collated_long_text_bytes) &&
           may_compare_directly(key);
}

static bool all_nodes_have(const struct planner *p, uint32_t func)
{
    return builtin_version(BUILTIN_FUNC, func) <= p->opt->cluster_version;
}

struct expr **long_texts_replace_extremes(struct planner *p, struct expr **calls, uint32_t n_calls,
                                          const struct pnode *rows)
{
    if (!p->b->has_locale || !all_nodes_have(p, FN_CAIRN_COLLATED_LEAST))
        return calls;
    struct expr **out = arena_memdup(p->arena, calls, n_calls * sizeof(struct expr *));
    for (uint32_t i = 0; i < n_calls; i++) {
        const struct expr *call = calls[i];
        if ((call->func != FN_CAIRN_COLLATED_MIN && call->func != FN_CAIRN_COLLATED_MAX) ||
            call->agg->distinct || call->agg->n_order || !is_long_key(p, call->args[0], rows))
            continue;
        out[i] = expr_clone(p->arena, call);
        out[i]->func = call->func == FN_CAIRN_COLLATED_MIN ? FN_CAIRN_COLLATED_LEAST
                                                           : FN_CAIRN_COLLATED_GREATEST;
        out[i]->args = call->args[0]->args;
        out[i]->n_args = 2;
    }
    return out;
}

struct expr *long_texts_restore_extreme(struct planner *p, struct expr *call)
{
    if (call->func != FN_CAIRN_COLLATED_LEAST && call->func != FN_CAIRN_COLLATED_GREATEST)
        return call;
    struct expr *key = expr_call(p->arena, FN_CAIRN_COLLATED, TYPE_COLLATED, call->args, 2);
    struct expr *keyed = expr_clone(p->arena, call);
    key->index = COLLATION_DATABASE;
    keyed->func =
        call->func == FN_CAIRN_COLLATED_LEAST ? FN_CAIRN_COLLATED_MIN : FN_CAIRN_COLLATED_MAX;
    keyed->args[0] = key;
    keyed->n_args = 1;
    return keyed;
}
