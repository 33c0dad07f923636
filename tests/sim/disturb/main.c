/* main.c: the options, passes and reports of disturb_sim. */
#include <getopt.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/sim/disturb/disturb.h"

/* A pass that ends early is followed by one that repeats its steps, so these bound the cost. */
enum { FAILURES_PER_FILE_MAX = 3, PASSES_PER_ROUND_MAX = 4 };

/* With --disturbances, a file gets no further round once it has used more CPU time than this. */
enum { FILE_CPU_MS = 500, DISTURBANCE_CPU_MS = 15 };

struct range {
    unsigned long long first, last;
};

/* It is in shared memory, because each seed has a process of its own. */
struct run {
    const char *program, *only;
    struct range seeds, rounds, lines;
    unsigned long long seed, every, wanted;
    bool is_verbose, lists_left_out;

    struct outcome outcome;
    unsigned passed, failed, allowed_errors, gaps;
    unsigned steps, disturbed_steps, steps_without_request, skipped_steps;
};

static unsigned long long count_disturbances(const struct run *run)
{
    unsigned long long count = 0;
    for (uint32_t i = 0; i < kind_count; i++)
        count += run->outcome.kind_counts[i];
    return count;
}

static bool has_enough(const struct run *run)
{
    return run->wanted && count_disturbances(run) >= run->wanted;
}

static void report_failure(const struct run *run, const struct pass *pass)
{
    const struct outcome *o = pass->outcome;
    const struct step *step = &pass->script->steps[o->step_index];
    printf("%s:%u: %s%s: %.400s\n", pass->script->path, step->record->line,
           o->end == END_CRASH ? "CRASH" : "DIFFERENCE",
           pass->script->is_repeatable_read ? " under REPEATABLE READ" : "", step->record->sql);

    for (size_t i = 0; i < sizeof o->history / sizeof *o->history; i++)
        if (*o->history[i])
            printf("  %s\n", o->history[i]);
    for (uint32_t i = 0; i < ASPECT_COUNT; i++)
        if (o->differing_aspects >> i & 1)
            printf("  expected %s: %s\n  observed %s: %s\n", aspect_names[i],
                   step->expected.excerpts[i], aspect_names[i], o->seen.excerpts[i]);

    if (o->differing_aspects >> ASPECT_DATA & 1 && *step->data_query)
        printf("  the data comes from: %s\n", step->data_query);

    printf("  %s --seeds %llu --rounds %u --lines %u..%u %s%s%s%s\n", run->program, run->seed,
           pass->round, pass->first_line, step->record->line, run->only ? "--only " : "",
           run->only ? run->only : "", run->only ? " " : "", pass->script->path);
}

static bool has_recorded_sqlstate(const struct step *step)
{
    const struct slt_record *record = step->record;
    const char *text = record->kind == SLT_QUERY ? record->answer : record->options;
    bool fails = strncmp(text, record->kind == SLT_QUERY ? "ERROR " : "error ", 6) == 0;
    return strncmp(step->expected.sqlstate, fails ? text + 6 : "", 5) == 0;
}

static void print_left_out(const struct script *script, const struct step *step, bool has_request)
{
    const char *path = script->path;
    unsigned line = step->record->line;
    if (has_request)
        exception_print(script, step);
    else
        printf("%s:%u: left out: It sends no storage request.\n", path, line);

    if (!has_recorded_sqlstate(step))
        printf("%s:%u: left out (recorded answer): In the simulator it gives \"%s\".\n", path, line,
               step->expected.excerpts[ASPECT_ERROR]);
    if (strstr(step->record->options, "plan"))
        printf("%s:%u: left out (rows): They depend on the plan.\n", path, line);
    for (uint32_t i = 0; i < ASPECT_COUNT; i++)
        if (step->unstable_aspects >> i & 1)
            printf("%s:%u: left out (%s): Undisturbed passes differ.\n", path, line,
                   aspect_names[i]);
}

static void count_steps(struct run *run, const struct script *script)
{
    for (const struct step *step = script->steps; step < script->steps + script->step_count;
         step++) {
        const uint32_t *counts = step->expected.point_counts;
        bool has_request = counts[POINT_REQUEST] || counts[POINT_SCAN];
        run->disturbed_steps += step->was_disturbed;
        run->steps_without_request += !has_request;
        if (run->lists_left_out)
            print_left_out(script, step, has_request);
    }

    run->steps += script->step_count + script->skipped_count;
    run->skipped_steps += script->skipped_count;
    if (run->lists_left_out && script->skipped_count)
        printf("%s: left out: %u statements follow `skip` or expect a timeout.\n", script->path,
               script->skipped_count);
}

/* Runs a disturbed pass. The first difference in a file is checked against a control pass. */
static void run_disturbed(struct pass *pass)
{
    struct outcome before = *pass->outcome;
    pass_run(pass);
    if (pass->outcome->end != END_DIFFERENCE || pass->script->has_control)
        return;

    struct outcome first = *pass->outcome;
    struct pass control = *pass;
    control.mode = PASS_CONTROL;
    control.is_verbose = false;
    pass_run(&control);
    pass->script->has_control = true;

    bool is_real =
        first.differing_aspects & ~pass->script->steps[first.step_index].unstable_aspects;
    *pass->outcome = is_real ? first : before;
    if (!is_real)
        pass_run(pass);
}

/* Disturbs each step once, and returns the number of failures. */
static unsigned run_round(struct run *run, struct pass *pass)
{
    unsigned failures = 0;
    pass->first_line = (uint32_t)run->lines.first;

    for (int i = 0; i < PASSES_PER_ROUND_MAX && pass->first_line <= pass->last_line; i++) {
        run_disturbed(pass);
        enum pass_end end = run->outcome.end;
        run->allowed_errors += end == END_ALLOWED_ERROR;
        run->gaps += end == END_SEQUENCE_GAP;
        if (end == END_CRASH || end == END_DIFFERENCE) {
            report_failure(run, pass);
            failures++;
        }

        unsigned line = pass->script->steps[run->outcome.step_index].record->line;
        if (end == END_COMPLETE || line < pass->first_line)
            break;
        pass->first_line = line + 1;
    }
    return failures;
}

/* Returns the CPU time of the finished passes, less the allowance for their disturbances. */
static long long measure_excess_ms(const struct run *run)
{
    struct rusage usage;
    getrusage(RUSAGE_CHILDREN, &usage);
    return usage.ru_utime.tv_sec * 1000 + usage.ru_utime.tv_usec / 1000 -
           (long long)count_disturbances(run) * DISTURBANCE_CPU_MS;
}

static bool run_script(struct run *run, struct world *world, struct script *script)
{
    struct pass pass = {world,
                        script,
                        &run->outcome,
                        PASS_REFERENCE,
                        .last_line = (uint32_t)run->lines.last,
                        .only = run->only};
    pass_run(&pass);
    if (run->outcome.end != END_COMPLETE) {
        report_failure(run, &pass);
        return false;
    }
    exception_mark(script);

    unsigned failures = 0;
    long long excess_ms_max = measure_excess_ms(run) + FILE_CPU_MS;
    pass.mode = PASS_DISTURBED;
    pass.is_verbose = run->is_verbose;
    for (pass.round = (uint32_t)run->rounds.first;
         pass.round <= run->rounds.last && failures < FAILURES_PER_FILE_MAX; pass.round++) {
        failures += run_round(run, &pass);
        if (run->wanted && measure_excess_ms(run) > excess_ms_max) {
            if (run->lists_left_out)
                printf("%s: left out (rounds after %u): The file is slow.\n", script->path,
                       pass.round);
            break;
        }
    }
    return !failures;
}

static void run_seed(struct run *run, char **paths, int path_count)
{
    struct world *world = pass_create_world(run->seed, run->is_verbose);
    for (int i = 0; i < path_count && !has_enough(run); i++) {
        struct script script;
        if (!script_open(&script, paths[i], run->seed)) {
            printf("%s: cannot be read\n", paths[i]);
            run->failed++;
            continue;
        }

        bool is_sampled = !script.is_large && (script.seed >> 32) % run->every == 0;
        /* A file whose statements are all left out proves nothing, and is not counted. */
        if (script.step_count && (is_sampled || run->every == 1)) {
            if (run_script(run, world, &script))
                run->passed++;
            else
                run->failed++;
            count_steps(run, &script);
        }
        script_close(&script);
    }
}

static void print_totals(const struct run *run)
{
    printf("%llu disturbances:", count_disturbances(run));
    for (uint32_t i = 0; i < kind_count; i++)
        printf(" %s %llu", kinds[i].name, (unsigned long long)run->outcome.kind_counts[i]);
    printf("\nwrites in other forms:");
    for (uint32_t i = 0; i < form_count; i++)
        printf(" %s %llu", form_name(i), (unsigned long long)run->outcome.form_counts[i]);

    printf("\n%u statements: %u disturbed, %u without a storage request, %u too slow\n", run->steps,
           run->disturbed_steps, run->steps_without_request, run->skipped_steps);
    printf("%u allowed errors, %u gaps in sequences\n", run->allowed_errors, run->gaps);
    printf("%u passed, %u failed\n", run->passed, run->failed);
}

static bool parse_number(const char *text, unsigned long long *number)
{
    char *end;
    *number = strtoull(text, &end, 10);
    return end != text && !*end;
}

static bool parse_range(const char *text, struct range *range)
{
    char *end;
    range->first = strtoull(text, &end, 10);
    return parse_number(strncmp(end, "..", 2) == 0 ? end + 2 : text, &range->last) &&
           range->first <= range->last;
}

static bool take_option(struct run *run, int letter)
{
    switch (letter) {
    case 's':
        return parse_range(optarg, &run->seeds);
    case 'r':
        return parse_range(optarg, &run->rounds);
    case 'l':
        return parse_range(optarg, &run->lines);
    case 'e':
        return parse_number(optarg, &run->every) && run->every;
    case 'd':
        return parse_number(optarg, &run->wanted);
    case 'o':
        run->only = optarg;
        return true;
    case 'L':
        return run->lists_left_out = true;
    case 'v':
        return run->is_verbose = true;
    default:
        return false;
    }
}

static bool parse_options(struct run *run, int argc, char **argv)
{
    static const struct option options[] = {{"seeds", required_argument, NULL, 's'},
                                            {"rounds", required_argument, NULL, 'r'},
                                            {"lines", required_argument, NULL, 'l'},
                                            {"every", required_argument, NULL, 'e'},
                                            {"only", required_argument, NULL, 'o'},
                                            {"disturbances", required_argument, NULL, 'd'},
                                            {"left-out", no_argument, NULL, 'L'},
                                            {"verbose", no_argument, NULL, 'v'},
                                            {0}};
    *run = (struct run){argv[0], .seeds = {1, 1}, .rounds = {1, form_count + 2},
                        .lines = {1, UINT32_MAX}, .every = 1};

    for (int letter; (letter = getopt_long(argc, argv, "", options, NULL)) != -1;)
        if (!take_option(run, letter))
            return false;
    return optind < argc;
}

int main(int argc, char **argv)
{
    struct run *run = script_share(sizeof *run);
    setlinebuf(stdout);
    if (!parse_options(run, argc, argv)) {
        fprintf(stderr,
                "usage: disturb_sim [--seeds A..B] [--rounds A..B] [--lines A..B] [--every N]\n"
                "    [--only NAME,...] [--disturbances N] [--left-out] [--verbose] FILE...\n");
        return 2;
    }

    for (run->seed = run->seeds.first; run->seed <= run->seeds.last && !has_enough(run);
         run->seed++) {
        int status;
        pid_t pid = fork();
        if (!pid) {
            run_seed(run, argv + optind, argc - optind);
            _exit(0);
        }
        if (pid < 0 || waitpid(pid, &status, 0) != pid || status) {
            printf("seed %llu: the simulator has crashed\n", run->seed);
            run->failed++;
        }
    }

    if (run->wanted && !has_enough(run)) {
        printf("The seeds gave fewer than %llu disturbances.\n", run->wanted);
        run->failed++;
    }
    print_totals(run);
    return run->failed != 0;
}
