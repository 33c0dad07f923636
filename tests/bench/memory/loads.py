"""The loads that the generator combines. Each of them holds memory in a different way.

A client runs `begin`, repeats `step`, waits for all other clients, and then runs `end`. The
statements can use the tables of SCHEMA and these fields:

    {c} the client   {i} a unique name   {rows} the rows of a step   {series} as many new keys in g
    {value} an expression in g with the round's value size   {literal} a constant of that size
"""
from dataclasses import dataclass

SCHEMA = '''
CREATE TABLE doc (id bigint PRIMARY KEY, n int DEFAULT 0, body text) WITH (tablets = {tablets});
CREATE TABLE event (id bigint PRIMARY KEY, body text) WITH (tablets = {tablets});
CREATE TABLE line (body text)'''

INSERT = 'INSERT INTO event SELECT g, {value} FROM {series}'
MINE = 'id % {clients} = {c}'
WORDS = "md5(g::text) || ' ' || md5((g % 99)::text)"
TABLE = ('CREATE TABLE {i} (id bigint PRIMARY KEY, code int UNIQUE, owner int, name varchar(80), '
         'created timestamptz DEFAULT now(), UNIQUE (owner, name))')
TRACK = 'ST_MakeLine(ARRAY(SELECT ST_MakePoint(k, k * 7 % 13) FROM generate_series(1, 5000) k))'
KB = 1024


@dataclass(frozen=True)
class Load:
    step: str
    setup: str = ''  # Runs once, before the clients start.
    begin: str = ''
    end: str = ''
    clients_max: int = 160
    step_bytes: int = 0  # A guess of what one step holds. 0 stands for its rows.
    via: str = 'sql'  # sql, unread (the client reads no answer), http or backup


def repeated(count: int, statement: str) -> str:
    return f'DO $$ BEGIN FOR k IN 1..{count} LOOP {statement}; END LOOP; END $$'


ONCE = 1 << 40
LOADS = {
    'connections': Load('SELECT n FROM doc WHERE id = 1', clients_max=3000, step_bytes=ONCE),
    'inserts': Load(INSERT),
    'open_writers': Load(INSERT, begin='BEGIN', end='COMMIT'),
    'literals': Load('INSERT INTO line VALUES ({literal})', begin='BEGIN', end='COMMIT'),
    'copy_in': Load('COPY line FROM STDIN', clients_max=60),
    'updates': Load(f'UPDATE doc SET n = n + 1 WHERE {MINE}', step_bytes=4096 * KB),
    'upserts': Load(f"INSERT INTO event SELECT -id, body FROM doc WHERE {MINE} "
                    "ON CONFLICT (id) DO UPDATE SET body = event.body || 'x'", step_bytes=4096 * KB),
    'replaced_keys': Load(f'{INSERT}; DELETE FROM event WHERE id IN (SELECT g FROM {{series}}); '
                          f'{INSERT}', begin='BEGIN', end='COMMIT'),
    'row_locks': Load('SELECT count(*) FROM (SELECT FROM doc FOR KEY SHARE) d', begin='BEGIN',
                      step_bytes=ONCE),
    'savepoints': Load(f'SAVEPOINT a; {INSERT}; ROLLBACK TO a; {INSERT}', begin='BEGIN'),
    'prepared_transactions': Load(f"BEGIN; {INSERT}; PREPARE TRANSACTION '{{i}}'"),
    'serializable': Load('SELECT count(*) FROM doc WHERE id = ANY (ARRAY(SELECT 3 * k FROM '
                         f'generate_series(1, 900) k)); {INSERT}',
                         begin='BEGIN ISOLATION LEVEL SERIALIZABLE', end='COMMIT'),
    'searches': Load("SELECT count(*) FROM doc WHERE body LIKE '%xyz%'", step_bytes=ONCE),
    'sorts': Load('SELECT length(body) FROM (SELECT body FROM doc ORDER BY body OFFSET 0) d '
                  'OFFSET 1000000', step_bytes=ONCE),
    'joins': Load('SELECT count(*) FROM doc a JOIN doc b USING (body)', step_bytes=ONCE),
    'aggregates': Load("SELECT length(string_agg(body, '')), count(DISTINCT body) FROM doc",
                       step_bytes=ONCE),
    'windows': Load('SELECT max(length(b)) FROM (SELECT lag(body) OVER (ORDER BY -id) b FROM doc) d',
                    step_bytes=ONCE),
    'cursors': Load('DECLARE {i} CURSOR FOR SELECT id, left(body, 9) FROM (TABLE event UNION ALL '
                    'SELECT id, body FROM doc) d; FETCH 1 {i}', begin='BEGIN'),
    'held_cursors': Load('DECLARE {i} CURSOR WITH HOLD FOR SELECT * FROM doc LIMIT {rows}'),
    'paused_readers': Load('SELECT * FROM doc ORDER BY id', step_bytes=ONCE, via='unread'),
    'paused_copies': Load('COPY doc TO STDOUT', step_bytes=ONCE, via='unread'),
    'temporary_tables': Load('CREATE TEMP TABLE {i} AS SELECT g, {value} v FROM {series}'),
    'prepared_statements': Load('PREPARE {i} AS SELECT 1 {i} FROM doc JOIN event USING (id) WHERE '
                                'id = $1 AND doc.body > {literal}; EXECUTE {i} (0)',
                                step_bytes=32 * KB),
    'tables': Load(TABLE, clients_max=4, step_bytes=64 * KB),
    'tablets': Load(TABLE + ' WITH (tablets = {tablets})', begin='BEGIN', end='COMMIT',
                    clients_max=4, step_bytes=1024 * KB),
    'routines': Load('CREATE FUNCTION {i}() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN '
                     'length({literal}); END $$; SELECT {i}()', clients_max=8),
    'recursion': Load('SELECT deep(300)', step_bytes=ONCE,
                      setup='CREATE FUNCTION deep(n int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN '
                      'IF n = 0 THEN PERFORM pg_sleep(1); RETURN 0; END IF; RETURN deep(n - 1); '
                      'END $$'),
    'triggers': Load('INSERT INTO child SELECT 1, {value} FROM {series}', begin='BEGIN', end='COMMIT',
                     setup='CREATE TABLE child (id bigint REFERENCES doc INITIALLY DEFERRED, v text);'
                     'CREATE FUNCTION nop() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN '
                     'NULL; END $$; CREATE CONSTRAINT TRIGGER t AFTER INSERT ON child INITIALLY '
                     'DEFERRED FOR EACH ROW EXECUTE FUNCTION nop()'),
    'index_builds': Load('CREATE TABLE {i} AS TABLE doc; CREATE INDEX ON {i} (left(body, 900))',
                         clients_max=16, step_bytes=ONCE),
    'rewrites': Load('ALTER TABLE copy{c} ALTER n TYPE bigint', end='VACUUM FULL copy{c}',
                     begin='CREATE TABLE copy{c} AS TABLE doc', clients_max=8, step_bytes=ONCE),
    'analyze': Load('ANALYZE doc', clients_max=16, step_bytes=ONCE),
    'vectors': Load('CREATE TABLE {i} AS SELECT (array_fill(g % 97, ARRAY[383]) || g)::vector(384) v '
                    'FROM generate_series(1, 4000) g; CREATE INDEX ON {i} USING hnsw (v '
                    'vector_l2_ops); SELECT 1 FROM {i} ORDER BY v <-> array_fill(1, ARRAY[384])::'
                    'vector LIMIT 5', clients_max=16, step_bytes=ONCE),
    'text_search': Load(f'INSERT INTO words SELECT to_tsvector({WORDS}) FROM {{series}}; '
                        "SELECT count(*) FROM words WHERE v @@ 'a:*'",
                        setup='CREATE TABLE words (v tsvector); CREATE INDEX ON words USING gin (v)'),
    'json': Load('SELECT length(jsonb_agg(to_jsonb(d))::text) FROM (TABLE doc LIMIT 4 * {rows}) d',
                 step_bytes=ONCE),
    'xml': Load("SELECT xpath('count(//b)', ('<a>' || repeat('<b>c</b>', {size} / 8) || '</a>')::xml)",
                step_bytes=ONCE),
    'regex': Load("SELECT max(length(regexp_replace(body, '(a|b)+', 'xx', 'g'))) FROM "
                  '(TABLE doc LIMIT {rows}) d', step_bytes=ONCE),
    'notifications': Load("SELECT count(pg_notify('news', k || repeat('x', 7000))) FROM "
                          'generate_series(1, 140) k', begin='LISTEN news', via='unread'),
    'advisory_locks': Load('SELECT count(pg_advisory_xact_lock(g)) FROM {series}', begin='BEGIN'),
    'settings': Load(repeated(16, "PERFORM set_config('{i}.v' || k, repeat('x', 60000), false)")),
    'large_objects': Load("SELECT length(lo_get(lo_from_bytea(0, convert_to(string_agg({value}, ''), "
                          "'UTF8')))) FROM {series}", begin='BEGIN'),
    'replication_slots': Load(INSERT, clients_max=8,
                              begin="SELECT 1 FROM pg_create_logical_replication_slot('{i}', "
                              "'test_decoding')", end='SELECT count(*) FROM '
                              "pg_logical_slot_get_changes('{i}', NULL, NULL)"),
    'catalogs': Load('SELECT (SELECT count(a::text) FROM pg_attribute a), (SELECT count(*) FROM '
                     'pg_locks), (SELECT count(*) FROM pg_stat_activity)', step_bytes=ONCE),
    'session_locks': Load('SELECT count(pg_advisory_lock(g)) FROM {series}', clients_max=40),
    'channels': Load(repeated(4000, "EXECUTE 'LISTEN {i}_' || k"), clients_max=40),
    'notices': Load(repeated(200, "RAISE NOTICE '%', repeat('x', 8000)"), via='unread'),
    'numerics': Load('SELECT length(factorial(25000)::text)', step_bytes=ONCE),
    'collations': Load('SELECT id FROM (TABLE doc LIMIT 2 * {rows}) d ORDER BY body COLLATE '
                       '"en-x-icu" LIMIT 1', step_bytes=ONCE),
    'recursive_queries': Load('WITH RECURSIVE r (g, v) AS (SELECT g, {value} FROM {series} UNION '
                              'SELECT g / 2, v FROM r) SELECT count(*) FROM r', step_bytes=ONCE),
    'long_expressions': Load("DO $$ BEGIN EXECUTE 'SELECT 1 FROM doc WHERE id = 0' || "
                             "repeat(' + n', 3000) || ' LIMIT 0'; END $$", step_bytes=ONCE),
    'long_lists': Load("DO $$ BEGIN EXECUTE 'SELECT 1 FROM doc WHERE n IN (' || (SELECT "
                       "string_agg(k::text, ',') FROM generate_series(1, 400000) k) || ')'; END $$",
                       clients_max=20, step_bytes=ONCE),
    'spatial_buffers': Load(f'SELECT ST_NPoints(ST_Buffer({TRACK}, 3))', clients_max=40),
    'spatial_unions': Load('SELECT ST_NPoints(ST_Union(ST_Buffer(ST_MakePoint(g % 97, g % 89), 0.7)))'
                           ' FROM {series}', clients_max=40),
    'spatial_tiles': Load("SELECT length(ST_AsMVT(t)) FROM (SELECT ST_AsMVTGeom(ST_Transform("
                          'ST_Buffer(ST_Point(g % 97, g % 59, 4326), 0.7), 3857), '
                          'ST_TileEnvelope(0, 0, 0)), {value} FROM {series}) t', clients_max=40),
    'http': Load('SELECT length({literal}), body FROM doc LIMIT {rows}', via='http'),
    'backups': Load('', clients_max=2, step_bytes=ONCE, via='backup'),
}
