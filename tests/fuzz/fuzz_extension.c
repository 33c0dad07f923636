/* fuzz_extension.c: fuzzes the parsers of an extension's control file and of its file names. */
#include <assert.h>
#include <string.h>

#include "planner/catalog/extension_file.h"
#include "tests/fuzz/fuzz_main.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct extension_control control = extension_control_defaults();
    struct extension_file_name parts;
    struct arena arena;
    struct err err;
    if (!size)
        return 0;
    arena_init(&arena, NULL);
    const char *text = arena_strndup(&arena, (const char *)data, size);
    if (extension_control_parse("x.control", text, &arena, &control, &err))
        assert(err.code && err.message[0]);
    assert(!control.is_relocatable || !control.schema);
    for (uint32_t i = 0; i < control.required.n; i++)
        assert(*control.required.items[i]);
    if (extension_file_split(text, &arena, &parts))
        assert(parts.is_script ? *parts.to : !parts.from);
    arena_done(&arena);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const lines[] = {"comment = 'it''s \\101\\n' # remark\n",
                                        "requires = 'a, \"B\"\"c\" ,d'\r\n",
                                        "relocatable on\n",
                                        "schema=s\n",
                                        "encoding = latin1\n",
                                        "default_version = 1.0",
                                        "--1.0--1.1.sql",
                                        "--2.control"};
    for (uint64_t count = 1 + prng_below(prng, 3); count > 0; count--)
        buf_put_text(out, lines[prng_below(prng, sizeof lines / sizeof *lines)]);
}
