/* column_use.c: follows the columns of a program through its registers. */
#include "types/expr/column_use.h"

#include <stdlib.h>

#include "base/mem.h"
#include "types/expr/program_int.h"

static bool is_test(const struct program_instr *instr)
{
    switch (instr->op) {
    case OP_CALL:
        return instr->type == TYPE_BOOL;
    case OP_NOT:
    case OP_IS_NULL:
    case OP_BOOL_TEST:
    case OP_LOGIC_TERM:
    case OP_DISTINCT:
    case OP_IN:
    case OP_ANY_ARRAY:
    case OP_ROW_COMPARE:
    case OP_FILTER:
    case OP_OUTPUT:
        return true;
    default:
        return false;
    }
}

static bool has_result(const struct program_instr *instr)
{
    return instr->op != OP_FILTER && instr->op != OP_OUTPUT && instr->op != OP_LOGIC_END &&
           instr->op != OP_CASE_WHEN && instr->op != OP_CASE_END;
}

bool column_use_is_computed(const void *program)
{
    const struct program_header *header = program_header_of(program);
    bool *holds_column = mem_zalloc(header->n_regs + 1, sizeof *holds_column);
    bool is_computed = false;
    for (uint32_t i = 0; i < header->n_instrs && !is_computed; i++) {
        const struct program_instr *instr = &program_instrs(program)[i];
        bool reads_column = instr->op == OP_LOAD;
        for (uint32_t k = 0; k < instr->n_operands; k++)
            reads_column |= holds_column[program_operands(program)[instr->operands + k].reg];
        bool keeps_value = instr->op == OP_LOAD || instr->op == OP_RELABEL;
        is_computed = reads_column && !keeps_value && !is_test(instr);
        if (has_result(instr) && instr->out < header->n_regs)
            holds_column[instr->out] = reads_column && keeps_value;
    }
    free(holds_column);
    return is_computed;
}
