CREATE FUNCTION greet(name text) RETURNS text RETURN 'hello ' || name;
