/* gapless.c: closes the gaps that retries leave in sequences.
 *
 * A gap is allowed, but it would change the keys of all later rows and end the comparison. Within
 * a step, nextval therefore returns the values of work that was rolled back again. This applies to
 * undisturbed passes too. A rollback does not change currval here, because that is being tested.
 */
#include "base/hash.h"
#include "server/sequence/sequence.h"
#include "tests/sim/disturb/disturb.h"

extern typeof(sequence_nextval) real_nextval __asm__("__real_sequence_nextval");
extern typeof(sequence_nextval) gapless_nextval __asm__("__wrap_sequence_nextval");
extern typeof(sequence_setval) real_setval __asm__("__real_sequence_setval");
extern typeof(sequence_setval) gapless_setval __asm__("__wrap_sequence_setval");
extern typeof(sequence_peek) real_peek __asm__("__real_sequence_peek");
extern typeof(sequence_peek) gapless_peek __asm__("__wrap_sequence_peek");

enum { DRAWS_MAX = 4096 };

struct draw {
    uint32_t oid; /* It is 0 if the value must not be used again. */
    int64_t value;
    struct kv_txn_id txn;
    uint32_t seq;
    bool is_rolled_back;
};

/* The first draws of the current step. */
static struct draw draws[DRAWS_MAX];
static uint32_t draw_count, rolled_back_count;
static uint64_t drawn_hash;
static bool has_held_draw;
/* The sequences whose positions the step has read. */
static uint32_t peeked_oids[DRAWS_MAX], peeked_count;

static struct draw *reuse_draw(struct session *s, uint32_t oid)
{
    for (struct draw *draw = draws; rolled_back_count && draw < draws + draw_count; draw++) {
        if (draw->oid != oid || !draw->is_rolled_back)
            continue;
        rolled_back_count--;

        struct buf currvals = {0};
        buf_put_le32(&currvals, oid);
        buf_put_le64(&currvals, (uint64_t)draw->value);
        buf_put_le32(&currvals, 0);
        buf_put_le32(&currvals, oid);
        struct buf_reader in = buf_reader_of(currvals.data, currvals.len);
        sequence_currvals_take(s, &in);
        buf_done(&currvals);
        return draw;
    }
    return NULL;
}

int gapless_nextval(struct task *task, struct session *s, const struct catalog_view *view,
                    uint32_t oid, uint32_t n_ahead, int64_t *value, struct err *err)
{
    /* A sequence that the transaction has created or altered may roll back by itself. */
    if (!s->txn.kv || !catalog_find(view->catalog, oid))
        return real_nextval(task, s, view, oid, n_ahead, value, err);
    if (sequence_is_held(s, oid)) {
        if (real_nextval(task, s, view, oid, n_ahead, value, err))
            return err->code;
        if (!has_held_draw) /* The first value shows a gap from before the change. */
            drawn_hash += hash_u64((uint64_t)*value, 1);
        has_held_draw = true;
        return 0;
    }

    struct draw *draw = reuse_draw(s, oid);
    if (draw) {
        *value = draw->value;
    } else {
        if (real_nextval(task, s, view, oid, n_ahead, value, err))
            return err->code;
        drawn_hash += hash_u64((uint64_t)*value, 1);
        if (draw_count == DRAWS_MAX)
            return 0;
        draw = &draws[draw_count++];
    }
    *draw = (struct draw){oid, *value, kv_txn_id_of(s->txn.kv), intercept_seq(s->txn.kv), false};
    return 0;
}

int gapless_setval(struct task *task, struct session *s, const struct catalog_view *view,
                   uint32_t oid, int64_t value, bool is_called, struct err *err)
{
    for (struct draw *draw = draws; draw < draws + draw_count; draw++)
        if (draw->oid == oid)
            draw->oid = 0;
    return real_setval(task, s, view, oid, value, is_called, err);
}

/* last_value shows a gap before any nextval does. A retry reads it again, which is not a gap. */
int gapless_peek(struct task *task, struct session *s, const struct catalog_view *view,
                 const struct cat_object *obj, int64_t *last, bool *called, struct err *err)
{
    if (real_peek(task, s, view, obj, last, called, err))
        return err->code;
    if (!*called || !catalog_find(view->catalog, obj->oid) || peeked_count == DRAWS_MAX)
        return 0;

    for (uint32_t i = 0; i < peeked_count; i++)
        if (peeked_oids[i] == obj->oid)
            return 0;
    peeked_oids[peeked_count++] = obj->oid;
    drawn_hash += hash_u64((uint64_t)*last, 2);
    return 0;
}

void gapless_roll_back(struct kv_txn_id txn, uint32_t savepoint)
{
    for (struct draw *draw = draws; draw < draws + draw_count; draw++) {
        if (!draw->is_rolled_back && memcmp(&draw->txn, &txn, sizeof txn) == 0 &&
            draw->seq >= savepoint) {
            draw->is_rolled_back = true;
            rolled_back_count++;
        }
    }
}

void gapless_end_step(struct observation *seen)
{
    seen->drawn_hash = drawn_hash;
    seen->kept_draws = draw_count - rolled_back_count;
    drawn_hash = draw_count = rolled_back_count = peeked_count = 0;
    has_held_draw = false;
}
