# These functions leave the work on rows to the queries that they run.
$(B)/obj/extensions/tablefunc/%: private LEVEL = $(WARM_OPT)
