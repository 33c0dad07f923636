-- Prints docs/reference/settings.md from pg_settings. tests/cluster/deploy/test_manual.sh compares the two.
\echo '# Settings'
\echo
\echo 'Cairn knows all settings of PostgreSQL 15 and 18, and has a few of its own. You can set them with `SET`, `set_config`, the `options` of a'
\echo 'connection, or the file given with `cairnd --settings`. This page is generated from `pg_settings`.'
\echo
\echo '[ALTER SYSTEM](../operate/cluster-settings.md) changes a setting on all nodes. These settings exist only there: [`privileges`](../security/privileges.md), which is always `enforce`,'
\echo '[`backup_schedule`](../operate/backup-restore.md#scheduled-backups), [`audit`](../security/audit.md), [`login_rules`](../security/authentication.md#login-rules), [`login_maps`](../security/central-login.md#user-name-maps) and'
\echo '[`revoked_certificates`](../security/tls.md#after-a-leak).'
\echo
\echo '## Settings with an effect'
\echo
\echo 'The context says where a setting can be changed: `user` in any session, `superuser` in a session with that privilege, `sighup` with ALTER SYSTEM or in the'
\echo 'settings file followed by a reload, and `postmaster` in the settings file followed by a restart. An `internal` setting is read-only.'
\echo
\echo '| Setting | Default | Context | Description |'
\echo '|---|---|---|---|'
SELECT '| `' || name || '` | ' || coalesce(nullif(replace(boot_val, '|', '\|'), ''), '(empty)') || coalesce(' ' || unit, '') || ' | '
    || context || ' | ' || replace(short_desc, '|', '\|') || ' |'
FROM pg_settings WHERE short_desc !~ '^(No effect here|Not supported):' ORDER BY lower(name);
\echo
\echo '`lc_monetary`, `lc_numeric` and `lc_time` accept any locale. If its formats differ from those of `C` and `en_US`, the operations that need them fail with 0A000: conversions of `money`, and the patterns `L`, `D`, `G` and `TM`.'
\echo
\echo '## Refused settings'
\echo
\echo 'In PostgreSQL, these settings change answers or protect data and access, so Cairn never ignores them. A value that Cairn does not meet'
\echo 'stops the start of a node, and SET and ALTER SYSTEM refuse it with `feature_not_supported` (0A000). The default is always accepted,'
\echo 'except that `port`, `listen_addresses`, `data_directory`, `unix_socket_directories` and `ssl` must agree with the [options](commands.md#cairnd) if they are given.'
\echo
\echo '| Settings | What applies |'
\echo '|---|---|'
SELECT '| ' || string_agg('`' || name || '`', ', ' ORDER BY lower(name)) || ' | '
    || upper(substring(short_desc from 16 for 1)) || substring(short_desc from 17) || ' |'
FROM pg_settings WHERE short_desc LIKE 'Not supported:%' GROUP BY short_desc ORDER BY min(lower(name));
\echo
\echo '## Settings without effect'
\echo
\echo 'Programs and dumps can set these. A value out of range is refused, and `SHOW` returns what was set.'
\echo 'In the settings file, each setting below gives the warning `setting_has_no_effect` in the log, as does a setting that is given twice.'
\echo
SELECT '- ' || category || ' (' || rtrim(substring(short_desc from 17), '.') || '): '
    || string_agg('`' || name || '`', ', ' ORDER BY lower(name))
FROM pg_settings WHERE short_desc LIKE 'No effect here:%' GROUP BY category, short_desc ORDER BY category;
