/* validation_explorer.c: the model checker for the validation of a foreign key in steps, while both
 * of its tables change (online-rewrites.md, A8).
 *
 * Each referencing row holds one key as a bit, or 0. A step reads one snapshot and commits its
 * checkpoint as a whole, so a crash changes nothing.
 */
#include "tests/model/explorer.h"

enum { ROWS = 3, KEYS = 2, WRITES = 5 };

enum rule { EACH_STEP, CHILD, PARENT, SUSPECTS, RULES };
static const struct rule_words rules[RULES] = {
    {"each_step", "A8", "every step of the scan also follows the changes"},
    {"child", "A8", "the new keys of referencing rows are checked"},
    {"parent", "A8", "the old keys of referenced rows are checked"},
    {"suspects", "A8", "keys that were missing are checked again"},
};

enum violation { NONE, WRONG_RESULT, STUCK };
static const char *const violations[] = {"none", "the validation has the wrong result", "stuck"};

struct state {
    uint8_t violation;
    uint8_t child[ROWS], parent;
    uint8_t known_parent, changed_rows; /* These refer to the last step that followed changes. */
    uint8_t suspects, cursor, writes;
};

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){.child = {1, 2}, .parent = 1};
}

static void move_writer(const struct state *s, struct taker *taker)
{
    for (int i = 0; i < KEYS; i++) {
        uint8_t key = (uint8_t)(1 << i);
        struct state next = *s;
        next.writes++;
        next.parent ^= key;
        taker_step(taker, &next, "a writer adds or removes key %d", key);
        for (int row = 0; row < ROWS; row++) {
            next = *s;
            next.writes++;
            next.child[row] = s->child[row] == key ? 0 : key;
            next.changed_rows |= (uint8_t)(1 << row);
            taker_step(taker, &next, "a writer sets row %d to %d", row, next.child[row]);
        }
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    struct state next = *s;
    uint8_t checked = on[SUSPECTS] ? s->suspects : 0, missing = 0;
    if (s->writes < WRITES)
        move_writer(s, taker);
    for (int row = 0; row < ROWS; row++)
        missing |= s->child[row] & ~s->parent;
    if (on[EACH_STEP] || !s->cursor || s->cursor == ROWS) {
        for (int row = 0; on[CHILD] && s->cursor && row < ROWS; row++)
            checked |= s->changed_rows >> row & 1 ? s->child[row] : 0;
        checked |= on[PARENT] ? s->known_parent & ~s->parent : 0;
        next.known_parent = s->parent;
        next.changed_rows = 0;
    }
    if (s->cursor < ROWS)
        checked |= s->child[next.cursor++];
    next.suspects = checked & missing;
    /* Any step after the scan can be the one under the locks. */
    next.violation = s->cursor == ROWS && next.suspects != missing ? WRONG_RESULT : NONE;
    taker_step(taker, &next, "the job takes a step at row %d", s->cursor);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->cursor == ROWS;
}

static struct world world_at(int i)
{
    return (struct world){"keys", "five writes change three rows and two keys", true, true, 15505};
}

static const struct planted planted[] = {{"keys", {"each_step"}, WRONG_RESULT},
                                         {"keys", {"child"}, WRONG_RESULT},
                                         {"keys", {"parent"}, WRONG_RESULT},
                                         {"keys", {"suspects"}, WRONG_RESULT}};

const struct protocol protocol = PROTOCOL("validation_explorer", 1, start, NULL);
