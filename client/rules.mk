# The SQL shell: libpq, libedit, and base/ only.
CAIRNSQL_OBJ := $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard client/cairnsql/*.c client/editor/*.c))) \
	$(B)/obj/gen/cairnsql_tables.o
$(B)/gen/cairnsql_tables.c: client/cairnsql/sql_tables.awk client/cairnsql/sql_help.txt \
		parser/statement.def parser/keywords.def
	@mkdir -p $(@D)
	@awk -f $^ >$@
# libpq's include path is Debian's; pg_config itself belongs to a package the build does not need.
$(CAIRNSQL_OBJ): CFLAGS_ALL += -I/usr/include/postgresql
$(CAIRNSQL_OBJ): | $(GEN_HDR_base)
$(B)/cairnsql: $(CAIRNSQL_OBJ) $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lpq -ledit $(LIBS_SYS)
all: $(B)/cairnsql

# Its parts that need no server, tested alone.
$(B)/tests/unit/client/%: $(B)/obj/tests/unit/client/%.o $(filter-out %_main.o,$(CAIRNSQL_OBJ)) $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $< $(patsubst tests/unit/client/test_%.c,$(B)/obj/client/cairnsql/%.o,\
		$(@:$(B)/%=%.c)) $(B)/obj/client/cairnsql/cairnsql_var.o $(B)/obj/client/cairnsql/cairnsql_markup.o $(B)/lib/libbase.a -lcmocka -lpq $(LIBS_SYS)
$(B)/obj/tests/unit/client/%.o: CFLAGS_ALL += -I/usr/include/postgresql
$(B)/obj/tests/fuzz/fuzz_editor.o: CFLAGS_ALL += -DFUZZ_STANDALONE -I/usr/include/postgresql
$(B)/tests/fuzz/fuzz_editor $(B)/tests/unit/client/test_cairnsql_complete: $(B)/%: $(B)/obj/%.o \
		$(filter-out %_main.o,$(CAIRNSQL_OBJ)) $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lcmocka -lpq -ledit $(LIBS_SYS)

# Backups, and the tests of their files.
BACKUP_OBJ := $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard client/backup/*.c client/s3/*.c)))
$(BACKUP_OBJ): CFLAGS_ALL += -I/usr/include/postgresql
$(BACKUP_OBJ): | $(GEN_HDR_base) $(B)/gen/libxml
$(B)/obj/tests/fuzz/fuzz_backup.o: CFLAGS_ALL += -DFUZZ_STANDALONE
$(B)/obj/tests/fuzz/fuzz_backup.o: | $(B)/gen/libxml
$(B)/tests/fuzz/fuzz_backup $(addprefix $(B)/tests/unit/client/test_backup_,cache chain feed keys): $(B)/%: $(B)/obj/%.o $(BACKUP_OBJ) $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lcmocka -lpq -lcurl $(LIBS_SYS)
$(B)/obj/tests/cluster/programs/bucket.o: | $(GEN_HDR_base)
$(B)/tests/cluster/bucket: $(B)/obj/tests/cluster/programs/bucket.o $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_SYS)
test-programs: $(B)/tests/cluster/bucket

# The administrator's tool: base/, and the SQL shell's way of printing tables.
CAIRNCTL_OBJ := $(patsubst %.c,$(B)/obj/%.o,$(sort $(wildcard client/cairnctl/*.c client/migrate/*.c \
	client/files/*.c client/parquet/*.c client/workbook/*.c)))
FILE_LIBS := -lsqlite3 -lsnappy -lbrotlidec -larchive -lz
$(CAIRNCTL_OBJ): CFLAGS_ALL += -I/usr/include/postgresql -isystem $(LIBXML2_INCLUDE)
$(CAIRNCTL_OBJ): | $(GEN_HDR_base)
$(B)/cairnctl: $(CAIRNCTL_OBJ) $(BACKUP_OBJ) $(B)/obj/client/cairnsql/cairnsql_print.o \
		$(B)/obj/client/cairnsql/cairnsql_split.o $(B)/obj/client/cairnsql/cairnsql_var.o \
		$(B)/obj/client/cairnsql/cairnsql_markup.o $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lpq -lcurl $(FILE_LIBS) $(LIBS_SYS) \
		-Wl,--wrap=mem_alloc,--wrap=mem_zalloc,--wrap=mem_resize
all: $(B)/cairnctl
FILE_FUZZERS := tests/fuzz/fuzz_import tests/fuzz/fuzz_parquet tests/fuzz/fuzz_workbook \
	tests/fuzz/fuzz_geojson_file
$(FILE_FUZZERS:%=$(B)/obj/%.o): CFLAGS_ALL += -DFUZZ_STANDALONE
$(FILE_FUZZERS:%=$(B)/%): $(B)/%: $(B)/obj/%.o $(BACKUP_OBJ) \
		$(filter $(B)/obj/client/files/% $(B)/obj/client/parquet/% $(B)/obj/client/workbook/%,$(CAIRNCTL_OBJ)) \
		$(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lpq -lcurl $(FILE_LIBS) $(LIBS_SYS)
$(B)/tests/unit/client/test_cairnctl_cluster: $(B)/obj/tests/unit/client/test_cairnctl_cluster.o \
		$(B)/obj/client/cairnctl/cairnctl_survival.o $(B)/obj/client/cairnctl/cairnctl_node_name.o \
		$(B)/obj/client/cairnctl/cairnctl_cluster.o $(B)/obj/client/cairnctl/cairnctl_json.o $(B)/lib/libbase.a
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	@$(CC) $(CFLAGS_ALL) $(LDFLAGS_ALL) -o $@ $^ -lcmocka $(LIBS_SYS)

include client/console/rules.mk
