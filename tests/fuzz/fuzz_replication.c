/* Fuzzes parsers of replication commands and options, and the decoders of slots and origins. */
#include <assert.h>

#include "server/replication/command_parse.h"
#include "server/replication/origin_store.h"
#include "server/replication/slot_store.h"
#include "server/replication/wal2json_options.h"
#include "tests/fuzz/fuzz_main.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct command command;
    struct wal2json_options options;
    struct plugin_option *names = NULL;
    struct slot slot;
    struct origin origin;
    struct err err;
    if (!size)
        return 0;
    if (!slot_store_decode(buf_reader_of(data, size), &slot, &err))
        assert(strlen(slot.name) < SLOT_NAME_BYTES);
    if (!origin_store_decode(buf_reader_of(data, size), &origin, &err))
        assert(strlen(origin.name) <= ORIGIN_NAME_BYTES_MAX);
    arena_init(&arena, NULL);
    if (!command_parse(arena_strndup(&arena, (const char *)data, size), &arena, &command, &err)) {
        assert(!command.slot || strlen(command.slot) < SLOT_NAME_BYTES);
        if (!wal2json_options_read(command.options, &arena, &options, &err))
            assert(options.version == 1 || options.version == 2);
        if (command.options && command.options->value)
            command_parse_names(command.options->value, &arena, &names);
    }
    arena_done(&arena);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    enum { SLOT_BYTES = 200 };
    static const char *const commands[] = {
        "CREATE_REPLICATION_SLOT \"s\" TEMPORARY LOGICAL pgoutput USE_SNAPSHOT",
        "START_REPLICATION SLOT s LOGICAL 1/A0 (publication_names '\"a\"\"b\", c', binary)",
        "START_REPLICATION SLOT s LOGICAL 0/0 (\"add-tables\" '*.a\\.b, c.*', \"include-pk\" 'on')",
        NULL};
    const char *command = commands[prng_below(prng, sizeof commands / sizeof *commands)];
    if (command)
        buf_put_text(out, command);
    else
        memset(buf_extend(out, SLOT_BYTES), 1, SLOT_BYTES);
}
