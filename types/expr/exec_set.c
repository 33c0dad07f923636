#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "types/expr/exec_int.h"
#include "types/type/array.h"
#include "types/type/numeric/numeric_vec.h"

/* x IN (constants), x = ANY (array), x <> ALL (array). The list is turned into a hash set of
 * canonical values (type_canon): a list once an execution, an array that is one for a batch as
 * often as it changes. 50,000 terms cost one probe a row. Keys of up to 64 bits are hashed as
 * words, others as bytes. */

struct exec_set {
    struct func_state base;
    uint32_t type;
    bool wide; /* bytes */
    bool has_null;
    uint32_t n;
    uint32_t mask;            /* slots - 1 */
    uint64_t *words;          /* [n] */
    struct bytes_view *views; /* [n] */
    uint32_t *slots;          /* index + 1; 0 = free */
    uint64_t *bitmap;         /* A bit for the hash of each word, or NULL before it is needed. */
    /* Of an array: */
    bool is_built;       /* from `array` */
    struct datum array;  /* what the set was made of */
    struct arena memory; /* of all above */
};

static uint64_t hash_word(uint64_t v)
{
    v ^= v >> 32;
    v *= UINT64_C(0xd6e8feb86659fd93);
    v ^= v >> 32;
    return v * UINT64_C(0xd6e8feb86659fd93);
}

static uint64_t hash_view(const struct bytes_view *v)
{
    uint64_t h = v->len * UINT64_C(0x9e3779b97f4a7c15), w;
    const uint8_t *p = view_data(v);
    uint32_t len = v->len;
    for (; len >= 8; len -= 8, p += 8) {
        memcpy(&w, p, 8);
        h = hash_word(h ^ w);
    }
    w = 0;
    if (len)
        memcpy(&w, p, len);
    return hash_word(h ^ w);
}

/* The word of a canonical value of a kind of at most 64 bits. */
static uint64_t value_word(const void *data, uint8_t kind, uint32_t at)
{
    switch ((enum phys_kind)kind) {
    case PHYS_BOOL:
        return ((const uint8_t *)data)[at];
    case PHYS_INT16:
        return (uint64_t)((const int16_t *)data)[at];
    case PHYS_INT32:
        return (uint64_t)((const int32_t *)data)[at];
    case PHYS_INT64:
        return (uint64_t)((const int64_t *)data)[at];
    default:
        return 0;
    }
}

static bool find_word(const struct exec_set *set, uint64_t w)
{
    for (uint32_t at = (uint32_t)hash_word(w) & set->mask; set->slots[at];
         at = (at + 1) & set->mask)
        if (set->words[set->slots[at] - 1] == w)
            return true;
    return false;
}

static bool find_view(const struct exec_set *set, const struct bytes_view *v)
{
    for (uint32_t at = (uint32_t)hash_view(v) & set->mask; set->slots[at];
         at = (at + 1) & set->mask)
        if (view_equal(&set->views[set->slots[at] - 1], v))
            return true;
    return false;
}

static void insert_slot(struct exec_set *set, uint64_t hash, uint32_t index)
{
    uint32_t at = (uint32_t)hash & set->mask;
    while (set->slots[at])
        at = (at + 1) & set->mask;
    set->slots[at] = index + 1;
}

static void start_set(struct exec_set *set, uint32_t n, struct arena *arena)
{
    uint32_t slots = 16;
    while (slots / 2 < n)
        slots *= 2;
    set->mask = slots - 1;
    set->n = 0;
    set->bitmap = NULL;
    set->has_null = false;
    set->slots = arena_array(arena, uint32_t, slots);
    set->words = arena_array(arena, uint64_t, n + 1);
    set->views = arena_array(arena, struct bytes_view, n + 1);
}

static void add_value(struct exec_set *set, const struct datum *d, struct arena *arena)
{
    compute_tick(1);
    struct datum c = type_canon_datum(set->type, -1, d, arena);
    set->wide = c.kind == PHYS_BYTES;
    if (set->wide) {
        set->views[set->n] = c.u.bytes;
        if (!find_view(set, &c.u.bytes))
            insert_slot(set, hash_view(&c.u.bytes), set->n++);
    } else {
        uint64_t w = value_word(&c.u, c.kind, 0);
        set->words[set->n] = w;
        if (!find_word(set, w))
            insert_slot(set, hash_word(w), set->n++);
    }
}

static struct exec_set *build_set(struct expr_exec *x, uint32_t data)
{
    const uint8_t *at = program_data(x->program) + data;
    const uint8_t *end = program_data(x->program) + x->program->data_size;
    struct program_set head;
    memcpy(&head, at, sizeof head);
    at += sizeof head;
    struct exec_set *set = arena_new(x->arena, struct exec_set);
    set->type = head.type;
    start_set(set, head.n, x->arena);
    set->has_null = head.has_null != 0;
    for (uint32_t i = 0; i < head.n; i++) {
        struct datum d;
        if (!program_take_datum(&at, end, &d))
            break; /* cannot be: program_check walked it */
        add_value(set, &d, x->arena);
    }
    return set;
}

static void probe_rows(struct expr_exec *x, const struct program_instr *in,
                       const struct exec_set *set, const struct vec *v)
{
    const struct exec_scope *s = exec_scope(x);
    struct vec *out = exec_result(x, in, PHYS_BOOL);
    uint8_t *to = out->data;
    bool negate = in->sub;
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        uint32_t at = v->form == VEC_CONST ? 0 : row;
        if (set->n == 0 && !set->has_null) {
            to[row] = negate; /* of nothing, even null */
            continue;
        }
        if (vec_is_null(v, row)) {
            exec_set_null(x, in, out, row);
            continue;
        }
        bool found = set->wide ? find_view(set, (const struct bytes_view *)v->data + at)
                               : find_word(set, value_word(v->data, v->kind, at));
        if (!found && set->has_null)
            exec_set_null(x, in, out, row);
        to[row] = found != negate;
    }
}

enum { BITMAP_LOG = 14, BITMAP_WORDS = 1 << (BITMAP_LOG - 6), BITMAP_VALUES_MAX = 2048 };

static uint32_t bit_of_word(uint64_t word)
{
    return (uint32_t)(word * UINT64_C(0x9e3779b97f4a7c15) >> (64 - BITMAP_LOG));
}

/* Probes many integers, and returns false if the set or the rows do not qualify. Most rows are
 * usually not members. A sparse bitmap rejects them with a branch that is easy to predict. */
static bool probe_bitmap(struct expr_exec *x, const struct program_instr *in, struct exec_set *set,
                         const struct vec *v)
{
    const struct exec_scope scope = *exec_scope(x);
    if (scope.n < OPTIMIZATION(value_set_bitmap_rows) || set->wide || set->has_null || !set->n ||
        set->n > BITMAP_VALUES_MAX || v->form == VEC_CONST || v->valid ||
        (v->kind != PHYS_INT32 && v->kind != PHYS_INT64))
        return false;
    if (!set->bitmap) {
        set->bitmap = arena_array(set->is_built ? &set->memory : x->arena, uint64_t, BITMAP_WORDS);
        for (uint32_t i = 0; i < set->n; i++) {
            uint32_t bit = bit_of_word(set->words[i]);
            set->bitmap[bit / 64] |= UINT64_C(1) << (bit % 64);
        }
    }
    uint8_t *to = exec_result(x, in, PHYS_BOOL)->data;
    const uint64_t *bitmap = set->bitmap;
    const void *data = v->data;
    bool is_negated = in->sub, is_short = v->kind == PHYS_INT32;
    for (uint32_t i = 0; i < scope.n; i++) {
        uint32_t row = scope_row(&scope, i);
        uint64_t word = value_word(data, is_short ? PHYS_INT32 : PHYS_INT64, row);
        uint32_t bit = bit_of_word(word);
        to[row] = ((bitmap[bit / 64] >> (bit % 64) & 1) && find_word(set, word)) != is_negated;
    }
    return true;
}

/* Membership of each dictionary entry, then of the rows by their codes. */
static bool probe_dict(struct expr_exec *x, const struct program_instr *in,
                       const struct exec_set *set, const struct vec *v)
{
    if (set->has_null || set->n == 0 || !set->wide)
        return false;
    struct vec *entries = arena_new(x->out_arena, struct vec);
    vec_alloc(entries, PHYS_BOOL, v->dict->n, x->out_arena);
    for (uint32_t i = 0; i < v->dict->n; i++)
        ((uint8_t *)entries->data)[i] =
            find_view(set, (const struct bytes_view *)v->dict->data + i) != in->sub;
    struct vec *out = &x->regs[in->out];
    *out = *v;
    out->kind = PHYS_BOOL;
    out->dict = entries;
    return true;
}

static void probe_set(struct expr_exec *x, const struct program_instr *in, struct exec_set *set)
{
    const struct vec *arg = exec_arg(x, in, 0);
    const struct type_info *t = type_info(set->type);
    bool plain = t && (t->flags & TYPE_PHYS_EQUAL);
    if (arg->form == VEC_DICT && arg->dict->n <= exec_scope(x)->n) {
        struct vec coded = *arg, entries = *arg->dict, canon = entries;
        if (!plain)
            type_canon(set->type, -1, &entries, NULL, entries.n, x->out_arena, &canon);
        coded.dict = &canon;
        if (probe_dict(x, in, set, &coded))
            return;
    }
    struct vec v = exec_flat_arg(x, in, 0);
    if (!plain) {
        const struct exec_scope *s = exec_scope(x);
        struct vec canon;
        type_canon(set->type, -1, &v, s->sel, s->n, x->out_arena, &canon);
        v = canon;
    }
    if (!probe_bitmap(x, in, set, &v))
        probe_rows(x, in, set, &v);
}

int exec_in(struct expr_exec *x, const struct program_instr *in)
{
    struct exec_set *set = (struct exec_set *)x->sites[in->site];
    if (!set) {
        set = build_set(x, in->func);
        x->sites[in->site] = &set->base;
    }
    probe_set(x, in, set);
    return 0;
}

/* ---- arrays -------------------------------------------------------------------------------- */

/* Is the function the equality that canonical values have (for ALL, its opposite)? Integers of
 * different widths have one, as their words are the same. */
static bool is_equality(const struct func_info *f, bool all, uint32_t left, uint32_t elem)
{
    const struct opclass_info *c = opclass_default(403, elem);
    if (!c || (f->flags & FUNC_FALLIBLE) || !(f->flags & FUNC_STRICT))
        return false;
    bool ints = type_is_integer(left) && type_is_integer(elem);
    const struct oper_info *o = ints ? oper_exact("=", left, elem) : oper_info(c->eq);
    if (o && all)
        o = oper_info(o->negator);
    return o && o->func == f->oid && (ints || exec_kind(left) == exec_kind(elem));
}

static void forget_array(struct func_state *state)
{
    arena_done(&((struct exec_set *)state)->memory);
}

/* NULL: the operator is no such equality; its call site holds a state of its own, a pattern's. */
static struct exec_set *array_set(struct expr_exec *x, const struct program_instr *in,
                                  const struct array *a)
{
    if (!is_equality(x->funcs[in - program_instrs(x->program)], in->sub,
                     exec_operand(x, in, 0)->type, a->elem))
        return NULL;
    struct exec_set *set = (struct exec_set *)x->sites[in->site];
    if (set && set->type == a->elem)
        return set;
    if (!set) {
        set = arena_new(x->arena, struct exec_set);
        arena_init(&set->memory, x->arena->account);
        set->base.done = forget_array;
        x->sites[in->site] = &set->base;
    }
    set->type = a->elem;
    set->is_built = false;
    return set;
}

static void fill_set(struct exec_set *set, const struct datum *value)
{
    struct array a;
    struct datum d;
    arena_reset(&set->memory);
    set->array = compute_copy_datum(value, &set->memory);
    set->is_built = array_open(&set->array.u.bytes, &a);
    start_set(set, a.n, &set->memory);
    while (array_next(&a, &d)) {
        if (d.null)
            set->has_null = true;
        else
            add_value(set, &d, &set->memory);
    }
}

bool exec_any_set(struct expr_exec *x, const struct program_instr *in, const struct vec *array)
{
    struct array a;
    if (array->form != VEC_CONST || exec_scope(x)->n == 0 || vec_is_null(array, 0))
        return false;
    struct datum value = vec_datum(array, 0);
    if (!array_open(&value.u.bytes, &a))
        return false;
    struct exec_set *set = array_set(x, in, &a);
    if (!set)
        return false;
    if (!set->is_built || !view_equal(&set->array.u.bytes, &value.u.bytes))
        fill_set(set, &value);
    probe_set(x, in, set);
    return true;
}
