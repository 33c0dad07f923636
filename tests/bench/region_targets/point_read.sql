-- One row of a table that is being written.
SELECT email FROM users WHERE id = :i;
