/* routine_native.c: the symbols and signatures of the functions in language C. */
#include "planner/catalog/routine_native.h"

#include <string.h>

#include "types/type/type.h"

enum { INPUTS_MAX = 7 };

static const struct {
    const char *symbol;
    const char *inputs; /* Each letter is a parameter, t for a text and i for an integer. */
    size_t required;
} natives[] = {
    {0},
#define NATIVE(symbol, inputs, required, function) {symbol, inputs, required},
#include "types/builtin/native.def"
#undef NATIVE
};

uint32_t routine_native_of(const struct cat_function *f)
{
    char inputs[INPUTS_MAX] = "";
    size_t count = 0;
    for (uint32_t i = 0; i < f->n_params; i++) {
        uint32_t type = f->params[i].type;
        if (!cat_param_is_input(&f->params[i]))
            continue;
        if (count != i || count == INPUTS_MAX)
            return 0;
        inputs[count++] = type == TYPE_TEXT || type == TYPE_VARCHAR ? 't'
                          : type == TYPE_INT4                       ? 'i'
                                                                    : '?';
    }
    for (uint32_t i = 1; f->returns_set && i < sizeof natives / sizeof *natives; i++)
        if (strcmp(f->source, natives[i].symbol) == 0 && count >= natives[i].required &&
            strncmp(inputs, natives[i].inputs, count) == 0)
            return i;
    return 0;
}
