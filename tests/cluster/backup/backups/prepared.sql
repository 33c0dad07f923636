-- Leaves the prepared transactions that prepared_finish.sql examines and ends.
CREATE ROLE teller LOGIN;
CREATE DATABASE branch;
CREATE TABLE ticks AS SELECT now() AS at;
CREATE TABLE account (id int PRIMARY KEY, holder text COLLATE "und-x-icu" UNIQUE, balance int) WITH (tablets = 3);
CREATE INDEX ON account (balance);
CREATE TABLE transfer (id serial PRIMARY KEY, account int REFERENCES account, amount int) WITH (tablets = 2);
CREATE TABLE memo (code int UNIQUE, note text, tags int[]) WITH (tablets = 2); -- A restore changes its hidden row IDs.
CREATE INDEX ON memo (lower(note));
CREATE INDEX ON memo USING gin (tags);
CREATE TABLE booking (during int4range, EXCLUDE USING gist (during WITH &&));
CREATE TABLE event (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE event_low PARTITION OF event FOR VALUES FROM (0) TO (10);
CREATE TABLE event_high PARTITION OF event FOR VALUES FROM (10) TO (20);
CREATE TABLE untouched AS SELECT 1 AS n;
INSERT INTO account SELECT i, 'holder ' || i, 100 FROM generate_series(1, 300) i;
INSERT INTO memo SELECT i, 'Note ' || i, ARRAY[i] FROM generate_series(1, 5) i;
INSERT INTO event VALUES (1);
GRANT ALL ON account, transfer, transfer_id_seq TO teller;

BEGIN;
SET LOCAL ROLE teller;
UPDATE account SET balance = balance - 10 WHERE id <= 30;
INSERT INTO transfer (account, amount) VALUES (1, 10), (50, 20);
INSERT INTO account VALUES (1000, 'newcomer', 5);
DELETE FROM account WHERE id = 60;
UPDATE account SET id = 1001 WHERE id = 61;
SELECT FROM account WHERE id = 70 FOR SHARE;
SAVEPOINT mistake;
UPDATE account SET balance = 0 WHERE id = 80;
ROLLBACK TO mistake;
PREPARE TRANSACTION 'payment';

-- It changes a row that the foreign key of the first one has locked.
BEGIN;
UPDATE account SET balance = 7 WHERE id = 50;
INSERT INTO memo VALUES (6, 'Six', '{6, 66}'), (NULL, 'None', '{}');
UPDATE memo SET code = 11, note = 'Eleven', tags = '{11}' WHERE code = 1;
DELETE FROM memo WHERE code = 2;
INSERT INTO booking VALUES ('[1, 5)');
UPDATE event SET id = 11;
PREPARE TRANSACTION 'notes';

BEGIN;
UPDATE account SET balance = -1 WHERE id = 90;
PREPARE TRANSACTION 'regret';

BEGIN;
PREPARE TRANSACTION '';

\connect branch
CREATE TABLE visit (id int);
BEGIN;
INSERT INTO visit VALUES (1);
PREPARE TRANSACTION 'elsewhere';
