# The extensions of list.txt, and the tables through which the core finds them.
EXTENSION_LIST := extensions/list.txt
FOLDERS_extensions := $(addprefix extensions/,$(shell grep -v '^[^a-z]' $(EXTENSION_LIST)))
$(B)/lib/libextensions.a: $(EXTENSION_LIST)

BUILTIN_TABLES := $(patsubst %,$(B)/gen/types/builtin/%.def,absent agg cast extension file func \
	func_in func_out index_class index_method library native opclass oper setting type type_module \
	vector_method worker wrapper)
GEN_HDR_extensions := $(BUILTIN_TABLES)
$(BUILTIN_TABLES): $(B)/gen/types/builtin/%.def: tools/builtin_table.sh $(EXTENSION_LIST) \
		$(wildcard types/func/*.def) types/func/aggregate/agg.def types/type/scalar/type.def \
		server/session/pg_setting.def \
		$(wildcard $(foreach file,extension.def *.control *.sql,$(FOLDERS_extensions:%=%/$(file))))
	@mkdir -p $(@D)
	@tools/builtin_table.sh $* $(FOLDERS_extensions) >$@.new && mv $@.new $@

# An extension can set compiler options and add libraries.
-include $(wildcard $(FOLDERS_extensions:%=%/rules.mk))
