/* explorer.c: argument parsing, running scenarios and injected bugs, and printing the results. */
#include "tests/model/explorer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { RULES_MAX = 64 };

/* The parameters and result of one search. */
struct run {
    const struct protocol *protocol;
    int world;
    bool on[RULES_MAX];
    double seconds;
    struct search_result result;
};

static int find_world(const struct protocol *p, const char *name)
{
    for (int i = 0; i < *p->n_worlds; i++)
        if (strcmp(p->world(i).name, name) == 0)
            return i;
    fprintf(stderr, "%s: there is no scenario %s; `list` names them\n", p->program, name);
    exit(2);
}

static int find_rule(const struct protocol *p, const char *name)
{
    for (int i = 0; i < p->n_rules; i++)
        if (strcmp(p->rules[i].name, name) == 0)
            return i;
    fprintf(stderr, "%s: there is no rule %s; `list` names them\n", p->program, name);
    exit(2);
}

static void begin(struct run *r, const struct protocol *p, int world)
{
    r->protocol = p;
    r->world = world;
    memset(r->on, 1, sizeof r->on);
}

static void search(struct run *r, uint64_t states_max, bool live)
{
    clock_t start = clock();
    const struct protocol *p = r->protocol;
    const void *model = p->make_model ? p->make_model(r->world, r->on) : r->on;
    search_run(&p->machine, model, states_max, live, &r->result);
    if (r->result.stuck)
        r->result.violation = p->stuck;
    r->seconds = (double)(clock() - start) / CLOCKS_PER_SEC;
}

static void print(const struct run *r, bool trace)
{
    const struct protocol *p = r->protocol;
    const struct search_result *found = &r->result;
    printf("%s", p->world(r->world).name);
    for (int i = 0; i < p->n_rules; i++)
        if (!r->on[i])
            printf(" -%s", p->rules[i].name);
    printf(": %llu states, %llu transitions, depth %d, %.1f s, %s: %s",
           (unsigned long long)found->states, (unsigned long long)found->edges, found->depth,
           r->seconds,
           found->violation  ? "VIOLATION"
           : found->complete ? "complete"
                             : "cut",
           p->violations[found->violation]);
    if (found->stuck)
        printf(" (%llu states)", (unsigned long long)found->stuck);
    printf("\n");
    for (int i = 0; trace && i < found->steps; i++)
        printf("  %2d. %s\n", i + 1, found->trace[i]);
}

static bool check_world(const struct protocol *p, int i, uint64_t states_max)
{
    static struct run r;
    struct world w = p->world(i);
    begin(&r, p, i);
    search(&r, states_max, w.live);
    print(&r, true);
    if (r.result.violation)
        return false;
    if (!w.states || (r.result.complete && r.result.states == w.states))
        return true;
    printf("  FAILED: expected a complete search of %u states\n", w.states);
    return false;
}

static bool check_planted(const struct protocol *p, const struct planted *bug, uint64_t states_max)
{
    static struct run r;
    begin(&r, p, find_world(p, bug->world));
    for (int i = 0; i < OFF_MAX && bug->off[i]; i++)
        r.on[find_rule(p, bug->off[i])] = false;
    search(&r, states_max, p->world(r.world).live);
    print(&r, false);
    if (r.result.violation == bug->expected)
        return true;
    printf("  FAILED: expected: %s\n", p->violations[bug->expected]);
    return false;
}

static int check(const struct protocol *p, bool all, uint64_t states_max)
{
    int passed = 0, failed = 0;
    for (int i = 0; i < *p->n_worlds; i++)
        if (all || p->world(i).quick)
            *(check_world(p, i, states_max) ? &passed : &failed) += 1;
    for (int i = 0; i < p->n_planted; i++)
        if (all || !p->planted[i].slow)
            *(check_planted(p, &p->planted[i], states_max) ? &passed : &failed) += 1;
    printf("%d passed, %d failed\n", passed, failed);
    return failed != 0;
}

static int matrix(const struct protocol *p, uint64_t states_max)
{
    static struct run r;
    for (int rule = 0; rule < p->n_rules; rule++) {
        printf("%s:\n", p->rules[rule].name);
        for (int i = 0; i < *p->n_worlds; i++) {
            begin(&r, p, i);
            r.on[rule] = false;
            search(&r, states_max, p->world(i).live);
            if (r.result.violation) {
                printf("  ");
                print(&r, false);
            }
        }
    }
    return 0;
}

static int list(const struct protocol *p)
{
    printf("scenarios\n");
    for (int i = 0; i < *p->n_worlds; i++)
        printf("  %-17s %s\n", p->world(i).name, p->world(i).about);
    printf("rules (transactions.md; V SERIALIZABLE, M moved keys)\n");
    for (int i = 0; i < p->n_rules; i++)
        printf("  %-19s %-3s  %s\n", p->rules[i].name, p->rules[i].where, p->rules[i].text);
    return 0;
}

static int usage(const struct protocol *p)
{
    fprintf(stderr,
            "usage: %s list\n"
            "       %s run SCENARIO [--without RULE]... [--max-states N] [--live]\n"
            "       %s check    what `make test` runs: the quick scenarios, planted bugs\n"
            "       %s all [--max-states N]      every scenario, every planted bug\n"
            "       %s matrix [--max-states N]   which scenario finds which rule's absence\n",
            p->program, p->program, p->program, p->program, p->program);
    return 2;
}

int main(int argc, char **argv)
{
    const struct protocol *p = &protocol;
    static struct run r;
    uint64_t states_max = UINT32_MAX - 1;
    const char *what = argc > 1 ? argv[1] : "";
    bool one = strcmp(what, "run") == 0 && argc > 2, live = false;
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (p->sweep && strcmp(what, "sweep") == 0)
        return p->sweep(argv[2]);
    if (one)
        begin(&r, p, find_world(p, argv[2]));
    for (int i = one ? 3 : 2; i < argc; i++) {
        if (one && strcmp(argv[i], "--live") == 0)
            live = true;
        else if (one && strcmp(argv[i], "--without") == 0 && i + 1 < argc)
            r.on[find_rule(p, argv[++i])] = false;
        else if (strcmp(argv[i], "--max-states") == 0 && i + 1 < argc)
            states_max = strtoull(argv[++i], NULL, 10);
        else
            return usage(p);
    }
    if (one) {
        search(&r, states_max, live);
        print(&r, true);
        return r.result.violation != 0;
    }
    if (strcmp(what, "list") == 0)
        return list(p);
    if (strcmp(what, "check") == 0 || strcmp(what, "all") == 0)
        return check(p, *what == 'a', states_max);
    if (strcmp(what, "matrix") == 0)
        return matrix(p, states_max);
    return usage(p);
}
