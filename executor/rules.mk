# Grouping and summing are short loops with conditions that do not change within a batch. They run
# faster when the compiler moves those conditions out and unrolls the loops.
GROUPING_OBJ := $(addprefix $(B)/obj/,executor/aggregate/group_table.o executor/rows/key_table.o \
	types/func/aggregate/agg_sum.o)
$(GROUPING_OBJ): CFLAGS_ALL += $(if $(filter -O2,$(OPT)),-O3 -funroll-loops)
