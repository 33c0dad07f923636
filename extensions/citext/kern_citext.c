/* The string functions of the citext extension, which call the text functions in case-insensitive
 * mode. */
#include "types/func/hash.h"
#include "types/func/kern_row.h"
#include "types/func/string/regex_matches.h"
#include "types/type/collator.h"
#include "types/type/collator_tag.h"
#include "types/type/scalar/text.h"
#include "types/type/type_module.h"

enum { /* The OIDs of the text functions. */
       STRPOS = 868,
       LOWER = 870,
       UPPER = 871,
       TRANSLATE = 878,
       REGEXP_REPLACE = 2285,
       REGEXP_MATCHES = 2764,
       REGEXP_SPLIT_TO_TABLE = 2766,
       REGEXP_SPLIT_TO_ARRAY = 2768,
       REGEXP_MATCH = 3397,
       COLLATED_CASE = 12704,
};

ROW_KERNEL(citext_hash)
{
    text_lower(row_data(r, 0), row_len(r, 0), r->text);
    uint64_t seed = r->n_args == 2 ? (uint64_t)r->arg[1].u.i64 : 0;
    uint64_t hash = pg_hash_bytes(r->text->data, r->text->len, seed);
    return r->n_args == 2 ? give_i64(r, (int64_t)hash) : give_i32(r, (int32_t)hash);
}

/* Prepends `first` to the regular expression flags in argument `arg`. Of two conflicting flags the
 * later one wins, so a user's 'c' overrides the added 'i'. */
static void set_flags(struct kern_row *r, uint32_t arg, const char *first)
{
    buf_put_text(r->text, first);
    if (arg < r->n_args)
        buf_put(r->text, row_data(r, arg), row_len(r, arg));
    r->arg[arg] = datum_bytes(r->text->data, (uint32_t)r->text->len);
}

ROW_KERNEL(citext_regexp_match)
{
    set_flags(r, 2, "i");
    return kern_row_call(r, REGEXP_MATCH, r->arg, &r->out, err);
}
ROW_KERNEL(citext_regexp_split_to_array)
{
    set_flags(r, 2, "i");
    return kern_row_call(r, REGEXP_SPLIT_TO_ARRAY, r->arg, &r->out, err);
}
ROW_KERNEL(citext_regexp_replace)
{
    set_flags(r, 3, "i");
    return kern_row_call(r, REGEXP_REPLACE, r->arg, &r->out, err);
}
ROW_KERNEL(citext_replace)
{
    set_flags(r, 3, "giq");
    return kern_row_call(r, REGEXP_REPLACE, r->arg, &r->out, err);
}

static int give_rows(struct kern_row *r, uint32_t func, struct err *err)
{
    struct regex_rows matches = {0};
    struct array_builder rows;
    set_flags(r, 2, "i");
    array_begin(&rows, r->call->info->result);
    int rc = regex_rows_open(&matches, func, r->arg, 3, r->arena, err);
    for (bool more = true; !rc && more;) {
        struct datum row;
        rc = regex_rows_next(&matches, r->arena, &row, &more, err);
        if (!rc && more && !(rc = type_check_room(r->arena, rows.bytes.len, err)))
            array_add(&rows, &row);
    }
    regex_rows_close(&matches);
    return give_array(r, &rows, rc);
}
ROW_KERNEL(citext_regexp_matches)
{
    return give_rows(r, REGEXP_MATCHES, err);
}
ROW_KERNEL(citext_regexp_split_to_table)
{
    return give_rows(r, REGEXP_SPLIT_TO_TABLE, err);
}

ROW_KERNEL(citext_split_part)
{
    struct datum parts, args[] = {r->arg[0], r->arg[1], datum_bytes("iq", 2)};
    int rc = kern_row_call(r, REGEXP_SPLIT_TO_ARRAY, args, &parts, err);
    return rc || array_element(&parts.u.bytes, &r->arg[2].u.i32, 1, &r->out) ? rc : give_null(r);
}

/* Removes the tag (collator_tag.h) from the second argument. Returns its rules, or a null. */
static struct datum take_case_rules(struct kern_row *r)
{
    const char *text = (const char *)row_data(r, 1);
    uint32_t length = collator_tag_length(text, row_len(r, 1));
    if (!length)
        return datum_null(PHYS_BYTES);

    const char *copy = arena_memdup(r->arena, text, row_len(r, 1));
    r->arg[1] = datum_bytes(copy + length, row_len(r, 1) - length);
    return datum_bytes(copy + 1, length - 2);
}

static int change_case(struct kern_row *r, struct datum text, struct datum rules,
                       enum collator_case to, struct datum *out, struct err *err)
{
    struct datum args[] = {
        text, rules, {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)to}};
    uint32_t usual = to == COLLATOR_LOWER ? LOWER : UPPER;
    return kern_row_call(r, rules.null ? usual : COLLATED_CASE, args, out, err);
}

ROW_KERNEL(citext_strpos)
{
    struct datum rules = take_case_rules(r);
    if (change_case(r, r->arg[0], rules, COLLATOR_LOWER, &r->arg[0], err) ||
        change_case(r, r->arg[1], rules, COLLATOR_LOWER, &r->arg[1], err))
        return err->code;
    return kern_row_call(r, STRPOS, r->arg, &r->out, err);
}

ROW_KERNEL(citext_translate)
{
    struct datum rules = take_case_rules(r);
    struct datum args[] = {r->arg[0], {0}, r->arg[2]};
    if (change_case(r, r->arg[1], rules, COLLATOR_LOWER, &args[1], err) ||
        kern_row_call(r, TRANSLATE, args, &args[0], err) ||
        change_case(r, r->arg[1], rules, COLLATOR_UPPER, &args[1], err))
        return err->code;
    return kern_row_call(r, TRANSLATE, args, &r->out, err);
}
