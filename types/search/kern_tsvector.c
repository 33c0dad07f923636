/* Functions and operators on tsvector and tsquery that do not depend on a text search
 * configuration. */
#include "types/func/kern_row.h"
#include "types/search/match.h"
#include "types/search/query_rewrite.h"

static const struct bytes_view *view_at(const struct kern_row *r, uint32_t arg)
{
    return &r->arg[arg].u.bytes;
}

ROW_KERNEL(ts_match_vq)
{
    return ts_match_vector(view_at(r, 0), view_at(r, 1), r->arena, &r->out.u.b, err);
}
ROW_KERNEL(ts_match_qv)
{
    return ts_match_vector(view_at(r, 1), view_at(r, 0), r->arena, &r->out.u.b, err);
}

/* ---- tsvector -------------------------------------------------------------------------------- */

enum { ALL_WEIGHTS = 15 };

/* Adds a lexeme to the builder with those positions whose weight is in the mask `kept`. Each
 * position is increased by `shift`. */
static void add_lexeme(struct tsvector_builder *b, const struct ts_lexeme *l, uint32_t kept,
                       uint32_t shift)
{
    if (!l->n_positions && kept == ALL_WEIGHTS)
        tsvector_add(b, l->text, l->len, 0);
    for (uint32_t i = 0; i < l->n_positions; i++) {
        uint32_t own = ts_position(l, i) >> TS_WEIGHT_SHIFT;
        uint32_t place = (ts_position(l, i) & TS_POSITION_MAX) + shift;
        place = place < TS_POSITION_MAX ? place : TS_POSITION_MAX;
        place |= own << TS_WEIGHT_SHIFT;
        if (kept >> own & 1)
            tsvector_add(b, l->text, l->len, (uint16_t)place);
    }
    compute_tick(1 + l->n_positions / 16);
}

/* Returns one flag for each lexeme of the tsvector in argument 0. A flag is true if argument `arg`,
 * a text or a text array, contains that lexeme. */
static const bool *find_named(struct kern_row *r, uint32_t arg)
{
    bool *named = arena_array(r->arena, bool, tsvector_count(view_at(r, 0)) + 1);
    bool one = r->call->info->args[arg] == TYPE_TEXT;
    struct datum d = r->arg[arg];
    struct array a;
    for (bool more = one || (array_open(view_at(r, arg), &a) && array_next(&a, &d));
         more && !compute_over(2); more = !one && array_next(&a, &d)) {
        uint32_t at;
        if (!d.null &&
            tsvector_find(view_at(r, 0), view_data(&d.u.bytes), d.u.bytes.len, false, &at))
            named[at] = true;
    }
    return named;
}

ROW_KERNEL(tsvector_length)
{
    return give_i32(r, (int32_t)tsvector_count(view_at(r, 0)));
}

ROW_KERNEL(tsvector_strip)
{
    struct tsvector_builder b = tsvector_begin(r->arena);
    for (uint32_t i = 0; i < tsvector_count(view_at(r, 0)); i++) {
        struct ts_lexeme l = tsvector_lexeme(view_at(r, 0), i);
        tsvector_add(&b, l.text, l.len, 0);
    }
    return tsvector_end(0, &b, &r->out, err);
}

ROW_KERNEL(tsvector_setweight)
{
    int letter = row_len(r, 1) ? row_data(r, 1)[0] : 0, weight = ts_weight_of(letter);
    if (weight < 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized weight: %d", letter);
    const bool *named = r->n_args == 3 ? find_named(r, 2) : NULL;
    uint8_t *copy = arena_memdup(r->arena, row_data(r, 0), row_len(r, 0));
    for (uint32_t i = 0; i < tsvector_count(view_at(r, 0)) && !compute_byte(i); i++) {
        struct ts_lexeme l = tsvector_lexeme(view_at(r, 0), i);
        uint8_t *positions = copy + (l.positions - row_data(r, 0));
        for (size_t k = 0; (!named || named[i]) && k < l.n_positions; k++)
            store_le16(positions + 2 * k, (uint16_t)((ts_position(&l, k) & TS_POSITION_MAX) |
                                                     weight << TS_WEIGHT_SHIFT));
    }
    r->out = datum_bytes(copy, row_len(r, 0));
    return 0;
}

ROW_KERNEL(tsvector_delete)
{
    const bool *named = find_named(r, 1);
    struct tsvector_builder b = tsvector_begin(r->arena);
    for (uint32_t i = 0; i < tsvector_count(view_at(r, 0)); i++) {
        struct ts_lexeme l = tsvector_lexeme(view_at(r, 0), i);
        if (!named[i])
            add_lexeme(&b, &l, ALL_WEIGHTS, 0);
    }
    return tsvector_end(0, &b, &r->out, err);
}

ROW_KERNEL(tsvector_filter)
{
    struct array a;
    /* The extra bit keeps the mask from equaling ALL_WEIGHTS, so lexemes without positions are
     * dropped. */
    uint32_t kept = ALL_WEIGHTS + 1;
    bool opened = array_open(view_at(r, 1), &a);
    for (struct datum d = {0}; opened && array_next(&a, &d);) {
        if (d.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "weight array may not contain nulls");
        int letter = d.u.bytes.inl[0];
        if (ts_weight_of(letter) < 0)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized weight: \"%c\"",
                           letter > ' ' && letter < 0x7f ? letter : '?');
        kept |= 1U << ts_weight_of(letter);
    }
    struct tsvector_builder b = tsvector_begin(r->arena);
    for (uint32_t i = 0; i < tsvector_count(view_at(r, 0)); i++) {
        struct ts_lexeme l = tsvector_lexeme(view_at(r, 0), i);
        add_lexeme(&b, &l, kept, 0);
    }
    return tsvector_end(0, &b, &r->out, err);
}

/* Concatenates two tsvectors. Positions in the second are offset by the largest position in the
 * first. */
ROW_KERNEL(tsvector_concat)
{
    struct tsvector_builder b = tsvector_begin(r->arena);
    uint32_t last = 0;
    for (uint32_t arg = 0; arg < 2; arg++) {
        for (uint32_t i = 0; i < tsvector_count(view_at(r, arg)); i++) {
            struct ts_lexeme l = tsvector_lexeme(view_at(r, arg), i);
            uint32_t end = l.n_positions ? ts_position(&l, l.n_positions - 1) & TS_POSITION_MAX : 0;
            last = arg == 0 && end > last ? end : last;
            add_lexeme(&b, &l, ALL_WEIGHTS, arg ? last : 0);
        }
    }
    return tsvector_end(0, &b, &r->out, err);
}

ROW_KERNEL(tsvector_to_array)
{
    struct array_builder texts;
    array_begin(&texts, TYPE_TEXT);
    for (uint32_t i = 0; i < tsvector_count(view_at(r, 0)); i++) {
        struct ts_lexeme l = tsvector_lexeme(view_at(r, 0), i);
        struct datum text = datum_bytes(l.text, l.len);
        array_add(&texts, &text);
    }
    return give_array(r, &texts, 0);
}

ROW_KERNEL(array_to_tsvector)
{
    struct tsvector_builder b = tsvector_begin(r->arena);
    struct array a;
    bool opened = array_open(view_at(r, 0), &a);
    int rc = 0;
    for (struct datum d = {0}; !rc && opened && array_next(&a, &d);) {
        uint32_t len = d.null ? 0 : d.u.bytes.len;
        if (d.null)
            rc = err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "lexeme array may not contain nulls");
        else if (!len)
            rc = err_set(err, ERR_ZERO_LENGTH_CHARACTER_STRING,
                         "lexeme array may not contain empty strings");
        else if (len > TS_LEXEME_BYTES_MAX)
            rc = err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                         "word is too long (%u bytes, max %d bytes)", len, TS_LEXEME_BYTES_MAX);
        else if (!(rc = type_check_room(r->arena, b.words.len, err)))
            tsvector_add(&b, arena_memdup(r->arena, view_data(&d.u.bytes), len), len, 0);
    }
    return tsvector_end(rc, &b, &r->out, err);
}

static void list_positions(const struct ts_lexeme *l, struct arena *arena, struct datum out[2])
{
    struct array_builder places, weights;
    array_begin(&places, TYPE_INT2);
    array_begin(&weights, TYPE_TEXT);
    for (uint32_t i = 0; i < l->n_positions; i++) {
        struct datum place = {.kind = PHYS_INT16, .dec_scale = -1};
        struct datum weight = datum_bytes(&"DCBA"[ts_position(l, i) >> TS_WEIGHT_SHIFT], 1);
        place.u.i16 = (int16_t)(ts_position(l, i) & TS_POSITION_MAX);
        array_add(&places, &place);
        array_add(&weights, &weight);
    }
    out[0] = array_end(&places, arena);
    out[1] = array_end(&weights, arena);
    out[0].null = out[1].null = l->n_positions == 0;
}

ROW_KERNEL(tsvector_unnest)
{
    struct array_builder rows;
    array_begin(&rows, TYPE_RECORD);
    for (uint32_t i = 0; i < tsvector_count(view_at(r, 0)) && !compute_over(10); i++) {
        struct ts_lexeme l = tsvector_lexeme(view_at(r, 0), i);
        struct datum values[3] = {datum_bytes(l.text, l.len)};
        list_positions(&l, r->arena, values + 1);
        kern_row_add_record(r, &rows, values);
    }
    return give_array(r, &rows, 0);
}

/* ---- tsquery --------------------------------------------------------------------------------- */

/* Combines the tsquery arguments with the operator `kind`. If an operand is empty, the operator is
 * omitted. */
static int join_queries(struct kern_row *r, enum ts_kind kind, int32_t distance, struct err *err)
{
    bool whole = true;
    for (uint32_t i = 0; i < (kind == TS_NOT ? 1 : 2); i++) {
        buf_put(r->text, row_data(r, i), row_len(r, i));
        whole &= row_len(r, i) > 0;
    }
    if (whole)
        tsquery_put(r->text, &(struct ts_node){.kind = kind, .distance = (uint16_t)distance});
    int rc = tsquery_check_size(r->text, err);
    return rc ? rc : give_text(r);
}

ROW_KERNEL(tsquery_and)
{
    return join_queries(r, TS_AND, 0, err);
}
ROW_KERNEL(tsquery_or)
{
    return join_queries(r, TS_OR, 0, err);
}
ROW_KERNEL(tsquery_not)
{
    return join_queries(r, TS_NOT, 0, err);
}
ROW_KERNEL(tsquery_rewrite)
{
    if (!row_len(r, 1))
        buf_put(r->text, row_data(r, 0), row_len(r, 0));
    else if (query_rewrite_apply(view_at(r, 0), view_at(r, 1), view_at(r, 2), r->arena->account,
                                 r->text, err))
        return err->code;
    return give_text(r);
}
ROW_KERNEL(tsquery_phrase)
{
    int32_t distance = r->n_args == 3 ? r->arg[2].u.i32 : 1;
    if (distance < 0 || distance > TS_DISTANCE_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "distance in phrase operator must be an integer value between zero and %d "
                       "inclusive",
                       TS_DISTANCE_MAX);
    return join_queries(r, TS_PHRASE, distance, err);
}

ROW_KERNEL(tsquery_numnode)
{
    return give_i32(r, (int32_t)tsquery_open(view_at(r, 0), r->arena).n);
}

/* querytree(tsquery): returns the part of a query that can be used to search an index. It removes
 * negations, and OR branches that a negation makes unrestricted. */
ROW_KERNEL(tsquerytree)
{
    struct tsquery q = tsquery_open(view_at(r, 0), r->arena);
    struct buf bytes = compute_buf();
    size_t *starts = arena_array(r->arena, size_t, q.n + 1);
    bool *kept = arena_array(r->arena, bool, q.n + 1);
    for (uint32_t i = 0; i < q.n; i++) {
        const struct ts_node *node = &q.nodes[i];
        bool is_lexeme = node->kind == TS_LEXEME, is_binary = node->kind > TS_NOT;
        bool whole = is_lexeme || (is_binary && kept[node->left] && kept[node->right]);
        starts[i] = is_lexeme ? bytes.len : starts[is_binary ? node->left : node->right];
        if (whole)
            tsquery_put(&bytes, node);
        else if (node->kind == TS_NOT || node->kind == TS_OR)
            bytes.len = starts[i];
        kept[i] = bytes.len > starts[i];
    }
    struct datum rest = datum_bytes(bytes.data, (uint32_t)bytes.len);
    int rc = type_out(r->call->env, TYPE_TSQUERY, &rest, r->text, err);
    buf_put(r->text, "T", q.n && !bytes.len);
    buf_done(&bytes);
    return rc ? rc : give_text(r);
}

/* Sets the result to true if the tsquery in argument `outer` contains every lexeme of the other
 * argument. */
static int give_contains(struct kern_row *r, uint32_t outer, struct err *err)
{
    struct tsquery has = tsquery_open(view_at(r, outer), r->arena);
    struct tsquery wants = tsquery_open(view_at(r, 1 - outer), r->arena);
    struct tsvector_builder b = tsvector_begin(r->arena);
    struct datum lexemes;
    for (uint32_t i = 0; i < has.n; i++)
        if (has.nodes[i].kind == TS_LEXEME)
            tsvector_add(&b, has.nodes[i].text, has.nodes[i].len, 0);
    int rc = tsvector_end(0, &b, &lexemes, err);
    for (uint32_t i = 0, at; !rc && i < wants.n; i++) {
        const struct ts_node *node = &wants.nodes[i];
        if (node->kind == TS_LEXEME &&
            !tsvector_find(&lexemes.u.bytes, node->text, node->len, false, &at))
            return give_bool(r, false);
    }
    return rc ? rc : give_bool(r, true);
}
ROW_KERNEL(tsq_mcontains)
{
    return give_contains(r, 0, err);
}
ROW_KERNEL(tsq_mcontained)
{
    return give_contains(r, 1, err);
}
