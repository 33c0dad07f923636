/* tidy_circle.c: finds dependency cycles between files and between folders. The members of a cycle
 * can only be read, tested and changed together. Folders must have no cycles, and file cycles must
 * be small.
 *
 * A file depends on another if it mentions a function that is defined there. Between folders, an
 * #include is a dependency too. x.h and x.c count as one file. The analysis is textual, so it
 * misses names that macros build and calls through tables (*.def).
 *
 * Each name is stored once, with the file that defines it, and each file lists the names that it
 * uses. Cycles are the strongly connected components of the file graph or folder graph, found with
 * Tarjan's algorithm.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/tidy/tidy.h"

enum { NAMES = 1 << 19, NOBODY = -1, SEVERAL = -2, FILES_MAX = 10, PARAMETERS_MANY = 8 };

struct name {
    char *text;
    /* File indexes. `hidden_in` is a file in which the name is a static function or a variable.
     * `hidden_in` and `used_in` are meaningful only for the file being read. */
    int defined_in, hidden_in, used_in;
};

struct unit { /* A node of the dependency graph, which is a file or a folder. */
    char path[PATH_SIZE];
    /* Indexes of the names used. resolve() replaces them with indexes of units. */
    int *uses, n_uses;
    int order, low; /* The discovery index and low-link value of Tarjan's algorithm. */
    /* The number of the unit's strongly connected component, which may have only this member. */
    int circle;
    bool on_stack;
};

struct definition {
    int name, file;
};

struct inclusion {
    int file, header;
};

struct circles {
    struct name *names;             /* A hash table with NAMES slots. */
    struct definition *definitions; /* An array of n_functions entries. */
    struct unit *files;
    int n_files;
    struct inclusion *inclusions;
    int n_inclusions;
    int *lengths, n_functions; /* The length of each function in lines. */
    int n_many; /* The number of functions with at least PARAMETERS_MANY parameters. */
};

struct circles *circles_create(void)
{
    struct circles *c = tidy_alloc(sizeof *c);
    memset(c, 0, sizeof *c);
    c->names = tidy_alloc(NAMES * sizeof *c->names);
    memset(c->names, 0, NAMES * sizeof *c->names);
    return c;
}

static int find_name(struct circles *c, const char *text, size_t len)
{
    unsigned hash = 2166136261u;
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ (unsigned char)text[i]) * 16777619u;
    for (unsigned at = hash;; at++) {
        struct name *n = &c->names[at % NAMES];
        if (!n->text) {
            n->text = tidy_alloc(len + 1);
            memcpy(n->text, text, len);
            n->text[len] = 0;
            n->defined_in = n->hidden_in = n->used_in = NOBODY;
        } else if (strncmp(n->text, text, len) != 0 || n->text[len]) {
            continue;
        }
        return (int)(at % NAMES);
    }
}

static int find_file(struct circles *c, const char *path)
{
    char stem[PATH_SIZE];
    snprintf(stem, sizeof stem, "%.*s", (int)(strrchr(path, '.') - path), path);
    for (int i = c->n_files - 1; i >= 0; i--)
        if (strcmp(c->files[i].path, stem) == 0)
            return i;
    c->files = tidy_append(c->files, c->n_files, sizeof *c->files);
    c->files[c->n_files] = (struct unit){0};
    snprintf(c->files[c->n_files].path, PATH_SIZE, "%s", stem);
    return c->n_files++;
}

/* Counts the parameters of a signature, which may span lines. `at` points to its opening
 * parenthesis. */
static int count_parameters(const struct source *s, int line, const char *at)
{
    int depth = 0, n = 1;
    for (;; at = s->code_line[++line]) {
        for (; *at; at++) {
            depth += (*at == '(') - (*at == ')');
            n += *at == ',' && depth == 1;
            if (!depth)
                return n;
        }
        if (line + 1 == s->lines)
            return n;
    }
}

/* Records the functions that a file defines. A body is delimited by braces in column 1. Its name
 * precedes the first parenthesis of the last unindented line before it. */
static void add_definitions(struct circles *c, const struct source *s, int file)
{
    int head = NOBODY, start = NOBODY;
    for (int i = 0; i < s->lines; i++) {
        const char *line = s->code_line[i];
        if (isalpha((unsigned char)line[0]) && strchr(line, '('))
            head = i;
        if (line[0] == '{' && head >= 0 && start < 0)
            start = i;
        if (line[0] != '}' || start < 0)
            continue;
        const char *end = strchr(s->code_line[head], '('), *name = end;
        while (name > s->code_line[head] && (isalnum((unsigned char)name[-1]) || name[-1] == '_'))
            name--;
        struct name *n = &c->names[find_name(c, name, (size_t)(end - name))];
        if (text_starts(s->code_line[head], "static") && !s->is_header)
            n->hidden_in = file;
        else
            n->defined_in = n->defined_in == NOBODY || n->defined_in == file ? file : SEVERAL;
        c->definitions = tidy_append(c->definitions, c->n_functions, sizeof *c->definitions);
        c->definitions[c->n_functions] = (struct definition){(int)(n - c->names), file};
        c->lengths = tidy_append(c->lengths, c->n_functions, sizeof *c->lengths);
        c->lengths[c->n_functions++] = i - start - 1;
        c->n_many += count_parameters(s, head, end) >= PARAMETERS_MANY;
        head = start = NOBODY;
    }
}

/* Returns the next identifier at or after p and stores its end in *end. Returns NULL at the end of
 * the line. */
static const char *next_name(const char *p, const char **end)
{
    while (*p && !isalpha((unsigned char)*p) && *p != '_')
        p++;
    for (*end = p; isalnum((unsigned char)**end) || **end == '_';)
        (*end)++;
    return *p ? p : NULL;
}

/* Returns true if the identifier looks like a declared variable, as in "int x" or "struct y *x". In
 * this file, the name then does not refer to a function defined elsewhere. */
static bool is_declared(const char *line, const char *start, const char *end)
{
    const char *p = start;
    while (p > line && p[-1] == ' ')
        p--;
    if (p == line || *end == '(')
        return false;
    bool word = isalnum((unsigned char)p[-1]) || p[-1] == '_';
    return p[-1] == '*' || (word && !(p - line >= 6 && text_starts(p - 6, "return")));
}

static void add_uses(struct circles *c, const struct source *s, int file)
{
    const char *end;
    for (int i = 0; i < s->lines; i++)
        for (const char *p = s->code_line[i]; (p = next_name(p, &end)); p = end)
            if (is_declared(s->code_line[i], p, end))
                c->names[find_name(c, p, (size_t)(end - p))].hidden_in = file;
    /* In a header, only function bodies create dependencies. Declarations do not. */
    bool body = !s->is_header;
    for (int i = 0; i < s->lines; i++) {
        if (s->is_header && (s->code_line[i][0] == '{' || s->code_line[i][0] == '}'))
            body = s->code_line[i][0] == '{';
        for (const char *p = s->code_line[i]; body && (p = next_name(p, &end)); p = end) {
            bool member = p > s->code_line[i] && (p[-1] == '.' || p[-1] == '>');
            struct name *n = &c->names[find_name(c, p, (size_t)(end - p))];
            if (member || n->hidden_in == file || n->used_in == file)
                continue;
            n->used_in = file;
            struct unit *u = &c->files[file];
            u->uses = tidy_append(u->uses, u->n_uses, sizeof *u->uses);
            u->uses[u->n_uses++] = (int)(n - c->names);
        }
    }
}

static void add_inclusions(struct circles *c, const struct source *s, int file)
{
    char name[PATH_SIZE], bracket;
    for (int i = 0; i < s->lines; i++) {
        if (!parse_include(s->line[i], name, &bracket) || bracket != '"' || !strchr(name, '/') ||
            !strchr(name, '.'))
            continue;
        c->inclusions = tidy_append(c->inclusions, c->n_inclusions, sizeof *c->inclusions);
        c->inclusions[c->n_inclusions++] = (struct inclusion){file, find_file(c, name)};
    }
}

void circles_add(struct circles *c, const struct source *s)
{
    if (s->is_table || !strchr(s->path, '/') || text_starts(s->path, "tests/") ||
        text_starts(s->path, "tools/"))
        return;
    int file = find_file(c, s->path);
    add_definitions(c, s, file);
    add_uses(c, s, file);
    add_inclusions(c, s, file);
}

bool circles_define(const struct circles *c, const char *file, const char *function)
{
    char stem[PATH_SIZE];
    snprintf(stem, sizeof stem, "/%.*s", (int)(strrchr(file, '.') - file), file);
    for (int i = 0; i < c->n_functions; i++) {
        const struct definition *d = &c->definitions[i];
        const char *path = c->files[d->file].path;
        if (strcmp(c->names[d->name].text, function) == 0 &&
            (text_ends(path, stem) || strcmp(path, stem + 1) == 0))
            return true;
    }
    return false;
}

/* ---- the search ---- */

struct search {
    struct unit *units;
    int *stack, n_stack, n_seen, n_circles;
};

static void visit(struct search *s, int at)
{
    struct unit *u = &s->units[at];
    u->order = u->low = ++s->n_seen;
    u->on_stack = true;
    s->stack[s->n_stack++] = at;
    for (int i = 0; i < u->n_uses; i++) {
        struct unit *to = &s->units[u->uses[i]];
        if (!to->order)
            visit(s, u->uses[i]);
        if (to->on_stack && to->low < u->low)
            u->low = to->low;
    }
    if (u->low != u->order)
        return;
    for (int member = NOBODY; member != at;) {
        member = s->stack[--s->n_stack];
        s->units[member].on_stack = false;
        s->units[member].circle = s->n_circles;
    }
    s->n_circles++;
}

static void find_circles(struct unit *units, int n)
{
    struct search s = {.units = units, .stack = tidy_alloc((size_t)(n + 1) * sizeof(int))};
    for (int i = 0; i < n; i++)
        if (!units[i].order)
            visit(&s, i);
    free(s.stack);
}

/* Replaces the names that each file uses with the files that define them. */
static void resolve(struct circles *c)
{
    for (int i = 0; i < c->n_files; i++) {
        struct unit *u = &c->files[i];
        int n = 0;
        for (int k = 0; k < u->n_uses; k++) {
            int to = c->names[u->uses[k]].defined_in;
            if (to >= 0 && to != i)
                u->uses[n++] = to;
        }
        u->n_uses = n;
    }
}

/* Builds the graph between folders. Here an #include is an edge too. */
static struct unit *fold(const struct circles *c, int *count)
{
    struct unit *folders = NULL;
    int *folder_of = tidy_alloc((size_t)(c->n_files + 1) * sizeof(int)), n = 0;
    for (int i = 0; i < c->n_files; i++) {
        char path[PATH_SIZE];
        snprintf(path, sizeof path, "%.*s",
                 (int)(strrchr(c->files[i].path, '/') - c->files[i].path), c->files[i].path);
        for (folder_of[i] = 0; folder_of[i] < n; folder_of[i]++)
            if (strcmp(folders[folder_of[i]].path, path) == 0)
                break;
        if (folder_of[i] < n)
            continue;
        folders = tidy_append(folders, n, sizeof *folders);
        folders[n] = (struct unit){0};
        memcpy(folders[n++].path, path, sizeof path);
    }
    for (int i = 0; i < c->n_files; i++)
        for (int k = 0; k < c->files[i].n_uses; k++) {
            struct unit *u = &folders[folder_of[i]];
            u->uses = tidy_append(u->uses, u->n_uses, sizeof *u->uses);
            u->uses[u->n_uses++] = folder_of[c->files[i].uses[k]];
        }
    for (int i = 0; i < c->n_inclusions; i++) {
        struct unit *u = &folders[folder_of[c->inclusions[i].file]];
        u->uses = tidy_append(u->uses, u->n_uses, sizeof *u->uses);
        u->uses[u->n_uses++] = folder_of[c->inclusions[i].header];
    }
    free(folder_of);
    *count = n;
    return folders;
}

static int count_circle(const struct unit *units, int n, int circle)
{
    int count = 0;
    for (int i = 0; i < n; i++)
        count += units[i].circle == circle;
    return count;
}

static void check_folders(struct tidy *t, const struct unit *folders, int n)
{
    for (int i = 0; i < n; i++)
        for (int k = 0; k < folders[i].n_uses; k++) {
            const struct unit *to = &folders[folders[i].uses[k]];
            if (to == &folders[i] || to->circle != folders[i].circle)
                continue;
            tidy_report(t, folders[i].path, 0, "folder-circle", "needs %s, which needs it",
                        to->path);
            break;
        }
}

static void check_files(struct tidy *t, const struct unit *files, int n)
{
    for (int circle = 0, i; circle < n; circle++) {
        for (i = 0; i < n && files[i].circle != circle; i++)
            ;
        if (i == n)
            return;
        char folder[PATH_SIZE];
        snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(files[i].path, '/') - files[i].path),
                 files[i].path);
        tidy_report_size(t, folder, 0, "file-circle", count_circle(files, n, circle), FILES_MAX,
                         "files in one circle");
    }
}

static void print_circles(const struct unit *units, int n, const char *what)
{
    int in_circles = 0;
    for (int i = 0; i < n; i++)
        in_circles += count_circle(units, n, units[i].circle) > 1;
    printf("%d %s, %d in circles\n", n, what, in_circles);
    for (int circle = 0; circle < n; circle++) {
        int size = count_circle(units, n, circle);
        if (size < 2)
            continue;
        printf("%4d:", size);
        for (int i = 0; i < n; i++)
            if (units[i].circle == circle)
                printf(" %s", units[i].path);
        printf("\n");
    }
}

static int compare_lengths(const void *a, const void *b)
{
    return *(const int *)a - *(const int *)b;
}

static void print_functions(const struct circles *c)
{
    int n = c->n_functions;
    qsort(c->lengths, (size_t)n, sizeof *c->lengths, compare_lengths);
    printf("%d functions, median %d lines, longest %d, %d with %d or more parameters\n", n,
           n ? c->lengths[n / 2] : 0, n ? c->lengths[n - 1] : 0, c->n_many, PARAMETERS_MANY);
}

void check_circles(struct tidy *t, struct circles *c)
{
    int n_folders;
    resolve(c);
    struct unit *folders = fold(c, &n_folders);
    find_circles(c->files, c->n_files);
    find_circles(folders, n_folders);
    check_folders(t, folders, n_folders);
    check_files(t, c->files, c->n_files);
    if (!t->figures)
        return;
    print_circles(folders, n_folders, "folders");
    print_circles(c->files, c->n_files, "files");
    print_functions(c);
}
