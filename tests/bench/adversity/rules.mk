# Builds the load generator and the network emulator that run.sh uses.
ADVERSITY := $(B)/tests/bench/adversity
bench-tools test-programs: $(ADVERSITY)/bank $(ADVERSITY)/network
$(addprefix $(B)/obj/tests/bench/adversity/,bank.o book.o network.o probe.o): | $(GEN_HDR_base)
$(B)/obj/tests/bench/adversity/bank.o: CFLAGS_ALL += -I/usr/include/postgresql
$(ADVERSITY)/bank: $(addprefix $(B)/obj/tests/bench/adversity/,book.o probe.o)
$(ADVERSITY)/bank $(ADVERSITY)/network: $(B)/%: $(B)/obj/%.o $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $(filter %.o,$^) $(B)/lib/libbase.a -lpq $(LIBS_SYS)
