-- Prints a row if the tables of bank.sql are inconsistent.
SELECT 'the balances differ' FROM (SELECT coalesce(sum(delta), 0) AS total FROM transfers) t
    WHERE total <> (SELECT sum(balance) FROM accounts) OR total <> (SELECT sum(balance) FROM tellers)
       OR total <> (SELECT sum(balance) FROM branches);
