-- A point select, like that of pgbench.
SELECT balance FROM accounts WHERE id = :key;
