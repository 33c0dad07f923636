# Generated from planner/catalog/descriptor.proto: the durable form of catalog objects.
GEN_HDR_planner := $(B)/gen/planner/catalog/descriptor.pb-c.h $(B)/gen/planner/catalog/collation_names.h \
                   $(B)/gen/planner/catalog/descriptor_fields.h
GEN_OBJ_planner := $(B)/obj/gen/planner/catalog/descriptor.pb-c.o

$(B)/gen/planner/catalog/descriptor.pb-c.c: planner/catalog/descriptor.proto
	@mkdir -p $(@D)
	@protoc-c --c_out=$(B)/gen/planner/catalog --proto_path=planner/catalog descriptor.proto
$(B)/gen/planner/catalog/descriptor.pb-c.h: $(B)/gen/planner/catalog/descriptor.pb-c.c ;

$(B)/gen/planner/catalog/descriptor_fields.h: tools/descriptor_fields.awk planner/catalog/descriptor.proto
	@mkdir -p $(@D)
	@awk -f $^ > $@.new && mv $@.new $@

$(B)/gen/planner/catalog/collation_names.h: tools/collation_names.c
	@mkdir -p $(@D)
	@$(HOST_CC) $(C_STANDARD) -o $(B)/gen/collation_names $< -licuuc
	@$(B)/gen/collation_names > $@.new && mv $@.new $@

# Bodies of routines and the constants of their calls, and control files, mutated without libFuzzer.
PLANNER_FUZZERS := fuzz_pl fuzz_extension
$(PLANNER_FUZZERS:%=$(B)/obj/tests/fuzz/%.o): CFLAGS_ALL += -DFUZZ_STANDALONE
$(PLANNER_FUZZERS:%=$(B)/obj/tests/fuzz/%.o): | $(foreach n,planner $(NEEDS_planner),$(GEN_HDR_$(n)))
$(PLANNER_FUZZERS:%=$(B)/tests/fuzz/%): $(B)/tests/fuzz/%: $(B)/obj/tests/fuzz/%.o $(foreach n,planner $(NEEDS_planner),$(B)/lib/lib$(n).a)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< -Wl,--start-group $(call libs_of,planner) -Wl,--end-group $(LIBS_SYS)
