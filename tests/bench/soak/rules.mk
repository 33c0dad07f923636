# Builds the client of the soak benchmark, and runs the benchmarks that README.md describes.
SOAK_CLIENT := $(B)/tests/bench/soak/client
bench-tools test-programs: $(SOAK_CLIENT)
$(B)/obj/tests/bench/soak/client.o: CFLAGS_ALL += -I/usr/include/postgresql
$(SOAK_CLIENT): $(B)/obj/tests/bench/soak/client.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -lpq -pthread

.PHONY: bench-soak bench-absence
bench-soak: all $(SOAK_CLIENT)
	@tests/bench/soak/run.sh $(B)
bench-absence: all
	@DATA_MB=$${DATA_MB:-600} MISSED_MB=$${MISSED_MB:-300} AWAY_SECONDS=$${AWAY_SECONDS:-300} \
		tests/cluster/raft/test_absence.sh $(B)
