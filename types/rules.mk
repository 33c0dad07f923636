# Generated for types/: the OIDs and by-name orders of functions and operators, the tables of the encodings, stop words.
GEN_HDR_types := $(B)/gen/types/func/func_index.h $(B)/gen/types/charset/charset_tables.h \
                 $(B)/gen/types/func/func_oid.h $(B)/gen/types/search/stop_words.h $(B)/gen/libxml

$(B)/gen/types/func/func_index.h: tools/types_index.c $(B)/gen/types/builtin/func.def \
		$(B)/gen/types/builtin/oper.def
	@mkdir -p $(@D)
	@$(HOST_CC) $(C_STANDARD) -I$(B)/gen -o $(B)/gen/types_index tools/types_index.c
	@$(B)/gen/types_index > $@.new && mv $@.new $@
$(B)/gen/types/func/func_oid.h: tools/func_oids.awk $(B)/gen/types/builtin/type.def \
		$(B)/gen/types/builtin/func.def types/func/func_routine.def $(B)/gen/types/builtin/oper.def
	@mkdir -p $(@D)
	@LC_ALL=C awk -f $^ > $@.new && mv $@.new $@
$(B)/gen/types/charset/charset_tables.h: tools/charset_tables.c types/charset/charset.def types/charset/charset_diff.def
	@mkdir -p $(@D)
	@$(HOST_CC) $(C_STANDARD) -O1 -I. -o $(B)/gen/charset_tables tools/charset_tables.c
	@$(B)/gen/charset_tables > $@.new && mv $@.new $@

# The stemmers are linked in: indexes hold their answers, which an upgrade of the system must not change.
LIBS_SYS += -l:libstemmer.a -lz
STOP_WORDS_DIR ?= /usr/share/perl5/Lingua/StopWords
$(B)/gen/types/search/stop_words.h: tools/stop_words.sh
	@mkdir -p $(@D)
	@tools/stop_words.sh $(STOP_WORDS_DIR) > $@.new && mv $@.new $@

LIBS_SYS += -licui18n -licuuc -lxml2
# Its headers name each other from a folder that no compiler searches.
LIBXML2_INCLUDE ?= /usr/include/libxml2
$(B)/gen/libxml:
	@mkdir -p $(@D)
	@ln -sfn $(LIBXML2_INCLUDE)/libxml $@

# These kernels have loops that the compiler can vectorize or unswitch.
KERNEL_OBJ := $(patsubst %,$(B)/obj/types/func/%.o,kern_compare kern_compare_bytes math/kern_arith \
	math/kern_bits math/kern_float math/kern_numeric datetime/kern_datetime datetime/kern_extract \
	string/kern_like string/kern_text)
$(KERNEL_OBJ): CFLAGS_ALL += $(if $(filter -O2,$(OPT)),-O3)

# The fuzzers of types/, mutated without libFuzzer: make VARIANT=asan build/asan/tests/fuzz/fuzz_expr, then run it.
FUZZ_TYPES := form numeric datetime expr value json regex shape
$(foreach f,$(FUZZ_TYPES),$(B)/obj/tests/fuzz/fuzz_$(f).o): CFLAGS_ALL += -DFUZZ_STANDALONE
$(foreach f,$(FUZZ_TYPES),$(B)/obj/tests/fuzz/fuzz_$(f).o): | $(GEN_HDR_base) $(GEN_HDR_types)
$(foreach f,$(FUZZ_TYPES),$(B)/tests/fuzz/fuzz_$(f)): $(B)/tests/fuzz/%: $(B)/obj/tests/fuzz/%.o \
		$(foreach n,types $(NEEDS_types),$(B)/lib/lib$(n).a)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -Wl,--start-group $(call libs_of,types) -Wl,--end-group $(LIBS_SYS)
