-- A session-level advisory lock.
SELECT pg_advisory_lock(:i);
SELECT pg_advisory_unlock(:i);
