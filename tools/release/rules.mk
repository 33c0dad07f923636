# The rules of `make release`, which README.md explains. Only build.sh reads them, after the Makefile.
RELEASE_DIR := $(B)/release
INSTRUMENTED := $(RELEASE_DIR)/instrumented
OPTIMIZED := $(RELEASE_DIR)/optimized
PROFILE := $(RELEASE_DIR)/profile

# ---- The files that are compiled again ----

# A transaction with cached plans runs the code under these prefixes.
TRANSACTION_SOURCES := base/ executor/ parser/ raft/ storage/ planner/catalog/catalog planner/cost/ \
	planner/learn/ types/expr/ types/func/func types/type/scalar/ types/type/type \
	$(addprefix server/,catalog/ lock/ monitor/ notify/ pgwire/ query/ routine/ sequence/ session/ statement/)
# GCC optimizes a branch for size if the training did not take it. These files have a loop for each
# type, encoding or kind of join, and no training takes them all.
KERNEL_SOURCES := base/simd/ storage/sst/bitpack storage/sst/enc \
	$(addprefix executor/,aggregate/ key_filter op/join op/topn rows/ window/) \
	$(addprefix types/expr/,decimal exec_dense exec_dictionary exec_set exec_spread)
# LTO cannot see the symbols of top-level assembly or of --wrap, and it reorders constructors.
LINKER_FEATURES := ^__asm__|__wrap_|[(]constructor|[(]weak
SERVER_LAYERS := server $(NEEDS_server)
ifndef PROFILED_SOURCES
PROFILED_SOURCES := $(filter-out $(addsuffix %,$(COLD_SOURCES) $(KERNEL_SOURCES)),\
	$(filter $(addsuffix %,$(TRANSACTION_SOURCES)),$(foreach f,$(SERVER_LAYERS),$(SRC_$(f)))))
PROFILED_SOURCES := $(shell grep -LE '$(LINKER_FEATURES)' $(PROFILED_SOURCES))
endif

# A file is optimized if the transactions of the training took this many branches in it.
HOT_BRANCHES := 50000
OPTIMIZED_SOURCES := $(filter $(PROFILED_SOURCES),\
	$(shell awk '$$1 >= $(HOT_BRANCHES) { print $$2 }' $(PROFILE)/branches.txt 2>/dev/null))

INSTRUMENTED_OBJ := $(PROFILED_SOURCES:%.c=$(INSTRUMENTED)/%.o)
OPTIMIZED_OBJ := $(OPTIMIZED_SOURCES:%.c=$(OPTIMIZED)/%.o)
plain_objects_without = $(filter-out $(1:%.c=$(B)/obj/%.o),$(foreach f,$(SERVER_LAYERS),$(OBJ_$(f))))

# SELECTION_RULES DIR,VARIABLE records a list of sources, so that a change of the list causes a new link.
.PHONY: selection-changed
define SELECTION_RULES
$(1)/objects.a: $(1)/sources.txt
ifneq ($$(sort $$($(2))),$$(sort $$(shell cat $(1)/sources.txt 2>/dev/null)))
$(1)/sources.txt: selection-changed
endif
$(1)/sources.txt:
	@mkdir -p $$(@D)
	@printf '%s\n' $$($(2)) >$$@
endef
$(eval $(call SELECTION_RULES,$(INSTRUMENTED),PROFILED_SOURCES))
$(eval $(call SELECTION_RULES,$(OPTIMIZED),OPTIMIZED_SOURCES))

# ---- Options ----

# Both compilations must see the same control flow, so they share these options.
RELEASE_FLAGS := -fno-profile-values -fno-vpt -fno-plt
# The wrappers of the allocator call back into the program, which GCC assumes that malloc never does.
RELEASE_FLAGS += $(addprefix -fno-builtin-,malloc calloc realloc free) -fno-ipa-reference
# An empty buffer passes NULL to memcpy, and a caller in another file may test that pointer afterward.
RELEASE_FLAGS += -fno-delete-null-pointer-checks
# By default, inlining may enlarge a frame elevenfold, but STACK_RESERVE stays the same.
RELEASE_FLAGS += --param large-stack-frame-growth=100 --param large-stack-frame=512 \
	--param max-inline-recursive-depth=0 --param max-inline-recursive-depth-auto=0

INSTRUMENT_FLAGS := -fprofile-generate -fprofile-update=prefer-atomic -g0

# All code that ran repeatedly is optimized for speed. With a lower share, even 999, the loops over rows
# make the code that runs once for a transaction count as cold.
OPTIMIZE_FLAGS := -fprofile-use -fprofile-correction -fprofile-partial-training -flto=auto \
	--param hot-bb-count-ws-permille=1000 --param hot-bb-count-fraction=1000000
# A function that does not match its profile gets a warning, and is optimized without one.
OPTIMIZE_FLAGS += -Wno-error=coverage-mismatch

# The plain build checks the warnings.
$(INSTRUMENTED)/% $(OPTIMIZED)/%: private WARN =
$(INSTRUMENTED)/%: private CFLAGS_ALL += $(INSTRUMENT_FLAGS) $(RELEASE_FLAGS)
$(OPTIMIZED)/%: private CFLAGS_ALL += $(OPTIMIZE_FLAGS) $(RELEASE_FLAGS)
# This name locates a file's profile, and is part of the identity of its static functions.
$(INSTRUMENTED_OBJ) $(OPTIMIZED_OBJ): private CFLAGS_ALL += -dumpbase $(PROFILE)/$*
# A file gets the same declarations as from the precompiled header, which has other options.
$(INSTRUMENTED_OBJ) $(OPTIMIZED_OBJ): private PRECOMPILED = \
	$(foreach f,$(filter $(PRECOMPILE),$(firstword $(subst /, ,$*))),\
		$(addprefix -include ,assert.h stdio.h stdlib.h string.h $(COMMON_HEADERS_$(f))))

# ---- The instrumented program and its training ----

$(INSTRUMENTED_OBJ): $(INSTRUMENTED)/%.o: %.c $(COMPILER_STAMP) | $(foreach f,$(SERVER_LAYERS),$(GEN_HDR_$(f)))
	$(COMPILE)
-include $(wildcard $(INSTRUMENTED_OBJ:.o=.d))

$(INSTRUMENTED)/objects.a: $(INSTRUMENTED_OBJ) $(call plain_objects_without,$(PROFILED_SOURCES))
# A commit that changes no code needs no new profile.
$(INSTRUMENTED)/cairnd: | $(VERSION_OBJ)

$(B)/obj/tools/release/train_client.o: CFLAGS_ALL += -I/usr/include/postgresql
$(B)/tools/train_client: $(B)/obj/tools/release/train_client.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -lpq -lpthread

.PHONY: training-programs
TRAINING_PROGRAMS := $(INSTRUMENTED)/cairnd $(B)/tools/train_client $(B)/tests/bench/tpch_gen
training-programs: $(TRAINING_PROGRAMS) $(B)/cairnsql $(B)/cairnctl
$(PROFILE)/branches.txt: $(TRAINING_PROGRAMS) tools/release/train.sh \
		$(wildcard tools/release/workloads/* tests/bench/tpch/*.sql) | $(B)/cairnsql
	@tools/release/train.sh $(B)

# ---- The optimized program ----

$(OPTIMIZED_OBJ): $(OPTIMIZED)/%.o: %.c $(PROFILE)/branches.txt
	$(COMPILE)
$(OPTIMIZED)/objects.a: $(call plain_objects_without,$(OPTIMIZED_SOURCES))
$(OPTIMIZED)/cairnd: $(OPTIMIZED_OBJ) $(VERSION_OBJ)

# A thin archive only names its members. Each source has exactly one object in a link.
$(INSTRUMENTED)/objects.a $(OPTIMIZED)/objects.a:
	@mkdir -p $(@D)
	@rm -f $@
	@ar qcsTP $@ $(filter %.o,$^)
# LTO runs its own make, which cannot reach the job server of this one.
$(INSTRUMENTED)/cairnd $(OPTIMIZED)/cairnd: %/cairnd: $(B)/obj/server/main.o %/objects.a
	@echo "  LINK  $@"
	@MAKEFLAGS= $(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) $(RESERVE_LD) -o $@ $< $(VERSION_OBJ) \
		$(filter $(OPTIMIZED_OBJ),$^) $*/objects.a $(LIBS_SYS)

$(RELEASE_DIR)/cairnd: $(OPTIMIZED)/cairnd
	@cp -f $< $@
$(RELEASE_DIR)/cairnctl $(RELEASE_DIR)/cairnsql: $(RELEASE_DIR)/%: $(B)/%
	@cp -f $< $@
