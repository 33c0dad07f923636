# The rows of spatial_ref_sys come from the proj.db of the machine that builds.
GEN_HDR_extensions += $(B)/gen/extensions/postgis/reference_systems.def
$(B)/gen/extensions/postgis/reference_systems.def: tools/reference_systems.c
	@mkdir -p $(@D)
	@$(HOST_CC) $(C_STANDARD) -o $(B)/gen/reference_systems $< -lproj -lzstd
	@$(B)/gen/reference_systems >$@.new && mv $@.new $@
