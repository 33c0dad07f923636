# The jobs' statements do the work on rows.
$(B)/obj/extensions/pg_cron/%: private LEVEL = $(WARM_OPT)
