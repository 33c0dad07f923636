#include "tests/sql/rand_grammar.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct expansion {
    const struct rand_grammar *grammar;
    struct rand_gen *g;
    unsigned tables[3]; /* The numbers of $1, $2 and $k. */
};

const struct rand_grammar *rand_grammar_find(const char *option)
{
    static const struct rand_grammar *const all[] = {
        &rand_features,   &rand_sessions,   &rand_templates,  &rand_collations,
        &rand_subqueries, &rand_correlated, &rand_aggregates, NULL};
    const struct rand_grammar *const *grammar = all;
    while (*grammar && strcmp((*grammar)->option, option) != 0)
        grammar++;
    return *grammar;
}

static const char *pick_alternative(const struct expansion *e, const char *name)
{
    size_t length = strcspn(name, "#}");
    const struct rand_rule *rule = e->grammar->rules;
    while (rule->name && (strlen(rule->name) != length || memcmp(rule->name, name, length) != 0))
        rule++;
    assert(rule->name);
    unsigned count = 1;
    while (rule->alternatives[count])
        count++;
    if (name[length] != '#')
        return rule->alternatives[rand_draw(e->g, count)];
    unsigned letter = (unsigned)(name[length + 1] - 'a');
    assert(letter < RAND_CHOICES_MAX);
    return rule->alternatives[e->g->choices[letter] % count];
}

static void expand(const struct expansion *e, const char *text)
{
    static const char variables[] = "12k";
    FILE *out = e->g->out;
    for (const char *p = text; *p; p++) {
        const char *variable = *p == '$' && p[1] ? strchr(variables, p[1]) : NULL;
        if (variable) {
            fprintf(out, "t%u", e->tables[variable - variables]);
            p++;
        } else if (*p != '{') {
            fputc(*p, out);
        } else {
            char *dash;
            unsigned low = (unsigned)strtoul(++p, &dash, 10);
            if (dash == p) {
                expand(e, pick_alternative(e, p));
            } else {
                unsigned high = (unsigned)strtoul(dash + 1, NULL, 10);
                fprintf(out, "%u", low + rand_draw(e->g, high - low + 1));
            }
            p += strcspn(p, "}");
        }
    }
}

static char *make_statement(const struct rand_grammar *grammar, struct rand_gen *g,
                            const char *text)
{
    struct expansion e = {grammar, g};
    e.tables[0] = 1 + rand_draw(g, 3);
    e.tables[1] = 1 + rand_draw(g, 3);
    e.tables[2] = 1 + rand_draw(g, 2);
    char *sql = NULL;
    size_t size;
    g->out = open_memstream(&sql, &size);
    expand(&e, text);
    fclose(g->out);
    return sql;
}

char *rand_grammar_schema(const struct rand_grammar *grammar, struct rand_gen *g, int index)
{
    for (int i = 0; index == 0 && i < RAND_CHOICES_MAX; i++)
        g->choices[i] = rand_draw(g, 1U << 30);
    return grammar->schema[index] ? make_statement(grammar, g, grammar->schema[index]) : NULL;
}

char *rand_grammar_statement(const struct rand_grammar *grammar, struct rand_gen *g)
{
    /* A query carries the marks of rand.h, so that the tables are not compared after it. */
    static const char query[] = {CHOICE, 'Q', '{', 'q', 'u', 'e', 'r', 'y', '}', OR, END, 0};
    const char *text = grammar->choose(g);
    return make_statement(grammar, g, text ? text : query);
}
