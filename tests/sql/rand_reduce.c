/* rand_reduce.c: marked statements (rand.h) as SQL, and made smaller. */
#include <stdlib.h>
#include <string.h>

#include "tests/sql/rand.h"

/* From the byte after a CHOICE to its OR or END. */
static const char *skip_to(const char *p, char mark)
{
    for (int depth = 0; *p; p++) {
        if (depth == 0 && *p == mark)
            return p;
        depth += (*p == CHOICE) - (*p == END);
    }
    return p;
}

/* One constant: a literal, or a parameter whose value is kept. */
static const char *render_value(const char *p, bool params, struct rand_sql *sql, FILE *out)
{
    char type = *p++;
    size_t n = strcspn(p, (char[]){END_VALUE, 0});
    if (params && sql->n_params < RAND_PARAMS_MAX) {
        sql->params[sql->n_params++] = strndup(p, n);
        fprintf(out, "$%d::%s", sql->n_params, rand_type_name(type));
    } else if ((type == 'i' || type == 'n') && *p != '-' && *p < 'A') {
        fprintf(out, "%.*s", (int)n, p);
    } else if (type == 't') {
        fprintf(out, "'%.*s'", (int)n, p);
    } else {
        fprintf(out, "'%.*s'::%s", (int)n, p, rand_type_name(type));
    }
    return p + n;
}

void rand_render(const char *p, bool params, struct rand_sql *sql)
{
    size_t size;
    *sql = (struct rand_sql){0};
    params &= strncmp(p, "CREATE", 6) != 0; /* DDL takes no parameters. */
    FILE *out = open_memstream(&sql->text, &size);
    for (; *p; p++) {
        if (*p == CHOICE)
            p++;
        else if (*p == OR)
            p = skip_to(p, END);
        else if (*p == VALUE)
            p = render_value(p + 1, params, sql, out);
        else if (*p == ORDERED)
            sql->ordered = true;
        else
            fputc(*p, out);
    }
    fclose(out);
}

void rand_sql_done(struct rand_sql *sql)
{
    for (int i = 0; i < sql->n_params; i++)
        free(sql->params[i]);
    free(sql->text);
}

/* `text` with the bytes from..to replaced by some others. */
static char *replace(const char *text, const char *from, const char *to, const char *by, size_t n)
{
    char *out = NULL;
    size_t size;
    FILE *f = open_memstream(&out, &size);
    fprintf(f, "%.*s%.*s%s", (int)(from - text), text, (int)n, by, to);
    fclose(f);
    return out;
}

/* The choice at `at`, made smaller in one way or another; NULL: none of them differs. */
static char *shrink(const char *text, const char *at, bool (*differs)(void *, const char *),
                    void *arg)
{
    const char * or = skip_to(at + 1, OR), *end = skip_to(or, END);
    if (!*end)
        return NULL;
    char *try = replace(text, at, end + 1, or +1, (size_t)(end - or -1));
    if (differs(arg, try))
        return try;
    free(try);
    for (const char *in = at + 1; in < or ; in++) {
        if (in[0] != CHOICE || in[1] != at[1] || at[1] == '-')
            continue;
        const char *in_end = skip_to(skip_to(in + 1, OR), END);
        try = replace(text, at, end + 1, in, (size_t)(in_end + 1 - in));
        if (differs(arg, try))
            return try;
        free(try);
        in = in_end;
    }
    return NULL;
}

char *rand_reduce(char *text, bool (*differs)(void *, const char *), void *arg)
{
    for (bool again = true; again;) {
        again = false;
        for (size_t i = 0; text[i]; i++) {
            char *less = text[i] == CHOICE ? shrink(text, text + i, differs, arg) : NULL;
            if (!less)
                continue;
            free(text);
            text = less;
            again = true;
            i--; /* what stands there now may shrink too; 0 - 1 + 1 is 0 */
        }
    }
    return text;
}
