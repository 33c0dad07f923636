CREATE EXTENSION pg_stat_statements;
ALTER SYSTEM SET log_min_duration_statement = '750ms';
CREATE TABLE ticket (id int PRIMARY KEY, state varchar(10) DEFAULT 'open' CHECK (state IN ('open', 'done')));
CREATE VIEW versioned AS SELECT id, xmin AS version FROM ticket;
INSERT INTO ticket SELECT generate_series(1, 100);
