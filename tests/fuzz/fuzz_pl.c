/* fuzz_pl.c: fuzzes the parsers of PL/pgSQL and SQL routine bodies, and the decoder of the constant
 * that identifies a called routine. The first byte selects the target. A body must either parse or
 * fail with a message. */
#include <assert.h>
#include <string.h>

#include "parser/pl.h"
#include "planner/catalog/routine.h"
#include "tests/fuzz/fuzz_main.h"

enum { AS_SQL = 1, AS_SET = 2, AS_TRIGGER = 4, AS_PROCEDURE = 8, AS_CALL = 16 };

static void read_body(uint8_t how, const char *text, size_t len, struct arena *arena)
{
    static const char *const names[] = {"a", NULL};
    struct pl_head head = {.name = "f",
                           .n_params = 2,
                           .param_names = names,
                           .returns_set = how & AS_SET,
                           .is_trigger = how & AS_TRIGGER,
                           .is_procedure = how & AS_PROCEDURE};
    struct pl_routine routine;
    struct err err;
    err_clear(&err);
    if ((how & AS_SQL ? pl_parse_sql : pl_parse)(text, len, &head, arena, &routine, &err))
        assert(err.code && err.message[0]);
    else
        assert((routine.body || how & AS_SQL) && routine.n_vars >= head.n_params);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct routine_call call;
    if (!size)
        return 0;
    struct bytes_view rest = view_of(data + 1, (uint32_t)size - 1);
    arena_init(&arena, NULL);
    if (!(data[0] & AS_CALL))
        read_body(data[0], (const char *)data + 1, size - 1, &arena);
    else if (routine_call_decode(&rest, &arena, &call))
        assert(!call.n_columns || call.columns);
    arena_done(&arena);
    return 0;
}

static const char *const statements[] = {
    "n := a + $2; r.x[1] := 'it''s';",
    "if n > 1 then null; elsif found then perform 1 from t; else n = 2; end if;",
    "case n when 1, 2 then null; else null; end case;",
    "<<l>> for i in reverse 9..1 by 2 loop exit l when i = 3; continue; end loop l;",
    "for r in execute 'select $1' using n loop null; end loop;",
    "foreach n slice 1 in array a loop null; end loop; while false loop end loop;",
    "select x, y into strict n, r.y from t; insert into t values (n) returning * into r;",
    "raise notice '% %%', n using hint = 'h', errcode = '22012'; assert n > 0, 'no';",
    "begin null; exception when unique_violation or sqlstate '22012' then raise; end;",
    "get diagnostics n = row_count; open c(k := 1); fetch next from c into r; close c;",
    "return next n; return query select 1;",
    "call p(n); commit and chain;",
    "select a, $2; update t set x = f.a;"};

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char head[] = "<<b>> declare n constant int := 0; r t%rowtype; v t.x%type; "
                               "z alias for $1; c cursor (k int) for select k; begin "
                               "declare n int not null default 1; begin ";
    static const char tail[] = " end; end b";
    uint8_t how = (uint8_t)prng_below(prng, AS_CALL + 2);
    buf_put(out, &how, 1);
    if (how & AS_CALL) {
        for (uint64_t n = prng_below(prng, 40); n > 0; n--)
            *buf_extend(out, 1) = (uint8_t)prng_below(prng, 4);
        return;
    }
    if (!(how & AS_SQL))
        buf_put(out, head, sizeof head - 1);
    for (uint64_t n = 1 + prng_below(prng, 3); n > 0; n--) {
        const char *s = statements[prng_below(prng, sizeof statements / sizeof *statements)];
        buf_put(out, s, strlen(s));
    }
    if (!(how & AS_SQL))
        buf_put(out, tail, sizeof tail - 1);
}
