# The foreign server does the work on rows.
$(B)/obj/extensions/postgres_fdw/%: private LEVEL = $(WARM_OPT)
