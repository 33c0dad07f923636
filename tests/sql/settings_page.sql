-- docs/settings.md out of pg_settings: psql -X -q -A -t -f tests/sql/settings_page.sql > docs/settings.md
\echo '# Settings'
\echo
\echo 'All of PostgreSQL 15''s settings are known with their types, units and ranges, and a few of Cairn''s own. `SET`, `SHOW`,'
\echo '`set_config`, the options of a connection and the lines of `--settings FILE` take them; `pg_settings` lists them. This page is'
\echo 'made from it (tests/sql/settings_page.sql).'
\echo
\echo '## What does something'
\echo
\echo 'user: any session may change it. sighup, postmaster: from the settings file, at the start of a node. internal: shown only.'
\echo
\echo '| setting | default | context | |'
\echo '|---|---|---|---|'
SELECT '| `' || name || '` | ' || coalesce(nullif(replace(boot_val, '|', '\|'), ''), '(empty)') || coalesce(' ' || unit, '') || ' | '
    || context || ' | ' || replace(short_desc, '|', '\|') || ' |'
FROM pg_settings WHERE short_desc NOT LIKE 'No effect here:%' ORDER BY lower(name);
\echo
\echo '## What has no effect here'
\echo
\echo 'Programs and dumps may set these; a value out of range is refused, and `SHOW` gives back what was set. Where another value would'
\echo 'change what statements answer (`array_nulls`, ...), it is refused with SQLSTATE 0A000.'
\echo 'In the settings file, each gives the warning `setting_has_no_effect` in the log, as does a setting that is given twice.'
\echo
SELECT '- ' || category || ' (' || rtrim(substring(short_desc from 17), '.') || '): '
    || string_agg('`' || name || '`', ', ' ORDER BY lower(name))
FROM pg_settings WHERE short_desc LIKE 'No effect here:%' GROUP BY category, short_desc ORDER BY category;
