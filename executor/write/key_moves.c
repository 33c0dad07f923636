/* key_moves.c: orders the ON UPDATE CASCADE actions of one foreign key. A "move" is the change of
 * one referenced row's key from an old value to a new one. */
#include "executor/write/key_moves.h"

#include <stdlib.h>

#include "base/mem.h"
#include "types/type/type.h"

struct move {
    struct move *next; /* The next move, in the order of the queued events. */
    uint64_t offset;
    struct move *waits_for; /* The move whose old key is this move's new key, or NULL. */
    /* The key change whose cascade must wait for this one. It is set while a chain of `waits_for`
     * links is followed. */
    struct move *waiter;
    bool is_visited;
    struct datum keys[]; /* The old key, followed by the new one. */
};

/* For one key value, the update that changes a row away from it (`giver`) and the update that
 * changes a row to it (`taker`). */
struct key_use {
    struct move *giver, *taker;
};

struct key_moves {
    struct arena arena, scratch;
    uint32_t column_count;
    /* All key values, with the statement's number as an extra last column. */
    struct row_table keys;
    struct key_use *uses; /* The moves that use each key, indexed by its entry number in `keys`. */
    uint32_t use_capacity;
    struct move *first, *last; /* `first` is the oldest move whose event has not fired. */
    bool reuses_keys;
};

struct key_moves *key_moves_create(uint32_t column_count, struct mem_account *account)
{
    struct key_moves *moves = mem_zalloc(1, sizeof *moves);
    moves->column_count = column_count;
    arena_init(&moves->arena, account);
    arena_init(&moves->scratch, account);
    row_table_init(&moves->keys, column_count + 1, &moves->arena);
    return moves;
}

void key_moves_destroy(struct key_moves *moves)
{
    if (!moves)
        return;
    row_table_done(&moves->keys);
    arena_done(&moves->scratch);
    arena_done(&moves->arena);
    free(moves);
}

static struct key_use *find_use(struct key_moves *moves, uint64_t statement, const uint32_t *types,
                                const struct datum *key)
{
    uint32_t n = moves->column_count;
    struct datum number = datum_i64((int64_t)statement);
    struct vec columns[FOREIGN_COLUMNS_MAX + 1], value;
    uint64_t hash;
    bool is_added;
    arena_reset(&moves->scratch);
    for (uint32_t k = 0; k <= n; k++) {
        vec_const(&value, k < n ? &key[k] : &number, 1, &moves->scratch);
        vec_flatten(&value, NULL, 1, &moves->scratch);
        type_canon(k < n ? types[k] : TYPE_INT8, -1, &value, NULL, 1, &moves->scratch, &columns[k]);
        vec_flatten(&columns[k], NULL, 1, &moves->scratch);
    }
    keys_hash(columns, n + 1, 1, &hash);
    uint32_t entry = row_table_find(&moves->keys, columns, 0, hash, true, &is_added);
    if (entry == moves->use_capacity) {
        moves->use_capacity = entry ? entry * 2 : 8;
        struct key_use *larger = arena_array(&moves->arena, struct key_use, moves->use_capacity);
        moves->uses = entry ? memcpy(larger, moves->uses, entry * sizeof *larger) : larger;
    }
    return &moves->uses[entry];
}

static void forget_from(struct key_moves *moves, uint64_t offset)
{
    if (!moves->first || moves->last->offset < offset)
        return;
    struct move **link = &moves->first;
    for (; (*link)->offset < offset; link = &(*link)->next)
        moves->last = *link;
    *link = NULL;
}

void key_moves_add(struct key_moves *moves, uint64_t statement, uint64_t offset,
                   const uint32_t *types, const struct datum *key, const struct datum *new_key)
{
    uint32_t n = moves->column_count;
    struct move *move = arena_zalloc(&moves->arena, sizeof *move + sizeof *key * 2 * n);
    move->offset = offset;
    for (uint32_t k = 0; k < n; k++) {
        move->keys[k] = datum_copy(&key[k], &moves->arena);
        move->keys[n + k] = datum_copy(&new_key[k], &moves->arena);
    }
    forget_from(moves, offset);
    *(moves->first ? &moves->last->next : &moves->first) = move;
    moves->last = move;

    struct key_use *use = find_use(moves, statement, types, key);
    moves->reuses_keys |= use->giver || use->taker;
    use->giver = move;
    if (use->taker)
        use->taker->waits_for = move;
    use = find_use(moves, statement, types, new_key);
    moves->reuses_keys |= use->giver != NULL;
    use->taker = move;
    if (use->giver != move)
        move->waits_for = use->giver;
}

bool key_moves_are_independent(const struct key_moves *moves)
{
    return !moves->reuses_keys;
}

static int refuse_cycle(const struct foreign_key *key, struct err *err)
{
    const struct plan *bytes = &key->target->x->plan->plan;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "rows that exchange their keys under ON UPDATE CASCADE are not supported");
    err_detail(err, "Foreign key constraint \"%s\" on table \"%s\" cascades updates of these keys.",
               plan_str(bytes, key->plan->name), plan_str(bytes, key->plan->other_table));
    return err_hint(err, "Move one of the rows to an unused key first.");
}

int key_moves_cascade(struct key_moves *moves, uint64_t offset, struct foreign_key *key,
                      struct err *err)
{
    while (moves->first && moves->first->offset < offset)
        moves->first = moves->first->next;
    struct move *start = moves->first, *move = start;
    if (bug_if(!start || start->offset != offset, err))
        return err->code;
    if (start->is_visited)
        return 0;
    start->is_visited = true;
    while (move->waits_for && !move->waits_for->is_visited) {
        move->waits_for->waiter = move;
        move = move->waits_for;
        move->is_visited = true;
    }
    if (move->waits_for == start)
        return refuse_cycle(key, err);
    for (; move; move = move->waiter)
        if (foreign_enforce(key, move->keys, move->keys + moves->column_count, err))
            return err->code;
    return 0;
}
