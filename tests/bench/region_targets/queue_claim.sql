-- A worker claims the next job.
UPDATE jobs SET state = 'running'
WHERE id = (SELECT id FROM jobs WHERE state = 'new' ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED)
RETURNING id;
