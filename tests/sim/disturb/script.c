/* script.c: turns the records of a test file into steps. */
#include <stdlib.h>
#include <sys/mman.h>

#include "base/hash.h"
#include "parser/statement_kind.h"
#include "tests/sim/disturb/disturb.h"

/* One pass over any of these files costs as much as twenty typical ones. */
static const char large_files[] =
    "collation_long_search.slt index_computed.slt index_inverted.slt large_value.slt "
    "scan_changed_rows.slt unread_values.slt vector_classes.slt vector_precision.slt "
    "vector_search.slt foreign_key_due.slt";

void *script_share(size_t bytes)
{
    void *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED)
        abort();
    return memory;
}

static void add_step(struct script *script, const struct slt_record *record, bool stays)
{
    struct step *step = &script->steps[script->step_count++];
    struct err err;
    step->record = record;
    step->stays = stays;

    if (parse_sql(record->sql, strlen(record->sql), &script->arena, NULL, &step->parsed, &err))
        step->parsed.count = 0;
    for (uint32_t i = 0; i < step->parsed.count; i++)
        step->has_ddl |= statement_is_ddl(step->parsed.statements[i].node);
}

/* A file drops its tables after its last query. */
static void choose_audited_step(struct script *script)
{
    for (uint32_t i = script->step_count; i--;) {
        struct step *step = &script->steps[i];
        step->is_audited = step->record->kind == SLT_QUERY && !step->has_ddl;
        if (step->is_audited)
            return;
    }
}

bool script_open(struct script *script, const char *path, uint64_t seed)
{
    const char *name = basename(path);
    *script = (struct script){.path = path, .seed = hash_bytes(name, strlen(name), seed)};
    script->is_large = exception_lists(large_files, name);
    script->is_repeatable_read = script->seed % 5 == 0;
    if (!slt_file_read(path, script->seed % 3 ? 0 : 3, &script->file))
        return false;

    bool stays = false, skips = false;
    arena_init(&script->arena, NULL);
    script->steps = script_share((script->file.count + 1) * sizeof *script->steps);
    for (size_t i = 0; i < script->file.count; i++) {
        const struct slt_record *record = &script->file.records[i];
        bool has_sql = record->kind == SLT_STATEMENT || record->kind == SLT_QUERY;
        stays |= record->kind == SLT_STAY;
        skips = record->kind == SLT_SKIP || (skips && record->kind != SLT_RESUME);
        /* Simulated time stands still during a computation, so no timeout would end it. */
        bool times_out = strstr(record->options, "57014") || strstr(record->answer, "ERROR 57014");
        if (has_sql && (skips || times_out))
            script->skipped_count++;
        else if (has_sql)
            add_step(script, record, stays);
    }
    choose_audited_step(script);
    return true;
}

void script_close(struct script *script)
{
    munmap(script->steps, (script->file.count + 1) * sizeof *script->steps);
    arena_done(&script->arena);
    slt_file_done(&script->file);
}
