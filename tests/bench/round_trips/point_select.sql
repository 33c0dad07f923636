SELECT abalance FROM accounts WHERE aid = :i;
