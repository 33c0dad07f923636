# The build of Cairn. `make help` lists the targets.
#
# Each layer becomes one static library, build/lib/libLAYER.a, from all .c files below its folder. A
# layer that generates code has the rules for it in LAYER/rules.mk. Programs and tests link only the
# layers that they may use. VARIANT=asan, tsan or coverage builds the same sources with that
# instrumentation in build/VARIANT/.

VARIANT ?=
B := build$(if $(VARIANT),/$(VARIANT))
ifeq ($(origin CC),default)
CC := $(shell deploy/compiler.sh find)
endif
# The error comes only when something is compiled, so that `make deps` can install the compiler.
COMPILER_FITS := $(shell deploy/compiler.sh check '$(CC)' && echo yes)
C_STANDARD = $(if $(COMPILER_FITS),-std=gnu23,\
	$(error Cairn needs GCC 16 or later, which "$(CC)" is not. Set CC, or run "make deps"))
# Compiles the code generators in tools/, which run during the build. Set it when cross-compiling.
HOST_CC ?= $(CC) $(CFLAGS) $(LDFLAGS)
OPT ?= -O2
# The levels for code that runs once for a statement, and for administrative code (tools/compile.mk).
WARM_OPT ?= $(OPT:-O2=-O1)
COLD_OPT ?= $(OPT:-O2=-Og)
LEVEL = $(OPT)
# Line tables are enough for backtraces and profiles. DEBUG_INFO=-g adds variables for a debugger.
DEBUG_INFO ?= -g1
# WERROR=1 makes warnings errors. The test targets set it; a user's build does not, because each new
# compiler release brings new warnings.
WERROR ?=
WARN := -Wall -Wextra $(if $(WERROR),-Werror) -Wshadow -Wstrict-prototypes -Wmissing-prototypes \
        -Wpointer-arith -Wno-unused-parameter -Wno-missing-field-initializers -Wno-sign-compare
# Some distributions predefine _FORTIFY_SOURCE.
HARDEN := -fstack-protector-strong -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fPIE
# Results, hashes and stored bytes must be the same on every architecture. Without these options,
# aarch64 fuses multiplications with additions and has an unsigned plain char.
SEMANTICS := -ffp-contract=off -fno-strict-aliasing -fsigned-char
# Values are hashed, compared and stored as bytes. By default, the initializer of a union or a structure
# may leave the bytes outside its named members undefined.
SEMANTICS += -fzero-init-padding-bits=all
# How the sources are read. The analyzer and the linters get these options from `make source-flags`.
SOURCE_FLAGS = $(C_STANDARD) -D_GNU_SOURCE -I. -I$(B)/gen
# This variable is expanded late, because the variants below change OPT and HARDEN.
CFLAGS_ALL = $(SOURCE_FLAGS) $(DEBUG_INFO) $(LEVEL) $(WARN) $(HARDEN) $(SEMANTICS) \
              -fno-omit-frame-pointer -pipe -MMD -MP $(CFLAGS)
LDFLAGS_ALL := -pie -Wl,-z,relro,-z,now,--build-id=sha1 $(LDFLAGS)
ALLOCATOR := -ljemalloc
ifeq ($(VARIANT),asan)
# With these sanitizers, -O1 takes more than twice as long to compile.
OPT := -Og
HARDEN := -fPIE -fsanitize=address,undefined -fno-sanitize-recover=undefined \
          -fno-sanitize=nonnull-attribute
LDFLAGS_ALL += -fsanitize=address,undefined
ALLOCATOR :=
endif
ifeq ($(VARIANT),tsan)
OPT := -O1
HARDEN := -fPIE -fsanitize=thread
LDFLAGS_ALL += -fsanitize=thread
ALLOCATOR :=
endif
ifeq ($(VARIANT),coverage)
# -Og keeps the lines apart, and the tests run much faster than with -O0.
OPT := -Og
HARDEN := -fPIE --coverage
LDFLAGS_ALL += --coverage
endif
# Instrumentation causes false maybe-uninitialized warnings in gcc; the plain build checks for those.
ifneq ($(filter asan tsan coverage,$(VARIANT)),)
WARN += -Wno-maybe-uninitialized
endif
LIBS_SYS := -luv -lssl -lcrypto -lprotobuf-c -llz4 -lzstd -lgmp -lm -lpthread -ldl $(ALLOCATOR)

MAKEFLAGS += --no-builtin-rules
.DEFAULT_GOAL := all
.SECONDARY:
.DELETE_ON_ERROR:

LAYERS := base types parser raft storage planner executor server extensions
# The lower layers that each layer needs, in link order. The tables of built-in objects point into
# the extensions, and the linker takes from their library only what those tables name.
NEEDS_base :=
NEEDS_types := extensions base
NEEDS_parser := base
NEEDS_raft := base
NEEDS_storage := raft base
NEEDS_planner := parser types extensions storage raft base
NEEDS_executor := planner parser types extensions storage raft base
NEEDS_server := executor planner parser types extensions storage raft base
NEEDS_extensions := server executor planner parser types storage raft base

# Files with a main function are linked into their programs and left out of the libraries.
MAINS := server/main.c

-include $(wildcard $(addsuffix /rules.mk,$(LAYERS) client tests deploy))

define LAYER_RULES
SRC_$(1) := $$(filter-out $$(MAINS),\
	$$(shell find $$(or $$(FOLDERS_$(1)),$(1)) -name '*.c' 2>/dev/null | LC_ALL=C sort))
OBJ_$(1) := $$(SRC_$(1):%.c=$$(B)/obj/%.o) $$(GEN_OBJ_$(1))
$$(B)/lib/lib$(1).a: $$(OBJ_$(1))
	@mkdir -p $$(@D)
	@rm -f $$@
	@ar rcs $$@ $$(OBJ_$(1))
$$(OBJ_$(1)): | $$(foreach n,$(1) $$(NEEDS_$(1)),$$(GEN_HDR_$$(n)))
endef
$(foreach f,$(LAYERS),$(eval $(call LAYER_RULES,$(f))))

libs_of = $(foreach n,$(1) $(NEEDS_$(1)),$(B)/lib/lib$(n).a)

include tools/compile.mk

# A unit test in tests/unit/LAYER/ links that layer, the layers it needs, and tests/support/.
UNIT_SRC := $(shell find tests/unit -name 'test_*.c' 2>/dev/null | LC_ALL=C sort)
UNIT_BIN := $(UNIT_SRC:%.c=$(B)/%)
# libsupport.a contains kv_local, an in-memory implementation of storage/kv.h. The tests of the planner
# and the executor link the whole archive, so that the linker takes no function from the real
# implementation. The tests of storage and the server use only the real one.
SUPPORT_FIRST_planner := $(B)/lib/libsupport.a
SUPPORT_FIRST_executor := $(B)/lib/libsupport.a
SUPPORT_LAST_storage := $(B)/lib/libsupportkv.a
SUPPORT_LAST_server := $(B)/lib/libsupportkv.a
# cmocka 2 deprecates assertions whose replacements cmocka 1 does not have.
UNIT_CFLAGS := -Wno-deprecated-declarations
$(UNIT_SRC:%.c=$(B)/obj/%.o): CFLAGS_ALL += $(UNIT_CFLAGS)
define UNIT_RULES
$$(B)/tests/unit/$(1)/%: $$(B)/obj/tests/unit/$(1)/%.o $$(call libs_of,$(1)) $$(SUPPORT_FIRST_$(1)) \
		$$(SUPPORT_LAST_$(1))
	@mkdir -p $$(@D)
	@echo "  LINK  $$@"
	@$$(CC) $$(CFLAGS_ALL) $$(LDFLAGS_ALL) -o $$@ $$< -Wl,--start-group \
		-Wl,--whole-archive $$(SUPPORT_FIRST_$(1)) -Wl,--no-whole-archive \
		$$(call libs_of,$(1)) $$(SUPPORT_LAST_$(1)) -Wl,--end-group \
		-lcmocka $$(LIBS_SYS)
$$(patsubst %.c,$$(B)/obj/%.o,$$(filter tests/unit/$(1)/%,$$(UNIT_SRC))): | \
	$$(foreach n,$(1) $$(NEEDS_$(1)),$$(GEN_HDR_$$(n)))
endef
$(foreach f,$(LAYERS),$(eval $(call UNIT_RULES,$(f))))

.PHONY: all unit test test-long test-programs check clean help demo install
all: $(foreach f,$(LAYERS),$(if $(wildcard $(f)/*),$(B)/lib/lib$(f).a))
unit: $(UNIT_BIN)
unit-%: ; @$(MAKE) --no-print-directory $(filter $(B)/tests/unit/$*/%,$(UNIT_BIN))

# The programs that the tests need in addition to the unit tests.
SIMULATORS := $(addprefix $(B)/tests/sim/,raft_sim engine_sim store_sim kv_sim kv_stack_sim cluster_sim)
TEST_PROGRAMS := $(EXPLORERS) $(SIMULATORS) \
                 $(B)/tests/bench/tpch_gen $(B)/tests/tidy/tidy $(B)/tests/sql/slt $(B)/tests/sql/iso $(B)/tests/sql/spec $(B)/tests/sql/wire $(B)/tests/sql/rand $(B)/tests/sql/access $(B)/tests/cluster/load \
                 $(B)/tests/cluster/lists $(B)/tests/cluster/hostile $(B)/tests/cluster/crowd $(B)/tests/cluster/greedy \
                 $(FUZZERS)
# Generates random statements about privileges for tests/sql/access.sh.
$(B)/tests/sql/access: $(B)/obj/tests/sql/access.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $<
# A second make builds the programs, because some rules depend on what is installed when make starts.
# The dry run refuses an unknown subsystem before the build.
test test-long:
	@$(if $(SUBSYSTEM),DRY_RUN=1 tests/run.sh --subsystem '$(SUBSYSTEM)' $(B) >/dev/null)
	@deploy/deps.sh build test browser $(if $(SUBSYSTEM)$(filter test-long,$@),test-extra)
	@tools/build.sh WERROR=1 test-programs
	@tests/run.sh $(if $(SUBSYSTEM),--subsystem '$(SUBSYSTEM)',$(if $(filter test,$@),--short,--long)) $(B)
test-programs: all $(UNIT_BIN) $(TEST_PROGRAMS)
.PHONY: lint test-fresh
lint:
	@deploy/deps.sh build test
	@tools/build.sh WERROR=1 all $(B)/tests/tidy/tidy
	@tests/run.sh --lint $(B)
test-fresh:
	@deploy/deps.sh build test
	@tools/build.sh WERROR=1 test-programs
	@tests/run.sh --fresh $(B)
# Upgrades a cluster under load from the last two releases and the first, which are built from the history.
# PREVIOUS_BUILD can name a directory that already has the previous release's cairnd and cairnctl.
PREVIOUS_RELEASE := 865042806104b70b6222070f0b8ffef48487956e
PREVIOUS_BUILD ?= build/releases/$(PREVIOUS_RELEASE)
# Releases 0.12 and 0.14, whose clusters are stopped for the upgrade.
OLDER_BUILDS ?= $(addprefix build/releases/,106a1127d9e261417f92bc13b3850ae002f0f6da \
	449c3d884356fb96fb8053a861ddf43568f786c3)
.PHONY: upgrade-test previous-release source-flags
upgrade-test:
	@deploy/deps.sh build test
	@$(MAKE) --no-print-directory -j"$$(nproc)" WERROR=1 all previous-release \
		$(OLDER_BUILDS:%=%/cairnd) $(B)/tests/cluster/load $(B)/tests/cluster/lists
	@PREVIOUS_BUILD='$(PREVIOUS_BUILD)' OLDER_BUILDS='$(OLDER_BUILDS)' tests/run.sh --upgrade $(B)
previous-release: $(PREVIOUS_BUILD)/cairnd
build/releases/%/cairnd:
	@echo "  BUILD $@"
	@tests/cluster/upgrade/build_release.sh $* $(@D)
# Builds the programs with a profile and link-time optimization (tools/release/README.md).
.PHONY: release release-test
release:
	@CC='$(CC)' tools/release/build.sh $(B)
# The test scripts look for their own programs beside the server.
release-test: release
	@deploy/deps.sh build test
	@tools/build.sh WERROR=1 previous-release $(addprefix $(B)/tests/,bench/tpch_gen sql/slt sql/iso sql/wire \
		cluster/load cluster/lists cluster/hostile cluster/greedy cluster/crash_on.so)
	@ln -sfn ../tests $(B)/release/tests
	@PREVIOUS_BUILD='$(PREVIOUS_BUILD)' tests/run.sh --release $(B)/release
source-flags:
	@echo $(SOURCE_FLAGS) -I/usr/include/postgresql $(CFLAGS)
check:
	@$(MAKE) --no-print-directory -j"$$(nproc)" WERROR=1 all unit
	@tests/run.sh $(B) unit/
demo:
	@deploy/demo.sh $(B)
# Instrumented tests need a longer timeout.
asan tsan: export TEST_TIMEOUT ?= 1200
asan: ; @$(MAKE) --no-print-directory VARIANT=asan check
tsan: ; @TSAN_OPTIONS="suppressions=$(CURDIR)/tests/tsan.supp $$TSAN_OPTIONS" \
	$(MAKE) --no-print-directory VARIANT=tsan check
# Runs the SQL tests and a sample of the cluster scripts under each sanitizer.
.PHONY: sanitize sanitize-build sanitize-programs
sanitize: export TEST_TIMEOUT ?= 1200
sanitize:
	@deploy/deps.sh build test
	@$(MAKE) --no-print-directory sanitize-build
	@tests/run.sh --sanitizers $(B)
sanitize-build:
	@for variant in asan tsan; do \
		$(MAKE) --no-print-directory -j"$$(nproc)" WERROR=1 VARIANT=$$variant B=$(B)/$$variant \
			sanitize-programs || exit; \
	done
sanitize-programs: $(addprefix $(B)/,cairnd cairnctl cairnsql tests/sql/slt tests/sql/iso tests/sql/wire \
	tests/cluster/load tests/cluster/clock.so)
# Prints the line coverage of each top-level folder. PATTERN selects tests by name.
.PHONY: coverage
coverage:
	@deploy/deps.sh build test test-extra browser
	@$(MAKE) --no-print-directory -j"$$(nproc)" VARIANT=coverage B=$(B)/coverage test-programs
	@tests/coverage.sh $(B)/coverage '$(PATTERN)'
# A compilation database for clangd and other editor tools. It has the options that all sources share.
.PHONY: compile_commands.json
compile_commands.json: $(foreach f,$(LAYERS),$(GEN_HDR_$(f)))
	@find $(LAYERS) client tests tools -name '*.c' | LC_ALL=C sort | awk -v dir='$(CURDIR)' \
		-v command='$(CC) $(filter-out -MMD -MP,$(CFLAGS_ALL)) -I/usr/include/postgresql' \
		'{ printf "%s{\"directory\": \"%s\", \"file\": \"%s\", \"command\": \"%s -c %s\"}\n", \
			NR == 1 ? "[" : ",", dir, $$0, command, $$0 } END { print "]" }' >$@
# podman leaves its storage mounted, so it is unmounted first.
clean:
	@awk '!index($$2, "$(CURDIR)/build/containers/") { next } { print $$2 }' /proc/self/mounts | \
		sort -r | xargs -r umount
	rm -rf build
help:
	@echo 'make                 build build/cairnd, build/cairnsql and build/cairnctl'
	@echo 'make deps            install the packages for building and testing (uses apt and sudo)'
	@echo 'make demo            build, start three local nodes with sample data, and open a SQL shell'
	@echo 'make release         build faster programs in build/release/, with a profile and LTO'
	@echo 'make install         install the programs, the systemd unit and the manual under PREFIX'
	@echo 'make uninstall       remove them again, but keep the data and a changed configuration'
	@echo 'make deb             build a Debian package in build/dist/'
	@echo 'make dist            build a source archive and a relocatable binary archive in build/dist/'
	@echo 'make package-test    install, use and upgrade the packages in containers with systemd'
	@echo 'make artifacts       build and test the package, the archives, the image and the chart; needs root'
	@echo 'make test            build and run one test of every feature; JOBS=1 runs one test at a time'
	@echo 'make test SUBSYSTEM=backup   run all tests of one subsystem; tests/README.md lists the names'
	@echo 'make lint            check the files that changed since the release, or since SINCE=COMMIT'
	@echo 'make test-fresh      run the simulators, generators and fuzzers with new seeds'
	@echo 'make test-long       run the static analyzer, the linters and all other tests'
	@echo 'make upgrade-test    upgrade a cluster under load from the previous release, or from PREVIOUS_BUILD=DIR'
	@echo 'make release-test    test the release build with SQL, faults, memory limits and an upgrade; needs root'
	@echo 'make test-programs   build all tests, for use with tests/run.sh build PATTERN...'
	@echo 'make check           run only the unit tests'
	@echo 'make asan, tsan      run the unit tests under AddressSanitizer or ThreadSanitizer'
	@echo 'make sanitize        run the SQL tests and some cluster scripts under both sanitizers'
	@echo 'make coverage        print the line coverage of each folder; PATTERN=text selects tests by name'
	@echo 'make fuzz            run each fuzzer under the sanitizers, on FUZZ_RUNS=20000 inputs'
	@echo 'make sim-many        run each simulator with N=1000 seeds'
	@echo 'make sim-bugs        check that the simulators find every injected bug'
	@echo 'make model           run the model checkers on the small scenarios'
	@echo 'make model-all       run the model checkers on all scenarios'
	@echo 'make bench-scaling   chart the throughput against nodes and cores, in 15 minutes; needs root'
	@echo 'make kubernetes-test test the Helm chart on a real single-node Kubernetes; needs root'
	@echo 'make tidy            check the conventions for includes, sizes and names'
	@echo 'make image           build the container image'
	@echo 'make image-test      start three containers and test a failover'
	@echo 'make console-incidents   diagnose five staged incidents in the web console (as root)'
	@echo 'make clean           remove build/'
	@echo 'make compile_commands.json   write the compilation database for clangd'
N ?= 1000
sim-many: $(SIMULATORS)
	@failed=; for sim in $^; do $$sim --seeds 1..$(N) || failed="$$failed $$sim"; done; \
		[ -z "$$failed" ] || { echo "failed:$$failed"; exit 1; }
sim-bugs: $(SIMULATORS)
	@tests/run.sh --bugs $(B)
.PHONY: asan tsan sim-many sim-bugs

-include $(shell find $(B)/obj -name '*.d' 2>/dev/null)
