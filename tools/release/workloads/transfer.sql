-- A transaction like TPC-B.
BEGIN;
UPDATE accounts SET balance = balance + :few WHERE id = :key;
SELECT balance FROM accounts WHERE id = :same;
UPDATE tellers SET balance = balance + :few WHERE id = :key;
UPDATE branches SET balance = balance + :few WHERE id = :few;
INSERT INTO history VALUES (:same, :few, :key, :few, CURRENT_TIMESTAMP);
END;
