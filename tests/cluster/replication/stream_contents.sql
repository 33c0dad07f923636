-- The statements of test_stream_contents.sh, whose output must equal PostgreSQL's.
CREATE TABLE doc (id int PRIMARY KEY, views int, body text, packed text);
CREATE TABLE mark (id bigint PRIMARY KEY, filler text);
CREATE FUNCTION noise(n int) RETURNS text RETURN (SELECT string_agg(md5(g::text), '') FROM generate_series(1, n) g);
INSERT INTO doc SELECT g, 0, noise(1000), repeat('x', 5000) FROM generate_series(1, 3) g;
CREATE PUBLICATION counters FOR TABLE doc (id, views);
SELECT FROM pg_create_logical_replication_slot('binary', 'pgoutput');
CREATE FUNCTION messages(publication text) RETURNS SETOF text LANGUAGE sql AS $$
    SELECT chr(get_byte(data, 0)) || length(data)
    FROM pg_logical_slot_get_binary_changes('binary', NULL, NULL, 'proto_version', '1', 'publication_names', publication)
    WHERE chr(get_byte(data, 0)) IN ('I', 'U', 'D', 'O') $$;
UPDATE doc SET views = 1;
SELECT messages('counters');
DROP PUBLICATION counters;

-- Unchanged long values.
CREATE PUBLICATION whole FOR TABLE doc, mark;
SELECT FROM pg_create_logical_replication_slot('text', 'test_decoding');
CREATE VIEW changes AS SELECT xid, regexp_replace(data, '(\w{4})\w{40,}', '\1...', 'g') AS data
    FROM pg_logical_slot_get_changes('text', NULL, NULL) WHERE data LIKE 'table%';
UPDATE doc SET views = 2 WHERE id = 1;
UPDATE doc SET body = body WHERE id = 1;
UPDATE doc SET body = body || '' WHERE id = 1;
UPDATE doc SET id = 4 WHERE id = 3;
INSERT INTO doc VALUES (2) ON CONFLICT (id) DO UPDATE SET views = 3;
INSERT INTO doc VALUES (2, 0, noise(1000)) ON CONFLICT (id) DO UPDATE SET body = excluded.body;
MERGE INTO doc USING (VALUES (2)) v (n) ON id = n WHEN MATCHED THEN UPDATE SET views = 4;
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN IF new.views = 7 THEN new.body := reverse(new.body); END IF; RETURN new; END $$;
CREATE TRIGGER touch BEFORE UPDATE ON doc FOR EACH ROW EXECUTE FUNCTION touch();
UPDATE doc SET views = 6 WHERE id = 2;
UPDATE doc SET views = 7 WHERE id = 2;
ALTER TABLE doc REPLICA IDENTITY FULL;
UPDATE doc SET views = 5 WHERE id = 1;
SELECT data FROM changes;
SELECT messages('whole');
CREATE PUBLICATION popular FOR TABLE doc WHERE (views > 9);
UPDATE doc SET views = 10 WHERE id = 1;
SELECT messages('popular');

-- Transaction IDs.
INSERT INTO mark VALUES (1);
SELECT pg_current_snapshot() AS snapshot, txid_current() AS near \gset
INSERT INTO mark VALUES (2);
\set ECHO none
SELECT pg_visible_in_snapshot((:near + (xid::text::bigint - :near)::bit(32)::int)::text::xid8, :'snapshot') FROM changes;
\set ECHO queries
INSERT INTO mark VALUES (txid_current() % 4294967296);
BEGIN;
INSERT INTO mark VALUES (3, repeat('x', 600000));
UPDATE mark SET id = txid_current() % 4294967296 WHERE id = 3;
PREPARE TRANSACTION 'large';
COMMIT PREPARED 'large';
SELECT data LIKE '%:' || xid || ' %' FROM changes;
SELECT messages('popular');

-- Origins.
SELECT redo_lsn <= pg_current_wal_lsn(), timeline_id FROM pg_control_checkpoint();
SELECT pg_replication_origin_create('pg_a');
SELECT pg_replication_origin_create('a'), pg_replication_origin_create('b');
SELECT pg_replication_origin_create('a');
BEGIN;
SELECT pg_replication_origin_drop('b');
SELECT pg_replication_origin_create('c');
ROLLBACK;
SELECT roident, roname, pg_replication_origin_oid(roname), pg_replication_origin_oid('c') FROM pg_replication_origin ORDER BY 1;
SELECT pg_replication_origin_progress('c', true);
SELECT pg_replication_origin_xact_setup('0/1', now());
SELECT pg_replication_origin_session_reset();
SELECT pg_replication_origin_advance('b', '0/20'), pg_replication_origin_advance('b', '0/10');
BEGIN ISOLATION LEVEL SERIALIZABLE;
SELECT pg_replication_origin_session_setup('a'), pg_replication_origin_session_is_setup();
INSERT INTO mark VALUES (4);
SELECT pg_replication_origin_xact_setup('0/100', '2020-01-01 0:00 UTC'), pg_replication_origin_session_progress(true);
COMMIT;
SELECT pg_replication_origin_session_setup('b');
SELECT pg_replication_origin_drop('a');
SELECT pg_replication_origin_advance('a', '0/1');
BEGIN;
SELECT pg_replication_origin_xact_setup('0/200', '2021-01-01 0:00 UTC');
INSERT INTO mark VALUES (5);
ROLLBACK;
SELECT pg_replication_origin_session_progress(true);
INSERT INTO mark VALUES (6);
SELECT pg_replication_origin_xact_setup('0/150', '2022-01-01 0:00 UTC');
INSERT INTO mark VALUES (7);
SELECT pg_replication_origin_xact_reset(), pg_replication_origin_session_reset();
SELECT local_id, external_id, remote_lsn FROM pg_replication_origin_status ORDER BY 1;
SET TimeZone = UTC;
SELECT data FROM pg_logical_slot_peek_changes('text', NULL, NULL, 'include-xids', '0', 'include-timestamp', '1', 'skip-empty-xacts', '1');
INSERT INTO mark VALUES (8);
SELECT data FROM pg_logical_slot_get_changes('text', NULL, NULL, 'only-local', '1') WHERE data LIKE 'table%';
SELECT messages('whole');
SELECT pg_replication_origin_drop('b');
SELECT pg_replication_origin_create('b'), pg_replication_origin_progress('b', false);
SELECT external_id, remote_lsn FROM pg_show_replication_origin_status();
CREATE ROLE plain;
SET ROLE plain;
SELECT pg_replication_origin_oid('a');
SELECT pg_replication_origin_advance('a', '0/1');
RESET ROLE;
SELECT FROM pg_drop_replication_slot('text');
