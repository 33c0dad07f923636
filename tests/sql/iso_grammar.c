/* iso_grammar.c: expands templates by random rules. */
#include "tests/sql/iso_grammar.h"

#include <stdio.h>
#include <stdlib.h>

unsigned iso_grammar_draw(struct iso_grammar *g, size_t count)
{
    g->state = g->state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)((g->state >> 33) % count);
}

const char *iso_grammar_choose(struct iso_grammar *g, char name)
{
    const char *text = name == 'T' ? g->source : g->table;
    for (size_t i = 0, count = 0; i < g->rule_count; i++)
        if (g->rules[i].name == name && iso_grammar_draw(g, ++count) == 0)
            text = g->rules[i].text;
    return text;
}

static void put_text(struct iso_grammar *g, const char *text, FILE *out)
{
    for (; *text; text++) {
        struct iso_grammar repeating = *g;
        repeating.state = g->case_state;
        struct iso_grammar *from = *text == '@' ? &repeating : g;
        if (*text != '$' && *text != '@')
            fputc(*text, out);
        else if (*++text <= '9')
            fprintf(out, "%u", 1 + iso_grammar_draw(from, (size_t)(*text - '0')));
        else
            put_text(from, iso_grammar_choose(from, *text), out);
    }
}

char *iso_grammar_expand(struct iso_grammar *g, const char *text)
{
    char *expanded;
    size_t size;
    FILE *out = open_memstream(&expanded, &size);
    if (!out)
        abort();
    put_text(g, text, out);
    fclose(out);
    return expanded;
}
