-- Prints what a dump, a backup and a template must preserve.
SELECT extname, extversion, extnamespace::regnamespace, extrelocatable, extconfig::regclass[], extcondition
FROM pg_extension ORDER BY 1;
SELECT extname, obj_description(e.oid, 'pg_extension'), deptype, pg_describe_object(classid, objid, objsubid)
FROM pg_extension e JOIN pg_depend ON refobjid = e.oid WHERE extname IN ('shop', 'tools') ORDER BY 1, 4;
SELECT pg_describe_object(classoid, objoid, objsubid), replace(initprivs::text, current_user, 'admin')
FROM pg_init_privs WHERE privtype = 'e' ORDER BY 1;
SELECT * FROM pg_available_extensions WHERE name IN ('shop', 'maze') ORDER BY 1;
SELECT * FROM pg_available_extension_versions WHERE name IN ('shop', 'maze', 'tools', 'vault') ORDER BY 1, 2;
SELECT has_table_privilege('clerk', '"My Shop".rate', 'SELECT'), has_function_privilege('visitor', '"My Shop".total()', 'EXECUTE');
SELECT * FROM "My Shop".rate ORDER BY 1;
SELECT *, "My Shop".total(), (SELECT last_value >= 2 FROM "My Shop".rate_id_seq) FROM "My Shop".alias, "My Shop".seen, orders;
