/* access.c: writes random statements about privileges or row security, as a file for slt.
 *
 *   access --matrix|--leaks SEED CASES >FILE
 *
 * The file has no answers: `slt --record` gets PostgreSQL's, and slt then asks Cairn for the same
 * (access.sh does both).
 *
 * --matrix  Roles grant, revoke and give away tables, columns, views, sequences, functions, types,
 *           schemas and each other. In between each tries statements of every kind, which are
 *           rolled back: the SQLSTATE or the rows must be PostgreSQL's.
 * --leaks   Tables get random policies, and a view a barrier. Each row that they hide is then
 *           poisoned: its p is 0, on which 1 / p fails, and spy(p) tells. Queries full of both are
 *           asked as the user. A term that saw a hidden row shows as an error that PostgreSQL does
 *           not have.
 *
 * Statements come from patterns, in which <x> stands for a choice among the patterns called x. A
 * capital names the same choice each time within a statement.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"

enum { TEXT_BYTES = 4096, CHOICES_MAX = 80, LETTERS = 26 };

struct pattern {
    char name;
    const char *choices[CHOICES_MAX];
};

#include "tests/sql/access.def"

struct writer {
    struct prng prng;
    const struct pattern *patterns;
    char chosen[LETTERS][TEXT_BYTES]; /* by the capitals */
};

static const char *choose(struct writer *w, char name)
{
    const struct pattern *p = w->patterns;
    uint32_t n = 1;
    while (p->name != name)
        p++;
    while (n < CHOICES_MAX && p->choices[n])
        n++;
    return p->choices[prng_next(&w->prng) % n];
}

static void append(char *out, const char *text, size_t len)
{
    size_t at = strlen(out);
    if (at + len >= TEXT_BYTES)
        abort();
    memcpy(out + at, text, len);
    out[at + len] = 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as patterns name each other, which none does itself */
static void expand(struct writer *w, const char *text, char *out)
{
    for (; *text; text++) {
        if (text[0] != '<' || !isalpha((unsigned char)text[1]) || text[2] != '>') {
            append(out, text, 1);
            continue;
        }
        char name = (char)tolower((unsigned char)text[1]);
        char *kept = name == text[1] ? NULL : w->chosen[name - 'a'];
        if (!kept || !*kept)
            expand(w, choose(w, name), kept ? kept : out);
        if (kept)
            append(out, kept, strlen(kept));
        text += 2;
    }
}

static void put(struct writer *w, const char *pattern)
{
    char text[TEXT_BYTES] = "";
    for (size_t i = 0; i < LETTERS; i++)
        w->chosen[i][0] = 0;
    expand(w, pattern, text);
    printf("query rowsort\n%s\n----\n\n", text);
}

static void put_all(struct writer *w, const char *const *patterns)
{
    for (; *patterns; patterns++)
        put(w, *patterns);
}

static void write_matrix(struct writer *w, long cases)
{
    put_all(w, matrix_begin);
    for (long i = 0; i < cases; i++) {
        if (i % 4 == 0) {
            put(w, i % 8 ? "BEGIN; SET LOCAL ROLE <r>; <g>" : "BEGIN; <g>; <g>; <g>");
            put(w, "COMMIT");
        }
        put(w, "BEGIN; SET LOCAL ROLE <r>; <s>");
        put(w, "ROLLBACK");
    }
    put_all(w, matrix_end);
}

static void write_leaks(struct writer *w, long cases)
{
    enum { CASES_A_POLICY = 25 };
    put_all(w, leaks_begin);
    for (long i = 0; i < cases; i++) {
        if (i % CASES_A_POLICY == 0)
            put_all(w, leaks_renew);
        put(w, "BEGIN; SET LOCAL ROLE leak_user; <s>");
        put(w, "ROLLBACK");
    }
    put_all(w, leaks_end);
}

int main(int argc, char **argv)
{
    static struct writer w;
    bool leaks = argc == 4 && strcmp(argv[1], "--leaks") == 0;
    if (argc != 4 || (!leaks && strcmp(argv[1], "--matrix") != 0)) {
        (void)fprintf(stderr, "usage: access --matrix|--leaks SEED CASES\n");
        return 2;
    }
    w.patterns = leaks ? leak_patterns : matrix_patterns;
    prng_init(&w.prng, strtoull(argv[2], NULL, 10));
    printf("# Made by ../access.c %s %s %s, with PostgreSQL's answers.\n\n", argv[1], argv[2],
           argv[3]);
    (leaks ? write_leaks : write_matrix)(&w, strtol(argv[3], NULL, 10));
    return 0;
}
