-- Shows the transactions of prepared.sql and their locks, ends them, and shows the result.
\set VERBOSITY sqlstate
\set ON_ERROR_STOP off
SELECT gid, owner, database FROM pg_prepared_xacts ORDER BY gid;
SELECT 'before', count(*), sum(balance), (SELECT count(*) FROM transfer) FROM account;
SELECT 'locked', count(*) FROM account WHERE id NOT IN (SELECT id FROM account FOR UPDATE SKIP LOCKED);
SELECT 'shared', id FROM account WHERE id IN (1, 70) FOR SHARE SKIP LOCKED;
SELECT 'keys', id FROM account WHERE id IN (1, 50, 60) ORDER BY id FOR KEY SHARE SKIP LOCKED;
SELECT 'free memos', string_agg(code::text, ' ' ORDER BY code) FROM (SELECT code FROM memo FOR UPDATE SKIP LOCKED) m;

-- Each of these must wait.
SET lock_timeout = '50ms';
INSERT INTO account VALUES (1000, 'other', 0);
INSERT INTO account VALUES (2000, 'newcomer', 0);
INSERT INTO transfer (account) VALUES (60);
INSERT INTO memo VALUES (6);
INSERT INTO booking VALUES ('[4, 9)');
TRUNCATE transfer;
RESET lock_timeout;
BEGIN;
PREPARE TRANSACTION 'notes';

SET ROLE teller;
COMMIT PREPARED 'notes';
COMMIT PREPARED 'payment';
RESET ROLE;
COMMIT PREPARED 'payment';
COMMIT PREPARED 'notes';
COMMIT PREPARED '';
ROLLBACK PREPARED 'regret';
COMMIT PREPARED 'elsewhere';

INSERT INTO transfer (account, amount) VALUES (1000, 1);
SELECT 'after', count(*), sum(balance), max(id), (SELECT sum(amount) FROM transfer) FROM account;
SELECT 'memos', string_agg(note, ' ' ORDER BY note COLLATE "C") FROM memo;
SELECT 'others', (SELECT during FROM booking), tableoid::regclass, id FROM event;
SET enable_seqscan = off;
SELECT 'by index', (SELECT id FROM account WHERE holder = 'newcomer'), (SELECT id FROM account WHERE balance = 7),
    (SELECT note FROM memo WHERE code = 11), (SELECT code FROM memo WHERE lower(note) = 'six'),
    (SELECT string_agg(note, ' ') FROM memo WHERE tags && '{1, 2, 66}');
\connect branch
COMMIT PREPARED 'elsewhere';
SELECT 'visits', count(*), (SELECT count(*) FROM pg_prepared_xacts) FROM visit;
