# The server program. Its small allocations do not fail: base/mem.h.
RESERVE_LD := -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=free
# SASLprep, for passwords.
LIBS_SYS += -lidn
$(B)/obj/server/main.o: | $(foreach n,server $(NEEDS_server),$(GEN_HDR_$(n)))
$(B)/cairnd: $(B)/obj/server/main.o $(foreach n,server $(NEEDS_server),$(B)/lib/lib$(n).a)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) $(RESERVE_LD) -o $@ $< $(VERSION_OBJ) -Wl,--start-group \
		$(foreach n,server $(NEEDS_server),$(B)/lib/lib$(n).a) -Wl,--end-group $(LIBS_SYS)

all: $(B)/cairnd
.PHONY: cairnd
cairnd: $(B)/cairnd
