LIBS_SYS += -lcrypt
# This file mostly calls libraries.
$(B)/obj/extensions/pgcrypto/kern_pgp.o: private LEVEL = $(WARM_OPT)
