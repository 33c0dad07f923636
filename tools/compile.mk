# How sources become objects: optimization levels, precompiled headers and recorded warnings.

# The compiler's diagnostics are printed and also kept in NAME.o.warnings. With WERROR=1, an object that
# has such a file is compiled again. So `make test` reuses the objects of `make demo` and still fails on
# each warning in them.
define COMPILE
$(if $(V),,@echo "  CC    $<";) [ -d $(@D) ] || mkdir -p $(@D); \
	said=$$($(CC) $(CFLAGS_ALL) $(PRECOMPILED) -c -o $@ $< 2>&1); status=$$?; \
	if [ -n "$$said" ]; then printf '%s\n' "$$said" | tee $@.warnings >&2; \
	elif [ -e $@.warnings ]; then rm $@.warnings; fi; exit $$status
endef
$(B)/obj/%.o: %.c
	$(COMPILE)
$(B)/obj/gen/%.o: $(B)/gen/%.c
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
	storage/placement/ $(addprefix server/,config/ http/ node/ pgclient/ secure/) \
	$(addprefix server/sql/,background/ backup/ builtin/ check/ command/ ddl/ history/ icu/ job/ \
		login/ status/ subscription/)
COLD_OBJ := $(COLD_SOURCES:%=$(B)/obj/%%)
$(COLD_OBJ): private LEVEL = $(COLD_OPT)
# Most tests spend their time in the libraries. Simulators and model checkers also compute by themselves.
$(B)/obj/tests/%: private LEVEL = -O0
$(addprefix $(B)/obj/tests/,sim/% model/% tidy/% support/%): private LEVEL = $(COLD_OPT)
$(B)/obj/tests/bench/%: private LEVEL = $(OPT)

# GCC spends a twentieth of its time on ordering instructions, which x86-64 processors reorder anyway.
ifneq ($(shell $(CC) -dM -E - </dev/null | awk '/__x86_64__/ { n++ } /__clang__/ { n-- } END { if (n > 0) print n }'),)
CFLAGS_ALL += -fno-schedule-insns2
endif

# ---- Precompiled headers ----

# Most files of a layer include these headers, and parsing them takes a fifth of the compile time. A file
# must still include what it uses, which the static analyzer checks. PRECOMPILE= turns this off.
PRECOMPILE ?= types storage planner executor server
COMMON_HEADERS_types := types/type/type.h base/runtime/compute.h
COMMON_HEADERS_storage := storage/tablet/store.h base/runtime/log.h
COMMON_HEADERS_planner := planner/bind/binder.h
COMMON_HEADERS_executor := executor/exec_int.h
COMMON_HEADERS_server := server/sql/session/session.h

# PRECOMPILED_RULES NAME,LAYER,LEVEL,OBJECTS. A precompiled header is valid for one set of options, so
# generated and specially tuned objects do not use it.
define PRECOMPILED_RULES
$(B)/obj/$(1).h: tools/compile.mk
	@mkdir -p $$(@D)
	@printf '#include <%s>\n' assert.h stdio.h stdlib.h string.h $(COMMON_HEADERS_$(2)) >$$@
$(B)/obj/$(1).h.gch: private LEVEL = $(3)
$(B)/obj/$(1).h.gch: $(B)/obj/$(1).h | $(foreach n,$(2) $(NEEDS_$(2)),$(GEN_HDR_$(n)))
	$$(COMPILE)
$(4): $(B)/obj/$(1).h.gch
$(4): private PRECOMPILED = -Winvalid-pch -include $(B)/obj/$(1).h
endef
plain_objects = $(filter-out $(GEN_OBJ_$(1)) $(KERNEL_OBJ) $(GROUPING_OBJ),$(OBJ_$(1)))
$(foreach f,$(PRECOMPILE), \
	$(eval $(call PRECOMPILED_RULES,$(f),$(f),$$(OPT),$(filter-out $(COLD_OBJ),$(call plain_objects,$(f))))) \
	$(eval $(call PRECOMPILED_RULES,$(f)_cold,$(f),$$(COLD_OPT),$(filter $(COLD_OBJ),$(call plain_objects,$(f))))))
