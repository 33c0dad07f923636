-- One Query message. A session on each node listens.
UPDATE jobs SET due = due WHERE id = :i; NOTIFY jobs;
