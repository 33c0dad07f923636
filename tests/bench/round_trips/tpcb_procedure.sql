CALL tpcb(:i, 3, 1, 7, NULL);
