/* rule_compare.c: finds a login rule that admits more than another list of rules does. */
#include "server/security/auth/rule_compare.h"

#include <string.h>

/* The rules that apply to one role, database and kind of connection, in order. They differ only in
 * their addresses and methods. */
struct selection {
    const struct rule **rules;
    size_t count;
};

struct connection {
    bool is_local, has_tls, is_here;
};

static struct selection select_rules(const struct database_rules *from,
                                     struct connection connection, struct arena *arena)
{
    size_t capacity = 0;
    for (const struct rule *rule = from->rules; rule; rule = rule->next)
        capacity++;

    struct rule_client client = from->client;
    client.is_local = connection.is_local;
    client.has_tls = connection.has_tls;

    struct selection selected = {.rules = arena_array(arena, const struct rule *, capacity)};
    for (const struct rule *rule = from->rules; rule; rule = rule->next) {
        bool is_reached = connection.is_here || !rule_is_for_this_machine(rule);
        if (is_reached && hba_applies_somewhere(rule, &client))
            selected.rules[selected.count++] = rule;
    }
    return selected;
}

/* ---- addresses ---- */

static bool are_disjoint(const struct rule *a, const struct rule *b)
{
    if (a->place != RULE_NETWORK || b->place != RULE_NETWORK)
        return false;

    for (size_t i = 0; i < sizeof a->address; i++)
        if ((a->address[i] ^ b->address[i]) & a->mask[i] & b->mask[i])
            return true;
    return rule_is_for_v4(a) != rule_is_for_v4(b);
}

static bool covers(const struct rule *outer, const struct rule *inner)
{
    if (outer->place == RULE_ANYWHERE)
        return true;
    if (outer->place != inner->place || are_disjoint(outer, inner))
        return false;

    for (size_t i = 0; i < sizeof outer->mask; i++)
        if (outer->mask[i] & ~inner->mask[i])
            return false;
    return true;
}

/* ---- methods ---- */

static bool demands_as_much(const struct rule *rule, const struct rule *other, bool has_same_maps)
{
    if (other->method == RULE_TRUST && other->cert == RULE_CERT_NONE)
        return true;
    if (rule->options[RULE_OPTION_map] && !has_same_maps)
        return false;

    for (int i = 0; i < RULE_OPTION_COUNT; i++) {
        const char *a = rule->options[i], *b = other->options[i];
        if (a && b ? strcmp(a, b) != 0 : a != b)
            return false;
    }

    bool is_alternative = other->method == RULE_PEER_OR_SCRAM &&
                          (rule->method == RULE_PEER || rule->method == RULE_SCRAM);
    return rule->method == other->method || is_alternative;
}

/* ---- lists ---- */

/* Returns true if `original` admits each client of the rule, and demands no other proof. */
static bool is_allowed(const struct rule *rule, struct selection original, bool has_same_maps)
{
    for (size_t i = 0; i < original.count; i++) {
        const struct rule *other = original.rules[i];
        if (are_disjoint(rule, other))
            continue;
        if (!demands_as_much(rule, other, has_same_maps))
            return false;
        if (covers(other, rule))
            return true;
    }
    return false;
}

/* Removes the rules, from the position `first` on, that no client reaches after `taker`. */
static void remove_covered(struct selection *s, size_t first, const struct rule *taker)
{
    size_t kept = first;
    for (size_t i = first; i < s->count; i++)
        if (!covers(taker, s->rules[i]))
            s->rules[kept++] = s->rules[i];
    s->count = kept;
}

static const struct rule *find_wider(struct selection copy, struct selection original,
                                     bool has_same_maps)
{
    for (size_t i = 0; i < copy.count; i++) {
        const struct rule *rule = copy.rules[i];
        if (rule->method != RULE_REJECT && !is_allowed(rule, original, has_same_maps))
            return rule;

        /* The first match decides, so the later rules concern only the other clients. */
        remove_covered(&copy, i + 1, rule);
        remove_covered(&original, 0, rule);
    }
    return NULL;
}

const struct rule *rule_compare_find_wider(const struct database_rules *copy,
                                           const struct database_rules *original)
{
    static const struct connection connections[] = {
        {.is_local = true, .is_here = true},
        {.has_tls = true, .is_here = true},
        {.is_here = true},
        {.has_tls = true},
        {},
    };
    bool has_same_maps = strcmp(copy->maps, original->maps) == 0;

    struct arena arena;
    const struct rule *wider = NULL;
    arena_init(&arena, NULL);
    for (size_t i = 0; !wider && i < sizeof connections / sizeof *connections; i++)
        wider = find_wider(select_rules(copy, connections[i], &arena),
                           select_rules(original, connections[i], &arena), has_same_maps);
    arena_done(&arena);
    return wider;
}
