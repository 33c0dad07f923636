# The commit that --version prints, and its time. They come from git, or in a source archive from
# commit.txt, which `git archive` fills in. Set COMMIT to build from a tree that has neither.
SOURCE_STAMP := $(shell grep -v Format base/commit.txt || \
	{ [ -e .git ] && git log -1 --no-show-signature --format='%H %ct' 2>/dev/null; })
COMMIT := $(shell printf %.12s $(or $(firstword $(SOURCE_STAMP)),unknown))
RELEASE := $(shell sed -n 's/^.define CAIRN_VERSION "\(.*\)"/\1/p' base/version.h)

# Only the three programs link this object, so a new commit relinks no library or test.
VERSION_OBJ := $(B)/obj/gen/version.o
$(B)/cairnd $(B)/cairnctl $(B)/cairnsql: $(VERSION_OBJ)
.PHONY: commit-changed
# A known commit is kept when git refuses to answer, as it does to root in another user's checkout.
$(B)/gen/version.c: $(shell grep -qsF '$(filter-out unknown,$(COMMIT))"' $(B)/gen/version.c || echo commit-changed)
	@mkdir -p $(@D)
	@printf '#include "base/version.h"\nconst char *version_commit(void) { return "%s"; }\n' '$(COMMIT)' >$@

# Many vector kernels are plain loops for the compiler's vectorizer.
SIMD_OBJ := $(foreach set,sse2 avx2 avx512 neon,$(B)/obj/base/simd/simd_$(set).o)
$(SIMD_OBJ): CFLAGS_ALL += $(if $(VARIANT),,-O2 -ftree-vectorize)
