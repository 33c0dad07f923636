SELECT FROM unnest('{isn,postgis,pg_cron}'::text[]) name, cairn_install_extension(name,
    ARRAY[name || '.control', name || '--1.sql', name || '--1--2.sql'],
    ARRAY[E'default_version = 1\nrelocatable = true',
        'CREATE DOMAIN ' || CASE name WHEN 'isn' THEN 'isbn13' WHEN 'postgis' THEN 'geometry' ELSE 'timing' END || ' AS text',
        format('CREATE FUNCTION own_%s() RETURNS int RETURN 2', name)]::bytea[]);
CREATE EXTENSION isn;
CREATE EXTENSION postgis;
CREATE EXTENSION pg_cron;
CREATE TABLE book (code isbn13 PRIMARY KEY, shelf geometry);
INSERT INTO book VALUES ('9780000000002', 'top left');
