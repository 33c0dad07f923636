-- The functions in language C are compiled into the server (server/routine/native.h).

CREATE FUNCTION postgres_fdw_handler() RETURNS fdw_handler
    LANGUAGE c STRICT AS '$libdir/postgres_fdw';
CREATE FUNCTION postgres_fdw_validator(text[], oid) RETURNS void
    LANGUAGE c STRICT AS '$libdir/postgres_fdw';

CREATE FOREIGN DATA WRAPPER postgres_fdw
    HANDLER postgres_fdw_handler VALIDATOR postgres_fdw_validator;

CREATE FUNCTION postgres_fdw_get_connections(
    check_conn boolean DEFAULT false,
    OUT server_name text, OUT user_name text, OUT valid boolean, OUT used_in_xact boolean,
    OUT closed boolean, OUT remote_backend_pid int4) RETURNS SETOF record
    LANGUAGE c STRICT PARALLEL RESTRICTED
    AS '$libdir/postgres_fdw', 'postgres_fdw_get_connections_1_2';
CREATE FUNCTION postgres_fdw_disconnect(text) RETURNS bool
    LANGUAGE c STRICT PARALLEL RESTRICTED AS '$libdir/postgres_fdw';
CREATE FUNCTION postgres_fdw_disconnect_all() RETURNS bool
    LANGUAGE c STRICT PARALLEL RESTRICTED AS '$libdir/postgres_fdw';
