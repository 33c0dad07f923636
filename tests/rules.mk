# Libraries that tests share. libsupport.a implements kv.h in memory (tests/support/kv_local.h) and
# must be linked before libstorage.a. libsupportkv.a has helpers that work with either
# implementation.
SRC_supportkv := tests/support/kv_rows.c
OBJ_supportkv := $(SRC_supportkv:%.c=$(B)/obj/%.o)
SRC_support := $(filter-out $(SRC_supportkv),$(shell find tests/support -name '*.c' 2>/dev/null | LC_ALL=C sort))
OBJ_support := $(SRC_support:%.c=$(B)/obj/%.o)
$(B)/lib/libsupportkv.a: $(OBJ_supportkv)
	@mkdir -p $(@D)
	@rm -f $@
	@ar rcs $@ $(OBJ_supportkv)
$(OBJ_support) $(OBJ_supportkv): | $(GEN_HDR_base) $(GEN_HDR_raft) $(GEN_HDR_storage)
$(B)/lib/libsupport.a: $(OBJ_support)
	@mkdir -p $(@D)
	@rm -f $@
	@ar rcs $@ $(OBJ_support)

# Unit tests of the support library. They link it first, like the tests of the layers above storage.
$(B)/tests/unit/support/%: $(B)/obj/tests/unit/support/%.o $(B)/lib/libsupport.a $(B)/lib/libstorage.a $(B)/lib/libraft.a \
		$(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -Wl,--start-group $(B)/lib/libsupport.a $(B)/lib/libstorage.a \
		$(B)/lib/libraft.a $(B)/lib/libbase.a -Wl,--end-group -lcmocka $(LIBS_SYS)

# The model checkers and benchmark programs are standalone. They link no library of the server.
OBJ_explorer := $(patsubst %.c,$(B)/obj/%.o,tests/model/search.c tests/model/explorer.c)
PROTOCOLS := reclaim cutover subscription txid journal enlist ledger position release shared archive feed retention clock follower shard_lease sync floor restore parts txn snapshot stream schema roster recovery reuse lock_order deadlock removal overlap copy serial park permit keys lease sequence buffer forward fragment value job backfill rewrite stage hold fence validation vector
PROTOCOLS += relay closed_port reference leased_key leased_scan short_scan
PROTOCOLS += switchover promotion refill prepared
PROTOCOLS += tablespace foreign lock_record replay_lsn
PROTOCOLS += standby cron gap range trim spread remnant
PROTOCOLS += delegate advisory_home advisory_family yield publish notify id_block
EXPLORERS := $(PROTOCOLS:%=$(B)/tests/model/%_explorer)
define EXPLORER_RULES
$(B)/tests/model/$(1)_explorer: $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard tests/model/$(1)_*.c))) $(OBJ_explorer)
	@mkdir -p $$(@D)
	@echo "  LINK  $$@"
	@$$(CC) $$(CFLAGS_ALL) $$(LDFLAGS_ALL) -o $$@ $$^
endef
$(foreach p,$(PROTOCOLS),$(eval $(call EXPLORER_RULES,$(p))))
$(B)/tests/bench/tpch_gen: $(B)/obj/tests/bench/tpch_gen.o $(B)/obj/tests/bench/tpch_text.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^
$(B)/tests/bench/relay: $(B)/obj/tests/bench/relay.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^
# libpq's include path is Debian's; pg_config itself belongs to a package the build does not need.
$(B)/obj/tests/bench/bench_%.o: CFLAGS_ALL += -I/usr/include/postgresql
$(B)/tests/bench/bench_%: $(B)/obj/tests/bench/bench_%.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -lpq

.PHONY: model model-all bench-tools bench-test bench-scaling
model: $(EXPLORERS)
	@failed=; for e in $^; do $$e check || failed=1; done; [ -z "$$failed" ]
model-all: $(EXPLORERS)
	@failed=; for e in $^; do $$e all || failed=1; done; [ -z "$$failed" ]
bench-tools: $(B)/tests/bench/tpch_gen $(B)/tests/bench/bench_failover $(B)/tests/bench/bench_idle
bench-tools: $(B)/tests/bench/relay $(B)/tests/bench/relay_connect.so
include tests/bench/adversity/rules.mk
include tests/bench/plans/rules.mk
include tests/bench/soak/rules.mk
bench-scaling: all
	@deploy/deps.sh test
	@tests/bench/scaling.py $(B) $(B)/scaling.svg
bench-test: $(B)/tests/bench/tpch_gen
	@tests/bench/tpch_test.sh $<

# The Raft simulator: build/tests/sim/raft_sim --seeds 1..1000.
OBJ_raft_sim := $(patsubst %.c,$(B)/obj/%.o,tests/sim/raft_sim.c tests/sim/raft_sim_disk.c \
	tests/sim/raft_sim_net.c tests/sim/raft_sim_check.c)
$(OBJ_raft_sim) $(B)/obj/tests/sim/raft_sim_main.o: | $(GEN_HDR_base) $(GEN_HDR_raft)
$(B)/tests/sim/raft_sim: $(B)/obj/tests/sim/raft_sim_main.o $(OBJ_raft_sim) $(B)/lib/libraft.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)

# The checker of the source conventions, and its own test.
$(B)/tests/tidy/tidy: $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard tests/tidy/*.c)))
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^
.PHONY: tidy tidy-test
tidy: $(B)/tests/tidy/tidy
	@$< .
	@tests/tidy/size.sh
tidy-test: $(B)/tests/tidy/tidy
	@tests/tidy/tidy_test.sh $<
# These tests intercept the calls of some functions.
$(B)/tests/unit/server/statement/test_bound_plan: LDFLAGS_ALL += -Wl,--wrap=forward_choose
$(B)/tests/unit/server/statement/test_lost_commit: LDFLAGS_ALL += -Wl,--wrap=kv_commit
$(B)/tests/unit/server/query/test_retry_point: LDFLAGS_ALL += \
	-Wl,--wrap=kv_scan_open,--wrap=kv_lock,--wrap=kv_write,--wrap=kv_write_many,--wrap=kv_commit
$(B)/tests/unit/storage/test_commit_notice: LDFLAGS_ALL += -Wl,--wrap=txn_send_command
$(B)/tests/unit/raft/test_raft_sim: $(B)/obj/tests/unit/raft/test_raft_sim.o $(OBJ_raft_sim) $(B)/lib/libraft.a \
		$(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lcmocka $(LIBS_SYS)

# The SQL parser's fuzzer, which does not need libFuzzer:
#   build/tests/fuzz/fuzz_sql --runs 100000 tests/golden/parser/*.txt
$(B)/obj/tests/fuzz/fuzz_sql.o: CFLAGS_ALL += -DFUZZ_STANDALONE
$(B)/obj/tests/fuzz/fuzz_sql.o: | $(GEN_HDR_base) $(GEN_HDR_parser)
$(B)/tests/fuzz/fuzz_sql: $(B)/obj/tests/fuzz/fuzz_sql.o $(B)/lib/libparser.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)

# Simulates the transaction layer under faults, with mock Raft groups and tablets:
#   build/tests/sim/kv_sim --seeds 1..500, or --bugs
OBJ_kv_work := $(patsubst %,$(B)/obj/tests/sim/kv_%.o,work work_combined work_end work_follower work_journal work_keys work_lazy skew two_phase)
OBJ_kv_sim := $(OBJ_kv_work) $(patsubst %.c,$(B)/obj/%.o,$(filter-out %/kv_replica.c,$(sort $(wildcard tests/sim/kv_sim*.c storage/txn/*.c storage/txn/*/*.c storage/txn/*/*/*.c))) tests/support/kv_rows.c storage/kv_schema.c storage/sst/sst_compress.c storage/tablet/place.c \
	storage/lsm/lsm_spans.c storage/tablet/node_fan_out.c storage/tablet/node_set.c storage/tablet/state_map.c)
$(patsubst %.c,$(B)/obj/%.o,$(wildcard tests/sim/kv_*.c)): | $(GEN_HDR_base) $(GEN_HDR_raft) $(GEN_HDR_storage)
$(B)/tests/sim/kv_sim: $(OBJ_kv_sim) $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $(OBJ_kv_sim) $(B)/lib/libbase.a $(LIBS_SYS)

# The simulated environment (tests/sim/env_sim*.c) as libsim.a, and its tests.
SRC_sim := $(shell find tests/sim -name 'env_sim*.c' 2>/dev/null | LC_ALL=C sort)
OBJ_sim := $(SRC_sim:%.c=$(B)/obj/%.o)
$(OBJ_sim): | $(GEN_HDR_base)
$(B)/lib/libsim.a: $(OBJ_sim)
	@mkdir -p $(@D)
	@rm -f $@
	@ar rcs $@ $(OBJ_sim)
$(B)/tests/unit/sim/%: $(B)/obj/tests/unit/sim/%.o $(B)/lib/libsim.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -Wl,--start-group $(B)/lib/libsim.a $(B)/lib/libbase.a -Wl,--end-group \
		-lcmocka $(LIBS_SYS)

# Simulates stores with the real WAL, LSM tree, Raft and RPC code:
#   build/tests/sim/store_sim --seeds 1..100, or --hunt 100
OBJ_store_sim := $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard tests/sim/store_*.c)))
$(OBJ_store_sim): | $(GEN_HDR_base) $(GEN_HDR_raft) $(GEN_HDR_storage)
$(B)/tests/sim/store_sim: $(OBJ_store_sim) $(B)/lib/libsim.a $(B)/lib/libstorage.a $(B)/lib/libraft.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $(OBJ_store_sim) -Wl,--start-group $(B)/lib/libsim.a $(B)/lib/libstorage.a \
		$(B)/lib/libraft.a $(B)/lib/libbase.a -Wl,--end-group $(LIBS_SYS)
$(B)/tests/bench/kv_bench: $(B)/obj/tests/bench/kv_bench.o $(B)/lib/libsupportkv.a $(B)/lib/libstorage.a $(B)/lib/libraft.a \
		$(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< $(B)/lib/libsupportkv.a $(B)/lib/libstorage.a $(B)/lib/libraft.a \
		$(B)/lib/libbase.a $(LIBS_SYS)

# Runs SQL test files against running servers:
#   build/tests/sql/slt --url ... tests/sql/walls/*.slt
$(B)/obj/tests/sql/slt.o: CFLAGS_ALL += -I/usr/include/postgresql
$(B)/tests/sql/slt: $(B)/obj/tests/sql/slt.o $(B)/obj/tests/sql/slt_file.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lpq

# Replays the protocol messages that drivers send:
#   build/tests/sql/wire --url ... tests/sql/wire/*.wire
$(B)/tests/sql/wire: $(B)/obj/tests/sql/wire.o $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)

# Runs concurrent sessions and compares them with transcripts recorded from PostgreSQL:
#   build/tests/sql/iso --url ... tests/sql/isolation/*/*.iso
OBJ_iso := $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard tests/sql/iso*.c)))
$(OBJ_iso): CFLAGS_ALL += -I/usr/include/postgresql
$(B)/tests/sql/iso: $(OBJ_iso)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lpq

# Runs the isolation tests of a PostgreSQL source tree:
#   build/tests/sql/spec --url ... src/test/isolation/specs/*.spec
$(B)/obj/tests/sql/spec.o: CFLAGS_ALL += -I/usr/include/postgresql
$(B)/tests/sql/spec: $(B)/obj/tests/sql/spec.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -lpq

# Compares the results of random statements on Cairn and on a running PostgreSQL:
#   build/tests/sql/rand --seeds 1..20 --url ... --against ...
OBJ_rand := $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard tests/sql/rand*.c)))
$(B)/obj/tests/sql/rand.o $(B)/obj/tests/sql/rand_command.o: CFLAGS_ALL += -I/usr/include/postgresql
$(B)/tests/sql/rand: $(OBJ_rand)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lpq

# The storage engine's benchmark and its simulator, which crashes one node's WAL, manifest and
# tablets at random points on a simulated disk (build/tests/sim/engine_sim --seeds 1..200).
$(B)/obj/tests/bench/bench_lsm.o $(B)/obj/tests/sim/engine_sim.o: | $(GEN_HDR_base) $(GEN_HDR_raft) $(GEN_HDR_storage)
$(B)/tests/bench/bench_lsm: $(B)/obj/tests/bench/bench_lsm.o $(B)/lib/libstorage.a $(B)/lib/libraft.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)
$(B)/tests/sim/engine_sim: $(B)/obj/tests/sim/engine_sim.o $(B)/lib/libsim.a $(B)/lib/libstorage.a $(B)/lib/libraft.a \
		$(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)
# Simulates the transaction layer on top of the real lower layers:
#   build/tests/sim/kv_stack_sim --seeds 1..50
$(B)/tests/sim/kv_stack_sim: $(B)/obj/tests/sim/kv_stack_sim.o $(OBJ_kv_work) \
		$(B)/obj/tests/sim/kv_work_ranges.o $(B)/obj/tests/sim/store_invariants.o $(B)/lib/libsim.a \
		$(B)/lib/libsupportkv.a $(B)/lib/libstorage.a $(B)/lib/libraft.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $(filter %.o,$^) \
		-Wl,--start-group $(B)/lib/libsim.a $(B)/lib/libsupportkv.a $(B)/lib/libstorage.a $(B)/lib/libraft.a \
		$(B)/lib/libbase.a -Wl,--end-group $(LIBS_SYS)

# Simulates a whole cluster, from SQL clients to disks: build/tests/sim/cluster_sim --seeds 1..50.
OBJ_cluster_sim := $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard tests/sim/cluster/*.c)) tests/sim/store_invariants.c \
	client/backup/restore_send.c client/backup/loss_gate.c $(addprefix client/backup/backup_,assignment.c chain.c copy.c delegate.c round.c create.c file.c link.c merge.c partial.c restore.c encrypted.c store.c text.c dir.c))
$(OBJ_cluster_sim): | $(foreach n,server $(NEEDS_server),$(GEN_HDR_$(n)))
$(B)/tests/sim/cluster_sim: $(OBJ_cluster_sim) $(B)/lib/libsim.a $(foreach n,server $(NEEDS_server),$(B)/lib/lib$(n).a)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -Wl,--wrap=malloc -o $@ $(OBJ_cluster_sim) \
		-Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(LIBS_SYS)

# Disturbs the SQL tests in a simulated cluster: build/tests/sim/disturb_sim tests/sql/walls/*.slt.
OBJ_disturb_sim := $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard tests/sim/disturb/*.c)) tests/sql/slt_file.c)
DISTURB_WRAPPED := txn_send txn_eval txn_scan_open kv_commit kv_abort kv_rollback_to sequence_nextval \
	txn_restore sequence_setval sequence_peek
$(filter-out %/slt_file.o,$(OBJ_disturb_sim)): | $(foreach n,server $(NEEDS_server),$(GEN_HDR_$(n)))
$(B)/tests/sim/disturb_sim: $(OBJ_disturb_sim) $(filter-out %_main.o,$(OBJ_cluster_sim)) $(B)/lib/libsim.a \
		$(foreach n,server $(NEEDS_server),$(B)/lib/lib$(n).a)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) $(DISTURB_WRAPPED:%=-Wl,--wrap=%) -o $@ $(filter %.o,$^) \
		-Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(LIBS_SYS)
test-programs: $(B)/tests/sim/disturb_sim

# The draws of cluster_sim --survival also run against real nodes.
$(B)/obj/tests/cluster/programs/survival.o: | $(GEN_HDR_base)
$(B)/tests/cluster/survival: $(B)/obj/tests/cluster/programs/survival.o \
		$(addprefix $(B)/obj/tests/sim/cluster/,survival_work.o sql_client.o) $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)
test-programs: $(B)/tests/cluster/survival

# The list-append workload of cluster_sim also runs against real nodes, and its checker has a unit test.
OBJ_list_history := $(addprefix $(B)/obj/tests/sim/cluster/,list_history.o list_check.o)
$(B)/obj/tests/cluster/programs/lists.o: | $(GEN_HDR_base)
$(B)/tests/cluster/lists: $(B)/obj/tests/cluster/programs/lists.o $(OBJ_list_history) \
		$(addprefix $(B)/obj/tests/sim/cluster/,list_work.o sql_client.o) $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)
$(B)/tests/unit/sim/test_list_history: $(B)/obj/tests/unit/sim/test_list_history.o $(OBJ_list_history) \
		$(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lcmocka $(LIBS_SYS)

# Fuzzers for the storage engine's decoders and for settings files. Build one with, for
# example, make VARIANT=asan build/asan/tests/fuzz/fuzz_sst.
FUZZ_ENGINE := seal key row sst sst_index wal manifest roster settings txn_command handover delegate_call range move
$(foreach f,$(FUZZ_ENGINE),$(B)/obj/tests/fuzz/fuzz_$(f).o): CFLAGS_ALL += -DFUZZ_STANDALONE
$(foreach f,$(FUZZ_ENGINE),$(B)/obj/tests/fuzz/fuzz_$(f).o): | $(GEN_HDR_base) $(GEN_HDR_raft) $(GEN_HDR_storage)
$(foreach f,$(FUZZ_ENGINE),$(B)/tests/fuzz/fuzz_$(f)): $(B)/tests/fuzz/%: $(B)/obj/tests/fuzz/%.o $(B)/lib/libstorage.a \
		$(B)/lib/libraft.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)

# The fuzzer for messages between nodes: make VARIANT=asan build/asan/tests/fuzz/fuzz_rpc.
$(B)/obj/tests/fuzz/fuzz_rpc.o: CFLAGS_ALL += -DFUZZ_STANDALONE
$(B)/obj/tests/fuzz/fuzz_rpc.o: | $(GEN_HDR_base)
$(B)/tests/fuzz/fuzz_rpc: $(B)/obj/tests/fuzz/fuzz_rpc.o $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)

# The load generator of tests/cluster, which writes continuously and records each outcome.
$(B)/obj/tests/cluster/programs/load.o: CFLAGS_ALL += -I/usr/include/postgresql
$(B)/tests/cluster/load: $(B)/obj/tests/cluster/programs/load.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -lpq -lpthread

# transfers runs writers beside readers of every kind. Its script partitions the nodes with relays.
$(B)/obj/tests/cluster/programs/transfers.o: CFLAGS_ALL += -I/usr/include/postgresql
$(B)/obj/tests/cluster/programs/transfers.o: | $(GEN_HDR_base)
$(B)/tests/cluster/transfers: $(B)/obj/tests/cluster/programs/transfers.o $(B)/lib/libbase.a \
		| $(B)/tests/bench/relay $(B)/tests/bench/relay_connect.so $(B)/tests/cluster/clock.so
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lpq $(LIBS_SYS)
test-programs: $(B)/tests/cluster/transfers

# crowd opens more connections than a node has file descriptors. The preloaded libraries simulate a
# wrong clock and a different ICU version.
$(B)/tests/cluster/crowd: $(B)/obj/tests/cluster/programs/crowd.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $<
PRELOADED := $(patsubst %,$(B)/tests/cluster/%.so,clock crash_on jitter kill_at name_cache oauth_hook other_icu steady)
test-programs: $(PRELOADED)
$(PRELOADED): $(B)/tests/cluster/%.so: tests/cluster/programs/%.c
$(B)/tests/bench/relay_connect.so: tests/bench/relay_connect.c
$(PRELOADED) $(B)/tests/bench/relay_connect.so:
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(C_STANDARD) -O2 -Wall -Werror -fPIC -shared -o $@ $< $(PRELOAD_FLAGS)
$(B)/tests/cluster/name_cache.so: PRELOAD_FLAGS := -D_GNU_SOURCE
$(B)/tests/cluster/other_icu.so: PRELOAD_FLAGS := -D_GNU_SOURCE -Wl,--no-as-needed -licui18n
$(B)/tests/cluster/steady.so: PRELOAD_FLAGS := -D_GNU_SOURCE -pthread

# tamper changes rows in a table file and keeps its checksums valid.
$(B)/obj/tests/cluster/programs/tamper.o: | $(GEN_HDR_base)
$(B)/tests/cluster/tamper: $(B)/obj/tests/cluster/programs/tamper.o $(B)/lib/libstorage.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)
test-programs: $(B)/tests/cluster/tamper

# Runs very expensive statements and checks that another session stays responsive:
#   build/tests/cluster/greedy FILE URL
$(B)/obj/tests/cluster/programs/greedy.o: CFLAGS_ALL += -I/usr/include/postgresql
$(B)/tests/cluster/greedy: $(B)/obj/tests/cluster/programs/greedy.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -lpq -lpthread

# Sends malformed protocol messages to running nodes: build/tests/cluster/hostile PORT...
$(B)/tests/cluster/hostile: $(B)/obj/tests/cluster/programs/hostile.o $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)

# The fuzzer for Raft messages: make VARIANT=asan build/asan/tests/fuzz/fuzz_raft_msg.
$(B)/obj/tests/fuzz/fuzz_raft_msg.o: CFLAGS_ALL += -DFUZZ_STANDALONE
$(B)/obj/tests/fuzz/fuzz_raft_msg.o: | $(GEN_HDR_base) $(GEN_HDR_raft)
$(B)/tests/fuzz/fuzz_raft_msg: $(B)/obj/tests/fuzz/fuzz_raft_msg.o $(B)/lib/libraft.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)

# Fuzzers for client input, which an in-process node handles, for notifications from other nodes,
# and for calibrations.
FUZZ_SERVER := helper_response cron_schedule polyline jwt change conninfo foreign_answer prepared_image restore_layout standby stream_list plan_memory http metric_history normalize statistics login pgwire notes cost_machine fragment job journal replication rewrite_plan report_table vector_index proxy_protocol
$(foreach f,$(FUZZ_SERVER),$(B)/obj/tests/fuzz/fuzz_$(f).o): CFLAGS_ALL += -DFUZZ_STANDALONE
$(foreach f,$(FUZZ_SERVER),$(B)/obj/tests/fuzz/fuzz_$(f).o): | $(foreach n,server $(NEEDS_server),$(GEN_HDR_$(n)))
$(foreach f,$(FUZZ_SERVER),$(B)/tests/fuzz/fuzz_$(f)): $(B)/tests/fuzz/%: $(B)/obj/tests/fuzz/%.o \
		$(foreach n,server $(NEEDS_server),$(B)/lib/lib$(n).a)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -Wl,--start-group $(call libs_of,server) -Wl,--end-group -lcmocka $(LIBS_SYS)

# The fuzzer for PostgreSQL's stream of changes.
$(B)/obj/tests/fuzz/fuzz_pgoutput.o: CFLAGS_ALL += -DFUZZ_STANDALONE
$(B)/tests/fuzz/fuzz_pgoutput: $(B)/obj/tests/fuzz/fuzz_pgoutput.o $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)

# Every fuzzer, with the sanitizers: make fuzz [FUZZ_RUNS=200000].
FUZZERS := $(patsubst tests/fuzz/%.c,$(B)/tests/fuzz/%,$(sort $(wildcard tests/fuzz/fuzz_*.c)))
FUZZ_RUNS ?= 20000
.PHONY: fuzz fuzz-run
fuzz: ; @$(MAKE) --no-print-directory -j"$$(nproc)" VARIANT=asan fuzz-run
fuzz-run: $(FUZZERS)
	@FUZZ_RUNS=$(FUZZ_RUNS) TEST_TIMEOUT=$${TEST_TIMEOUT:-$$((300 + $(FUZZ_RUNS) / 20))} tests/run.sh --fuzz $(B)
