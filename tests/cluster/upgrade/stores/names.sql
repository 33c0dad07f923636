-- Uses every keyword, relation name and function signature that PostgreSQL 16 to 18 added as a name
-- of the user's own. The table "answers" keeps each query with the result that this version gave.
CREATE TABLE words AS SELECT regexp_split_to_table(btrim('
    absent conditional empty enforced error format indent json json_array json_arrayagg json_exists json_object
    json_objectagg json_query json_scalar json_serialize json_table json_value keep keys merge_action nested objects
    omit path period pg_aios pg_c_utf8 pg_shmem_allocations_numa pg_stat_checkpointer pg_stat_io pg_unicode_fast
    pg_wait_events plan quotes scalar source string system_user target ucs_basic unconditional unicode virtual old
    new at local', E' \n'), '\s+') AS word;
CREATE TABLE signatures AS SELECT regexp_split_to_table(btrim('
    any_value(int4) any_value_transfn(int4,int4) array_agg_array_combine(int4,int4)
    array_agg_array_deserialize(bytea,int4) array_agg_array_serialize(int4) array_agg_combine(int4,int4)
    array_agg_deserialize(bytea,int4) array_agg_serialize(int4) array_append_support(int4)
    array_prepend_support(int4) array_reverse(_int4) array_sample(_int4,int4) array_shuffle(_int4) array_sort(_int4)
    array_sort(_int4,bool) array_sort(_int4,bool,bool) array_subscript_handler_support(int4)
    binary_upgrade_add_sub_rel_state(text,oid,char,pg_lsn) binary_upgrade_logical_slot_has_caught_up(name)
    binary_upgrade_replorigin_advance(text,pg_lsn) btboolskipsupport(int4) btcharskipsupport(int4)
    btint2skipsupport(int4) btint4skipsupport(int4) btint8skipsupport(int4) btoidskipsupport(int4) bytea(int2)
    bytea(int4) bytea(int8) bytea_larger(bytea,bytea) bytea_smaller(bytea,bytea) casefold(text) crc32(bytea)
    crc32c(bytea) date_add(timestamptz,interval) date_add(timestamptz,interval,text) date_skipsupport(int4)
    date_subtract(timestamptz,interval) date_subtract(timestamptz,interval,text)
    elem_contained_by_range_support(int4) erf(float8) erfc(float8) gamma(float8)
    generate_series(timestamptz,timestamptz,interval,text) generate_series_numeric_support(int4)
    generate_series_timestamp_support(int4) gist_translate_cmptype_common(int4)
    has_largeobject_privilege(name,oid,text) has_largeobject_privilege(oid,oid,text)
    has_largeobject_privilege(oid,text) hashbool(bool) hashboolextended(bool,int8) hashbytea(bytea)
    hashbyteaextended(bytea,int8) hashcid(cid) hashcidextended(cid,int8) hashdate(date) hashdateextended(date,int8)
    hashxid(xid) hashxid8(xid8) hashxid8extended(xid8,int8) hashxidextended(xid,int8) icu_unicode_version()
    int2(bytea) int4(bytea) int8(bytea) interval_avg(int4) interval_avg_accum(int4,interval)
    interval_avg_accum_inv(int4,interval) interval_avg_combine(int4,int4) interval_avg_deserialize(bytea,int4)
    interval_avg_serialize(int4) interval_sum(int4) json_agg_strict(int4) json_agg_strict_transfn(int4,int4)
    json_object_agg_strict(int4,int4) json_object_agg_strict_transfn(int4,int4,int4)
    json_object_agg_unique(int4,int4) json_object_agg_unique_strict(int4,int4)
    json_object_agg_unique_strict_transfn(int4,int4,int4) json_object_agg_unique_transfn(int4,int4,int4)
    json_strip_nulls(json,bool) jsonb_agg_strict(int4) jsonb_agg_strict_transfn(int4,int4)
    jsonb_object_agg_strict(int4,int4) jsonb_object_agg_strict_transfn(int4,int4,int4)
    jsonb_object_agg_unique(int4,int4) jsonb_object_agg_unique_strict(int4,int4)
    jsonb_object_agg_unique_strict_transfn(int4,int4,int4) jsonb_object_agg_unique_transfn(int4,int4,int4)
    jsonb_populate_record_valid(int4,jsonb) jsonb_strip_nulls(jsonb,bool) lgamma(float8) max(bytea) max(words)
    min(bytea) min(words) pg_available_wal_summaries() pg_basetype(regtype)
    pg_clear_attribute_stats(text,text,text,bool) pg_clear_relation_stats(text,text) pg_column_toast_chunk_id(int4)
    pg_create_logical_replication_slot(name,name,bool,bool,bool) pg_get_acl(oid,oid,int4) pg_get_aios()
    pg_get_loaded_modules() pg_get_publication_tables(_text) pg_get_sequence_data(regclass)
    pg_get_shmem_allocations_numa() pg_get_wait_events() pg_get_wal_summarizer_state()
    pg_input_error_info(text,text) pg_input_is_valid(text,text) pg_log_standby_snapshot()
    pg_logical_emit_message(bool,text,bytea,bool) pg_logical_emit_message(bool,text,text,bool) pg_ls_summariesdir()
    pg_numa_available() pg_read_binary_file(text,bool) pg_read_file(text,bool) pg_restore_attribute_stats(int4)
    pg_restore_relation_stats(int4) pg_split_walfile_name(text) pg_stat_get_backend_io(int4)
    pg_stat_get_backend_subxact(int4) pg_stat_get_backend_wal(int4) pg_stat_get_checkpointer_buffers_written()
    pg_stat_get_checkpointer_num_performed() pg_stat_get_checkpointer_num_requested()
    pg_stat_get_checkpointer_num_timed() pg_stat_get_checkpointer_restartpoints_performed()
    pg_stat_get_checkpointer_restartpoints_requested() pg_stat_get_checkpointer_restartpoints_timed()
    pg_stat_get_checkpointer_slru_written() pg_stat_get_checkpointer_stat_reset_time()
    pg_stat_get_checkpointer_sync_time() pg_stat_get_checkpointer_write_time()
    pg_stat_get_db_conflict_logicalslot(oid) pg_stat_get_db_parallel_workers_launched(oid)
    pg_stat_get_db_parallel_workers_to_launch(oid) pg_stat_get_io() pg_stat_get_lastscan(oid)
    pg_stat_get_total_analyze_time(oid) pg_stat_get_total_autoanalyze_time(oid)
    pg_stat_get_total_autovacuum_time(oid) pg_stat_get_total_vacuum_time(oid)
    pg_stat_get_tuples_newpage_updated(oid) pg_stat_get_xact_tuples_newpage_updated(oid)
    pg_stat_have_stats(text,oid,int8) pg_stat_reset_backend_stats(int4) pg_sync_replication_slots()
    pg_timezone_abbrevs_abbrevs() pg_timezone_abbrevs_zone() pg_wal_summary_contents(int8,pg_lsn,pg_lsn)
    random(int4,int4) random(int8,int8) random(numeric,numeric) random_normal(float8,float8)
    range_contains_elem_support(int4) range_sortsupport(int4) record_larger(words,words)
    record_smaller(words,words) reverse(bytea) string_agg_combine(int4,int4) string_agg_deserialize(bytea,int4)
    string_agg_serialize(int4) system_user() timestamp_skipsupport(int4) timestamptz_hash(timestamptz)
    timestamptz_hash_extended(timestamptz,int8) timezone(timestamp) timezone(timestamptz) timezone(timetz)
    to_bin(int4) to_bin(int8) to_oct(int4) to_oct(int8) to_regtypemod(text) unicode_assigned(text) unicode_version()
    uuid_extract_timestamp(uuid) uuid_extract_version(uuid) uuid_skipsupport(int4) uuidv4() uuidv7()
    uuidv7(interval) window_cume_dist_support(int4) window_ntile_support(int4) window_percent_rank_support(int4)
    xmltext(text)', E' \n'), '\s+') AS signature;
INSERT INTO signatures
    SELECT word || arguments FROM words, unnest('{(),(text),"(jsonb,text)"}'::text[]) arguments EXCEPT TABLE signatures;
CREATE TABLE answers (query text PRIMARY KEY, result text);
CREATE FUNCTION answer(query text, OUT result text) LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE query INTO result;
    RAISE SQLSTATE 'UNDO1';
EXCEPTION
    WHEN SQLSTATE 'UNDO1' THEN NULL;
    WHEN OTHERS THEN result := 'failed: ' || SQLERRM;
END $$;

-- Each function is called directly, in FROM, from a view and from two kinds of function body.
SELECT pg_catalog.format('CREATE FUNCTION %s RETURNS text IMMUTABLE RETURN %L', signature, 'my ' || signature) FROM signatures \gexec
CREATE TABLE calls AS SELECT regexp_replace(signature, '([(,])(\w)', '\1NULL::\2', 'g') AS call FROM signatures;
DELETE FROM calls WHERE answer('SELECT ' || call) LIKE 'failed%';
INSERT INTO answers SELECT start || call FROM calls, unnest('{"SELECT ","SELECT * FROM "}'::text[]) start;
SELECT pg_catalog.format('ARRAY[%s::text]', string_agg(call, '::text, ')) AS calls FROM calls \gset
CREATE VIEW all_calls AS SELECT :calls;
CREATE FUNCTION standard_body() RETURNS text[] RETURN :calls;
SELECT pg_catalog.format('CREATE FUNCTION text_body() RETURNS text[] LANGUAGE sql AS %L', 'SELECT ' || :'calls') \gexec
INSERT INTO answers VALUES ('TABLE all_calls'), ('SELECT standard_body()'), ('SELECT text_body()');

-- Each word names a schema, a relation, a type, a column, an alias, a parameter and a variable.
SELECT pg_catalog.format('CREATE TABLE wide (%s)', string_agg(replace('@ text DEFAULT @() CHECK (@ <> @(@) || 1)', '@', word), ', ')) FROM words \gexec
INSERT INTO wide DEFAULT VALUES;
CREATE INDEX ON wide (system_user, json_value(json), merge_action());
SELECT replace(command, '@', word) FROM words, unnest(ARRAY[
    'CREATE VIEW @ AS SELECT @ FROM wide @',
    'CREATE VIEW over_@ AS SELECT @.@ @ FROM @ ORDER BY @',
    'CREATE FUNCTION parameter_@(@ int) RETURNS int LANGUAGE sql AS ''SELECT @ + 1''',
    'CREATE FUNCTION variable_@() RETURNS int LANGUAGE plpgsql AS ''DECLARE @ int = 1; BEGIN @ := @ + 1; RETURN @; END'''
    ]) WITH ORDINALITY c (command, n) ORDER BY n \gexec
SELECT replace('CREATE SCHEMA @; CREATE DOMAIN @.@ int', '@', word) FROM words WHERE word !~ '^pg_' \gexec
CREATE COLLATION unicode FROM "C";
CREATE COLLATION pg_c_utf8 (provider = icu, locale = 'en');
CREATE COLLATION pg_unicode_fast (provider = icu, locale = 'en');
INSERT INTO answers SELECT replace(query, '@', word) FROM words, unnest(ARRAY[
    'SELECT @ FROM @', 'TABLE over_@', 'SELECT 1 @', 'SELECT @ @ FROM wide @ GROUP BY @ ORDER BY @',
    'SELECT @ FROM (SELECT 1) @', 'WITH @ (@) AS (SELECT 2) SELECT (SELECT @) FROM @', 'SELECT (ROW(''a'')::@).@',
    'SELECT 1::@.@', 'SELECT @(''1'')', 'SELECT @(''{}'', ''$'')', 'SELECT @(@) FROM wide',
    'SELECT parameter_@(@ => 1)', 'SELECT variable_@()', 'SELECT ''a'' < ''B'' COLLATE @',
    'SELECT relnamespace::regnamespace FROM pg_class WHERE oid = ''@''::regclass',
    'UPDATE wide @ SET @ = @ || 1 RETURNING @.@ || @',
    'MERGE INTO wide USING (SELECT 1 AS n) @ ON true WHEN MATCHED THEN UPDATE SET @ = @.n; SELECT @ FROM wide']) query;

-- These definitions use system tables whose columns differ in version 18.
CREATE VIEW attributes AS SELECT * FROM pg_attribute WHERE attrelid = 'words'::regclass AND attnum = 1;
CREATE VIEW databases AS SELECT d, daticulocale FROM pg_catalog.pg_database d WHERE datname = 'cairn';
CREATE MATERIALIZED VIEW kept AS SELECT attcacheoff FROM pg_attribute LIMIT 1;
CREATE TABLE classes AS SELECT c FROM pg_class c WHERE relname = 'words';
CREATE FUNCTION offset_of() RETURNS int RETURN (SELECT min(attcacheoff) FROM pg_attribute);
INSERT INTO answers VALUES ('SELECT a::text FROM attributes a'), ('SELECT (d).datconnlimit FROM databases'),
    ('REFRESH MATERIALIZED VIEW kept; TABLE kept'), ('SELECT (c).relkind FROM classes'), ('SELECT offset_of()'),
    ('INSERT INTO wide DEFAULT VALUES RETURNING wide::text');

UPDATE answers SET result = answer(query);
DELETE FROM answers WHERE result LIKE 'failed%';
