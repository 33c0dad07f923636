# The web console. esbuild bundles it with Chart.js and CodeMirror, and tools/embed_files.sh turns the
# result into the table of server/http/console_files.h.
JAVASCRIPT_DIR ?= /usr/share/javascript
CONSOLE := $(B)/gen/console
CONSOLE_SRC := $(shell find client/console -name '*.ts' -o -name '*.tsx' -o -name '*.css' -o -name tsconfig.json)
CONSOLE_LIBRARIES := $(addprefix $(JAVASCRIPT_DIR)/,chart.js/chart.min.js codemirror/lib/codemirror.js)
JAVASCRIPT_LICENSES ?= $(foreach name,chart.js codemirror,/usr/share/doc/libjs-$(name)/copyright)

# This also writes main.css.
$(CONSOLE)/main.js: $(CONSOLE_SRC) $(CONSOLE_LIBRARIES)
	@echo "  GEN   $@"
	@NODE_PATH=$(JAVASCRIPT_DIR) esbuild client/console/main.tsx --bundle --minify --target=es2020 \
		--banner:js='/* The licenses of Chart.js and CodeMirror are in licenses.txt. */' \
		--log-level=warning --outdir=$(@D)
$(CONSOLE)/licenses.txt: $(JAVASCRIPT_LICENSES)
	@mkdir -p $(@D)
	@cat $^ >$@
$(CONSOLE)/files.c: tools/embed_files.sh client/console/index.html client/console/icon.svg \
		$(CONSOLE)/main.js $(CONSOLE)/licenses.txt
	@$< $(@D) $(filter-out $<,$^) $(CONSOLE)/main.css >$@
GEN_OBJ_server += $(B)/obj/gen/console/files.o

.PHONY: console-incidents
console-incidents: all
	@tests/cluster/client/test_console_incidents.sh $(B) all
