# These are plain loops for the compiler's vectorizer.
$(patsubst %.c,$(B)/obj/%.o,$(wildcard extensions/vector/ann/*.c)): \
	CFLAGS_ALL += $(if $(VARIANT),,-O2 -ftree-vectorize)
