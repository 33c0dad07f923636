# Targets that run the plan quality benchmark and train the default cost model (see README.md).
PLANS := tests/bench/plans
$(B)/obj/$(PLANS)/train.o: | $(foreach n,planner $(NEEDS_planner),$(GEN_HDR_$(n)))
$(B)/$(PLANS)/train: $(B)/obj/$(PLANS)/train.o $(B)/lib/libplanner.a $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)

.PHONY: bench-plans bench-learning record-default train-default
bench-plans: all $(B)/$(PLANS)/train $(B)/tests/bench/tpch_gen
	@PYTHONDONTWRITEBYTECODE=1 $(PLANS)/bench.py --build $(B) --svg $(B)/plans.svg $(PLANS_OPTIONS)
LEARNING := PYTHONDONTWRITEBYTECODE=1 $(PLANS)/learning.py --build $(B)
bench-learning: all
	@$(LEARNING) $(PLANS)/workloads/retail.sql
	@$(LEARNING) $(PLANS)/workloads/forum.sql --nodes 3
	@$(LEARNING) $(PLANS)/workloads/freight.sql
record-default: all $(B)/tests/bench/tpch_gen
	@PYTHONDONTWRITEBYTECODE=1 $(PLANS)/bench.py --build $(B) --templates 100 --seeds 3 --record $(PLANS)/pipelines.gz
	@$(LEARNING) $(PLANS)/cluster_training.sql --nodes 3 --seeds 16 --record $(PLANS)/pipelines.gz
	@$(MAKE) train-default
train-default: $(B)/$(PLANS)/train
	@gzip -dc $(PLANS)/pipelines.gz >$(B)/pipelines.txt
	@$< scales <$(B)/pipelines.txt >$(B)/default_scales.def
	@cp $(B)/default_scales.def planner/learn/default_scales.def
