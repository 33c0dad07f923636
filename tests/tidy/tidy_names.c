/* tidy_names.c: checks that the files, functions and rules mentioned in comments and documents
 * exist.
 *
 * A file is mentioned by its path or a suffix of it ("txn_apply.c", "entry/txn_apply.c"), and a
 * star is a wildcard. Another project's file needs a possessive on its line, as in "PostgreSQL's
 * analyze.c". The check ignores placeholders such as x.c, NAME.c, _int.h and ./mine.sh, files in
 * build/, and files generated from a grammar.
 *
 * A rule is cited as "transactions.md, S5 to S7, S11", and each number must begin a paragraph of
 * that document, or of a page in the folder with the document's name. Exactly one paragraph may
 * define a cited number.
 *
 * Functions are checked in code walkthroughs, which are tables with rows such as
 * "| 3 | its/NAME.c, NAME.c | `function`, `another` | ...".
 */
#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/tidy/tidy.h"

enum mentioned { A_FILE, A_FUNCTION, A_RULE };

struct mention {
    enum mentioned kind;
    /* `path` contains the mention, `file` is the file mentioned, and `name` is a function or rule
     * in it. */
    char path[PATH_SIZE], file[PATH_SIZE], name[NAME_SIZE];
    int line;
};

struct names {
    char (*files)[PATH_SIZE];
    struct mention *mentions, *rules;
    int n_files, n_mentions, n_rules;
};

struct names *names_create(void)
{
    struct names *n = tidy_alloc(sizeof *n);
    memset(n, 0, sizeof *n);
    return n;
}

static struct mention make_mention(const struct source *s, int line, enum mentioned kind,
                                   const char *file, const char *name, int len)
{
    struct mention m = {.kind = kind, .line = line + 1};
    snprintf(m.path, sizeof m.path, "%s", s->path);
    snprintf(m.file, sizeof m.file, "%s", file);
    snprintf(m.name, sizeof m.name, "%.*s", len, name);
    return m;
}

static void add_mention(struct names *n, const struct mention *m)
{
    n->mentions = tidy_append(n->mentions, n->n_mentions, sizeof *n->mentions);
    n->mentions[n->n_mentions++] = *m;
}

static bool is_of_path(char c)
{
    return isalnum((unsigned char)c) || (c && strchr("_*./-", c));
}

/* Copies the next word with a source or document file extension to `file`. Returns the position
 * after it, or NULL if there is none. */
static const char *next_file(const char *p, char *file)
{
    static const char *const kinds[] = {".c", ".h", ".def", ".y", ".sh", ".md"};
    while (*p) {
        size_t n = 0;
        while (is_of_path(p[n]))
            n++;
        if (!n) {
            p++;
            continue;
        }
        snprintf(file, PATH_SIZE, "%.*s", (int)n, p);
        for (size_t end = strlen(file); end && strchr("./-", file[end - 1]);)
            file[--end] = 0;
        for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
            if (text_ends(file, kinds[i]))
                return p + n;
        p += n;
    }
    return NULL;
}

static bool is_example(const char *file)
{
    const char *last = strrchr(file, '/') ? strrchr(file, '/') + 1 : file;
    return file[0] == '/' || text_starts(file, "./") || text_starts(file, "build/") ||
           strchr("_.", last[0]) || last[1] == '.' || strstr(file, "NAME") || strstr(file, "ROOT");
}

/* Copies a line to `out` with everything except comments replaced by spaces. */
static void copy_comment(const struct source *s, int line, char *out, size_t size)
{
    const char *text = s->line[line], *code = s->code_line[line];
    bool quoted = false;
    size_t n = 0;
    for (; text[n] && n + 1 < size; n++) {
        quoted ^= code[n] == '"';
        out[n] = code[n] == ' ' && !quoted ? text[n] : ' ';
    }
    out[n] = 0;
}

/* Records the functions named in a walkthrough table row, "| number | files | functions | ...". */
static void add_walk(struct names *n, const struct source *s, int line)
{
    const char *files = strchr(s->line[line] + 1, '|'), *functions, *end;
    char cell[PATH_SIZE], file[PATH_SIZE];
    if (!files || !(functions = strchr(files + 1, '|')) || !(end = strchr(functions + 1, '|')))
        return;
    snprintf(cell, sizeof cell, "%.*s", (int)(functions - files), files);
    if (!next_file(cell, file) || text_ends(file, ".md"))
        return;
    for (const char *p = functions; p < end && (p = memchr(p, '`', (size_t)(end - p)));) {
        size_t len = strcspn(++p, "`|");
        if (strspn(p, "abcdefghijklmnopqrstuvwxyz0123456789_") == len) {
            struct mention m = make_mention(s, line, A_FUNCTION, cell, p, (int)len);
            add_mention(n, &m);
        }
        p += len + 1;
    }
}

/* Returns the length of the rule number, such as "S5", at p, or 0 if there is none. */
static int rule_length(const char *p)
{
    int n = isupper((unsigned char)p[0]) ? 1 : 0;
    while (n && isdigit((unsigned char)p[n]))
        n++;
    return n > 1 ? n : 0;
}

/* Records the rule numbers that follow "x.md, ". They may start on the next line. */
static void add_cited(struct names *n, const struct source *s, int line, const char *file,
                      const char *p)
{
    char next[LINE_TEXT];
    if (*p++ != ',')
        return;
    if (!p[strspn(p, " ")] && line + 1 < s->lines) {
        copy_comment(s, line + 1, next, sizeof next);
        p = next;
    }
    for (int len; p += strspn(p, " *"), (len = rule_length(p)); p += len) {
        struct mention m = make_mention(s, line, A_RULE, file, p, len);
        add_mention(n, &m);
        p += len;
        len = text_starts(p, ", ") ? 2 : text_starts(p, " to ") ? 4 : 0;
        if (!len)
            return;
    }
}

static void add_rule(struct names *n, const struct source *s, int line)
{
    int len = rule_length(s->line[line]);
    if (!len || s->line[line][len] != '.')
        return;
    n->rules = tidy_append(n->rules, n->n_rules, sizeof *n->rules);
    n->rules[n->n_rules++] = make_mention(s, line, A_RULE, s->path, s->line[line], len);
}

void names_add(struct names *n, const struct source *s)
{
    char text[LINE_TEXT], file[PATH_SIZE];
    n->files = tidy_append(n->files, n->n_files, sizeof *n->files);
    memcpy(n->files[n->n_files++], s->path, PATH_SIZE);
    bool document = text_ends(s->path, ".md");
    if ((!document && !s->is_c) || s->is_golden)
        return;
    for (int i = 0; i < s->lines; i++) {
        if (document)
            snprintf(text, sizeof text, "%s", s->line[i]);
        else
            copy_comment(s, i, text, sizeof text);
        if (document && text[0] == '|')
            add_walk(n, s, i);
        if (document)
            add_rule(n, s, i);
        const char *theirs = i && text_ends(s->line[i - 1], "'s") ? text : strstr(text, "'s ");
        for (const char *p = text; (p = next_file(p, file)) && !(theirs && theirs < p);)
            if (!is_example(file)) {
                struct mention m = make_mention(s, i, A_FILE, file, "", 0);
                add_mention(n, &m);
                if (!document && text_ends(file, ".md"))
                    add_cited(n, s, i, file, p);
            }
    }
}

static bool is_there(const struct names *n, const char *file)
{
    char inside[PATH_SIZE + 2], grammar[PATH_SIZE + 2];
    while (text_starts(file, "../"))
        file += 3;
    snprintf(inside, sizeof inside, "*/%s", file);
    snprintf(grammar, sizeof grammar, "*/%.*s.y", (int)strcspn(file, "."), file);
    for (int i = 0; i < n->n_files; i++)
        if (fnmatch(inside, n->files[i], 0) == 0 || fnmatch(file, n->files[i], 0) == 0 ||
            fnmatch(grammar, n->files[i], 0) == 0)
            return true;
    return false;
}

static bool is_defined(const struct circles *c, const struct mention *m)
{
    char file[PATH_SIZE];
    for (const char *p = m->file; (p = next_file(p, file));)
        if (circles_define(c, file, m->name))
            return true;
    return false;
}

/* Returns whether `rule` has the number of `m`, and is in the document that `m` names or in a page
 * of that document's folder. */
static bool is_same_rule(const struct mention *rule, const struct mention *m)
{
    char overview[PATH_SIZE + 3];
    if (strcmp(rule->name, m->name) != 0)
        return false;
    const char *slash = strrchr(rule->file, '/');
    snprintf(overview, sizeof overview, "%.*s.md", slash ? (int)(slash - rule->file) : 0,
             rule->file);
    return text_ends(rule->file, m->file) || text_ends(overview, m->file);
}

static int count_definitions(const struct names *n, const struct mention *m)
{
    int count = 0;
    for (int i = 0; i < n->n_rules; i++)
        count += is_same_rule(&n->rules[i], m);
    return count;
}

void check_names(struct tidy *t, const struct names *n, const struct circles *c)
{
    for (int i = 0; i < n->n_mentions; i++) {
        const struct mention *m = &n->mentions[i];
        if (m->kind == A_FILE && !is_there(n, m->file))
            tidy_report(t, m->path, m->line, "names", "there is no %s", m->file);
        if (m->kind == A_FUNCTION && !is_defined(c, m))
            tidy_report(t, m->path, m->line, "names", "no function %s there", m->name);
        int count = m->kind == A_RULE ? count_definitions(n, m) : 1;
        if (count != 1)
            tidy_report(t, m->path, m->line, "names", "%s has %s rule %s", m->file,
                        count ? "more than one" : "no", m->name);
    }
}
