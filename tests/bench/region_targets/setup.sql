-- The tables and functions of the cases in targets.txt.
CREATE TABLE users (id bigserial PRIMARY KEY, email text UNIQUE, visits int DEFAULT 0, changed timestamptz);
CREATE TABLE orders (id bigserial PRIMARY KEY, user_id bigint REFERENCES users, code text UNIQUE);
CREATE TABLE jobs (id int PRIMARY KEY, state text, due int);
CREATE INDEX ON jobs (due) WHERE state = 'new';
CREATE TABLE migrations (version bigint PRIMARY KEY);
CREATE TABLE rates (id int PRIMARY KEY, rate int) WITH (reference);
INSERT INTO rates SELECT g, g FROM generate_series(1, 1000) g;
INSERT INTO users (email) SELECT 'u' || generate_series(1, 1000);
INSERT INTO jobs SELECT g, 'new', g FROM generate_series(1, 1000) g;
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    new.changed = now();
    RETURN new;
END $$;
CREATE TRIGGER touch BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION touch();
CREATE FUNCTION place(first int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    FOR k IN 1..10 LOOP
        INSERT INTO orders (user_id) VALUES (first + k);
        UPDATE users SET visits = visits + 1 WHERE id = first + k;
    END LOOP;
END $$;
ANALYZE;
