/* routine_native.c: the symbols and signatures of the functions in language C. */
#include "planner/catalog/routine_native.h"

#include <string.h>
#include <strings.h>

#include "types/type/array.h"

#define DIRECTORY "$libdir/"

enum { INPUTS_MAX = 7 };

static const struct {
    const char *library, *symbol;
    const char *inputs; /* Each letter_of is a parameter. A capital one may be null. */
    size_t required;
    uint32_t result; /* It is 0 for a set of rows. */
} natives[] = {
    {0},
#define NATIVE(library, symbol, inputs, required, result, function)                                \
    {DIRECTORY library, symbol, inputs, required, result},
#include "types/builtin/native.def"
#undef NATIVE
};

static char letter_of(uint32_t type)
{
    return type == TYPE_TEXT || type == TYPE_VARCHAR ? 't'
           : type == TYPE_INT4                       ? 'i'
           : type == TYPE_INT8                       ? 'l'
           : type == TYPE_BOOL                       ? 'b'
           : type == TYPE_OID                        ? 'o'
           : type == array_type_of(TYPE_TEXT)        ? 'a'
                                                     : '?';
}

uint32_t routine_native_of(const struct cat_function *f)
{
    char inputs[INPUTS_MAX] = "";
    size_t count = 0;
    for (uint32_t i = 0; i < f->n_params; i++) {
        if (!cat_param_is_input(&f->params[i]))
            continue;
        if (count != i || count == INPUTS_MAX)
            return 0;
        inputs[count++] = letter_of(f->params[i].type);
    }
    if (!f->returns_set && count != f->n_params)
        return 0;
    for (uint32_t i = 1; i < sizeof natives / sizeof *natives; i++)
        if (strcmp(f->source, natives[i].symbol) == 0 && count >= natives[i].required &&
            strncasecmp(inputs, natives[i].inputs, count) == 0 &&
            (f->returns_set ? !natives[i].result : natives[i].result == f->result))
            return i;
    return 0;
}

bool routine_native_takes_null(const struct cat_function *f, uint32_t param)
{
    char letter = natives[routine_native_of(f)].inputs[param];
    return letter >= 'A' && letter <= 'Z';
}

const char *routine_native_library(const struct cat_function *f)
{
    return natives[routine_native_of(f)].library;
}

const char *routine_native_find_library(const char *name)
{
    for (uint32_t i = 1; i < sizeof natives / sizeof *natives; i++)
        if (strcmp(name, natives[i].library) == 0 ||
            strcmp(name, natives[i].library + strlen(DIRECTORY)) == 0)
            return natives[i].library;
    return NULL;
}
