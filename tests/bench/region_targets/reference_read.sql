-- One row of a reference table, which a single client reads too rarely for an ordinary read lease.
SELECT rate FROM rates WHERE id = :i;
