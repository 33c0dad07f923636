# How sources become objects: optimization levels, precompiled headers and recorded warnings.

# This file has the version of the compiler. Another version compiles everything again, because it cannot
# read the precompiled headers and profiles. A tree without a suitable compiler can still be installed.
COMPILER_STAMP := $(B)/obj/compiler.txt
COMPILER_VERSION := $(if $(COMPILER_FITS),$(shell $(CC) -dumpfullversion))
ifneq ($(filter-out $(file <$(COMPILER_STAMP)),$(COMPILER_VERSION)),)
.PHONY: $(COMPILER_STAMP)
endif
$(COMPILER_STAMP):
	@mkdir -p $(@D)
	@echo $(COMPILER_VERSION) >$@

# The compiler's diagnostics are printed and also kept in NAME.o.warnings. With WERROR=1, an object that
# has such a file is compiled again. So `make test` reuses the objects of `make demo` and still fails on
# each warning in them.
define COMPILE
$(if $(V),,@echo "  CC    $<";) [ -d $(@D) ] || mkdir -p $(@D); \
	said=$$($(CC) $(CFLAGS_ALL) $(PRECOMPILED) -c -o $@ $< 2>&1); status=$$?; \
	if [ -n "$$said" ]; then printf '%s\n' "$$said" | tee $@.warnings >&2; \
	elif [ -e $@.warnings ]; then rm $@.warnings; fi; exit $$status
endef
$(B)/obj/%.o: %.c $(COMPILER_STAMP)
	$(COMPILE)
$(B)/obj/gen/%.o: $(B)/gen/%.c $(COMPILER_STAMP)
	$(COMPILE)
ifneq ($(WERROR),)
.PHONY: recompile
$(basename $(shell find $(B)/obj -name '*.warnings' 2>/dev/null)): recompile
endif

# ---- Optimization levels ----

# This code runs once for a schema change or an administrative command, and leaves the work on rows to
# the other folders. It is compiled with COLD_OPT.
COLD_SOURCES := $(addprefix client/,backup/ cairnctl/ cairnsql/ editor/ migrate/ s3/ workbook/) \
	parser/ast_print planner/canonical/ $(addprefix planner/catalog/,deparse/ publication/ system/) \
	storage/placement/ $(addprefix server/,backup/ builtin/ catalog/icu/ check/ command/ config/ http/ \
		job/ maintenance/ monitor/history/ monitor/view node/ schema/ security/ status/ subscription/ upgrade/)
# This code runs once for a statement or a request, or mostly calls a library. OPT would save only
# about 2% of pgbench's CPU time, so it is compiled with WARM_OPT.
WARM_SOURCES := base/config/ base/os/ client/ planner/ raft/ server/ storage/tablet/ storage/txn/ \
	$(addprefix types/,change/ charset/ func/kern_xml func/kern_xpath stored/)
# The rest works on each row or value, as do these exceptions. The longest matching prefix decides.
HOT_SOURCES := server/pgwire/ server/command/copy/
$(HOT_SOURCES:%=$(B)/obj/%%): private LEVEL = $(OPT)
$(WARM_SOURCES:%=$(B)/obj/%%): private LEVEL = $(WARM_OPT)
$(COLD_SOURCES:%=$(B)/obj/%%): private LEVEL = $(COLD_OPT)
# Most tests spend their time in the libraries. Simulators and model checkers also compute by themselves.
$(B)/obj/tests/%: private LEVEL = -O0
$(addprefix $(B)/obj/tests/,sim/% model/% tidy/% support/%): private LEVEL = $(WARM_OPT)
$(B)/obj/tests/bench/%: private LEVEL = $(OPT)

ifneq ($(filter x86_64-%,$(shell $(CC) -dumpmachine 2>/dev/null)),)
# GCC spends a twentieth of its time on ordering instructions, which x86-64 processors reorder anyway.
CFLAGS_ALL += -fno-schedule-insns2
# -O2 implies these options. All levels must agree on them to share a precompiled header.
CFLAGS_ALL += -munroll-only-small-loops -mvzeroupper
endif

# ---- Precompiled headers ----

# Most files of a layer include these headers, and parsing them takes a fifth of the compile time. A file
# must still include what it uses, which the static analyzer checks. PRECOMPILE= turns this off.
PRECOMPILE ?= types storage planner executor server
COMMON_HEADERS_types := types/type/type.h base/runtime/compute.h
COMMON_HEADERS_storage := storage/tablet/store.h base/runtime/log.h
COMMON_HEADERS_planner := planner/bind/binder.h
COMMON_HEADERS_executor := executor/exec_int.h
COMMON_HEADERS_server := server/session/session.h

# PRECOMPILED_RULES LAYER,OBJECTS. GCC accepts one precompiled header at all levels above -O0.
define PRECOMPILED_RULES
$(B)/obj/$(1).h: tools/compile.mk
	@mkdir -p $$(@D)
	@printf '#include <%s>\n' assert.h stdio.h stdlib.h string.h $(COMMON_HEADERS_$(1)) >$$@
$(B)/obj/$(1).h.gch: $(B)/obj/$(1).h $(COMPILER_STAMP) | $(foreach n,$(1) $(NEEDS_$(1)),$(GEN_HDR_$(n)))
	$$(COMPILE)
$(2): $(B)/obj/$(1).h.gch
$(2): private PRECOMPILED = -Winvalid-pch -include $(B)/obj/$(1).h
endef
$(foreach f,$(PRECOMPILE),$(eval $(call PRECOMPILED_RULES,$(f),$(filter-out $(GEN_OBJ_$(f)),$(OBJ_$(f))))))
