BEGIN;
UPDATE accounts SET abalance = abalance + 7 WHERE aid = :i;
SELECT abalance FROM accounts WHERE aid = :i;
UPDATE tellers SET tbalance = tbalance + 7 WHERE tid = 3;
UPDATE branches SET bbalance = bbalance + 7 WHERE bid = 1;
INSERT INTO transfers VALUES (3, 1, :i, 7, CURRENT_TIMESTAMP);
END;
