/* cairnctl_commands.c: lists the commands and options with their help. */
#include "client/cairnctl/cairnctl_commands.h"

#include <stddef.h>

#include "client/cairnctl/cairnctl_backup.h"
#include "client/cairnctl/cairnctl_backup_probe.h"
#include "client/cairnctl/cairnctl_backup_run.h"
#include "client/cairnctl/cairnctl_bundle.h"
#include "client/cairnctl/cairnctl_check.h"
#include "client/cairnctl/cairnctl_extension.h"
#include "client/cairnctl/cairnctl_files.h"
#include "client/cairnctl/cairnctl_help.h"
#include "client/cairnctl/cairnctl_job.h"
#include "client/cairnctl/cairnctl_migrate.h"
#include "client/cairnctl/cairnctl_profile.h"
#include "client/cairnctl/cairnctl_role.h"
#include "client/cairnctl/cairnctl_schedule.h"
#include "client/cairnctl/cairnctl_security.h"
#include "client/cairnctl/cairnctl_standby.h"
#include "client/cairnctl/cairnctl_top.h"
#include "client/cairnctl/cairnctl_user.h"

#define CHANGE_OPTIONS "--url --json --dry-run --wait --timeout"
#define STORE_OPTIONS "--key --endpoint --region --addressing"
#define NODE_HELP                                                                                  \
    "NODE is a number, a host or HOST:PORT from \"cairnctl node ls\". The first part of a\n"       \
    "host name is enough. The word \"self\" means the node that --url names.\n"
#define STORE_HELP                                                                                 \
    "DIR is a directory on this machine, or s3://BUCKET/PREFIX. The credentials for a\n"           \
    "bucket come from $AWS_* or ~/.aws/credentials.\n"

const struct ctl_subcommand ctl_subcommands[] = {
    {"status", "", "Show the health, nodes, Raft groups and tables.",
     "--url --plain --json --wait --timeout",
     "The exit status is 0 if the cluster is healthy, 3 if it is degraded, and 4 if it is\n"
     "unavailable. With --json and without --wait, it is 0 or 1, and the member \"verdict\"\n"
     "has the state. --wait waits until the cluster is healthy.\n"
     "\n"
     "Example\n"
     "  cairnctl status --wait --timeout 60\n",
     ctl_cluster_main},
    {"top", "", "Watch the nodes, the sessions and the busiest statements.",
     "--url --interval --count",
     "Press q to quit. Rates cover the last interval. READ/S and WRITTEN/S count rows. LOAD\n"
     "is the average number of sessions that ran the statement. Sessions are sorted by the\n"
     "age of their transactions. The exit status is 4 if the statistics cannot be read.\n"
     "\n"
     "Example: record ten minutes\n"
     "  cairnctl top --interval 10 --count 60 > top.txt\n",
     ctl_top_main},
    {"debug bundle", "[FILE]", "Collect what a bug report needs, without user data.", "--url --log",
     "FILE is a new .tar.gz archive, by default cairn-debug-DATE-TIME.tar.gz. It has each\n"
     "node's status, metrics and settings, the sessions, lock waits and plans, and the\n"
     "tables, columns and indexes of $PGDATABASE. It has names and addresses, but no rows,\n"
     "statements or passwords. Parts that cannot be collected are listed and skipped.\n"
     "\n"
     "Example\n"
     "  journalctl --unit cairnd --output cat | cairnctl debug bundle --log -\n",
     ctl_bundle_main},
    {"tablet ls", "[TABLE]", "Show the nodes, size, load and keys of each tablet.",
     "--url --plain --json",
     "The exit status is 1 if there is no such table.\n"
     "\n"
     "Example: list the leaders of a table\n"
     "  cairnctl tablet ls orders --plain | cut -f5 | sort -u\n",
     ctl_cluster_main},
    {"check", "[TABLE...]", "Verify indexes, constraints and replicas.",
     "--url --database --json --plain --quiet --detach",
     "The check changes nothing, and writers do not wait for it. For each finding it\n"
     "prints the SQL that repairs it. Without TABLE and --database, it covers all\n"
     "databases. Names are written as in SQL: orders, shop.orders, '\"Orders\"'. A superuser\n"
     "checks everything, and other roles check what they own. --plain prints the kind,\n"
     "database, table, object and repair command of each finding.\n"
     "\n"
     "Kinds of findings\n"
     "  index                     an index lacks entries of rows, or has entries of no row\n"
     "  unique, exclusion, check, rows violate such a constraint. The repair DELETES them, so\n"
     "  foreign_key, not_null     look at them first: you may prefer to correct them\n"
     "  partition                 rows are stored in the wrong partition\n"
     "  collation                 an index or collation is from another version of ICU\n"
     "  range_type, cast          an earlier version copied it wrongly from a template\n"
     "  array                     an earlier version stored it with the wrong element type\n"
     "  replica                   one node's replica of a tablet differs from the others\n"
     "\n"
     "Exit status\n"
     "  0 nothing found   1 no node answered   2 wrong arguments   3 findings\n"
     "  4 the node is unavailable   5 refused   6 nothing found, but something was skipped\n"
     "\n"
     "Example\n"
     "  cairnctl check orders --database shop\n",
     ctl_check_main},
    {"extension ls", "", "List the extensions that CREATE EXTENSION can use.",
     "--url --plain --json", "The list has the built-in extensions and the installed ones.\n",
     ctl_extension_list_main},
    {"extension install", "FILE [DIR...]", "Install an extension that is written in SQL.", "--url",
     "FILE is PostgreSQL's control file, NAME.control. The files NAME--*.sql and\n"
     "NAME--*.control are read from its directory, or else from up to three DIRs. They\n"
     "replace the extension's earlier files on all nodes. Only a superuser may do this.\n"
     "\n"
     "Example: install pgTAP, and add it to a database\n"
     "  cairnctl extension install /usr/share/postgresql/15/extension/pgtap.control\n"
     "  psql -c 'CREATE EXTENSION pgtap'\n",
     ctl_extension_install_main},
    {"extension uninstall", "NAME", "Remove the files of an extension.", "--url",
     "The command is refused while a database has the extension.\n", ctl_extension_uninstall_main},
    {"job ls", "", "List finished and running jobs with their progress.", "--url --plain --json",
     "Concurrent index builds, online rewrites, resharding, checks, backups and restores\n"
     "are jobs. A job continues when its node fails. Unfinished jobs are listed last. A\n"
     "role sees its own jobs, and a member of pg_monitor sees all.\n"
     "\n"
     "Example: start a job in the background and watch it\n"
     "  psql -c 'SET detach_jobs = on' -c 'CREATE INDEX CONCURRENTLY ON orders (day)'\n"
     "  cairnctl job ls\n",
     ctl_job_main},
    {"job show", "ID", "Show a job's details, its error and its findings.", "--url --json",
     "The fields are the columns of the view cairn_jobs.\n"
     "\n"
     "Example: print the repairs that a check has proposed\n"
     "  cairnctl job show 12 --json | jq -r '.result.findings[].repair'\n",
     ctl_job_main},
    {"job wait", "ID", "Show a job's progress until it has finished.",
     "--url --json --quiet --timeout",
     "The command moves to another node if its node fails. Ctrl-C ends only the wait.\n"
     "The exit status is 0 if the job has succeeded, 3 if it has failed or was canceled,\n"
     "and 6 after the timeout. A check succeeds even if it has findings.\n"
     "\n"
     "Example\n"
     "  cairnctl job wait 12 --timeout 3600 && ./deploy\n",
     ctl_job_main},
    {"job pause", "ID", "Stop a job, and keep its progress.", "--url --json",
     "The job releases its locks, and stays paused until \"cairnctl job resume\". A statement\n"
     "that waits for the job keeps waiting.\n",
     ctl_job_main},
    {"job resume", "ID", "Continue a paused job from its checkpoints.", "--url --json",
     "If the process of a backup or restore has ended, also run its command again.\n",
     ctl_job_main},
    {"job cancel", "ID", "End a job, and discard its progress.", "--url --json",
     "A statement that waits for the job fails. The exit status is 5 if the job has already\n"
     "succeeded or failed. \"cairnctl job wait\" returns when the cleanup is done.\n",
     ctl_job_main},
    {"node ls", "", "List the nodes with their hosts, states and addresses.",
     "--url --plain --json",
     "The state is up, starting, DOWN, or silent if the node is alive but does not answer\n"
     "this machine. The exit status is 0 even if nodes are down.\n"
     "\n"
     "Example: print each node's number and host\n"
     "  cairnctl node ls --plain | cut -f1,2\n",
     ctl_cluster_main},
    {"node drain", "NODE", "Move all leaderships off a node until it restarts.", CHANGE_OPTIONS,
     NODE_HELP "\n"
               "Example: prepare this machine for maintenance\n"
               "  cairnctl node drain self --wait\n",
     ctl_cluster_main},
    {"node decommission", "NODE", "Move a node's replicas elsewhere, and remove it.",
     CHANGE_OPTIONS,
     NODE_HELP "\n"
               "Keep the node running until the command is done. It then stops by itself.\n"
               "\n"
               "Example\n"
               "  cairnctl node decommission db4 --wait\n",
     ctl_cluster_main},
    {"node replace", "NODE", "Rebuild the replicas of a dead node, and remove it.", CHANGE_OPTIONS,
     NODE_HELP "\n"
               "Example\n"
               "  cairnctl node replace db2 --wait\n",
     ctl_cluster_main},
    {"node recommission", "NODE", "Cancel a drain, decommission or replacement.", CHANGE_OPTIONS,
     NODE_HELP, ctl_cluster_main},
    {"group recover", "[GROUP]", "Recover Raft groups that lost their majority.",
     CHANGE_OPTIONS " --confirm --empty",
     "Without --confirm, the command only prints a plan and its ID.\n", ctl_cluster_main},
    {"rebalance status", "", "Show each node's share of the replicas and leaders.",
     "--url --json --wait --timeout", "The exit status is 6 while moves remain.\n",
     ctl_cluster_main},
    {"rebalance plan", "", "List the moves that would balance the cluster.",
     "--url --json --wait --timeout", "The cluster makes these moves by itself.\n",
     ctl_cluster_main},
    {"replication set", "N", "Keep N replicas of all data: 3 (the default) or 5.", CHANGE_OPTIONS,
     "Three replicas survive the loss of one node, and five survive the loss of two.\n",
     ctl_cluster_main},
    {"encryption status", "", "Show which keys each node's files are encrypted with.",
     "--url --json --wait --timeout", "", ctl_cluster_main},
    {"encryption rotate", "", "Reload the store keys, and use new keys for new files.",
     CHANGE_OPTIONS, "Existing files keep their keys until \"cairnctl encryption rewrite\".\n",
     ctl_cluster_main},
    {"encryption rewrite", "", "Re-encrypt data that is unencrypted or has an old key.",
     CHANGE_OPTIONS, "", ctl_cluster_main},
    {"upgrade check", "", "Show the nodes' versions, and whether you can finalize.",
     "--url --json --wait --timeout",
     "The exit status is 6 while something prevents \"cairnctl upgrade finalize\".\n",
     ctl_cluster_main},
    {"upgrade finalize", "", "Enable the new version's features.", CHANGE_OPTIONS,
     "This cannot be undone: the nodes cannot return to the earlier release afterward.\n",
     ctl_cluster_main},
    {"cost-model show", "NODE", "Show a node's cost models.", "--url --json --dry-run", NODE_HELP,
     ctl_cluster_main},
    {"cost-model train", "NODE", "Train a new cost model on a node.", "--url --json --dry-run",
     NODE_HELP, ctl_cluster_main},
    {"cost-model promote", "NODE", "Make the cluster plan with a node's new model.",
     "--url --json --dry-run", NODE_HELP, ctl_cluster_main},
    {"cost-model rollback", "NODE", "Return the cluster to its previous cost model.",
     "--url --json --dry-run", NODE_HELP, ctl_cluster_main},
    {"index advise", "< FILE", "Suggest indexes for the recorded workload, or for FILE.",
     "--url --json",
     "Without a file or pipe, it reads pg_stat_statements and weighs the cost to writes.\n\n"
     "Examples\n"
     "  PGDATABASE=shop cairnctl index advise\n"
     "  PGDATABASE=shop cairnctl index advise < queries.sql\n",
     ctl_cluster_main},
    {"index try", "< FILE", "Build each suggested index temporarily, and measure it.",
     "--url --json --dry-run", "Each index is built in a transaction that is rolled back.\n",
     ctl_cluster_main},
    {"backup schedule", "DIR", "Make the cluster back itself up regularly.",
     "--url --json --wait --timeout --every --at --keep --full-every --verify-every --pace "
     "--continuous --with-indexes --marker-timeout --part-size --reset "
     "--accept-loss " STORE_OPTIONS,
     "DIR is s3://BUCKET/PREFIX, or an absolute directory that all nodes share. The nodes\n"
     "take the backups, so $AWS_* must be set for cairnd, and --key must be a file on\n"
     "every node. The first backup starts at once, and --wait waits for its result.\n"
     "Intervals are written like 30s, 15min, 6h or 7d. The default of --every is 1d.\n"
     "Run the command again with the same DIR to change an option. The others keep their\n"
     "values. An empty value removes an option, and --reset removes all that are left out.\n"
     "Another DIR replaces the whole schedule. To leave an unreachable archive of standbys,\n"
     "add --accept-loss, and promote none of them.\n"
     "\n"
     "Example\n"
     "  cairnctl backup schedule /mnt/backups/cairn --every 1h --keep 30d --wait\n",
     ctl_schedule_main},
    {"backup unschedule", "", "Stop scheduled backups, and keep the existing ones.",
     "--url --json --accept-loss",
     "To leave an unreachable archive of standbys, add --accept-loss, and promote none of them.\n",
     ctl_unschedule_main},
    {"backup status", "", "Show the schedule, the last backup and the last failure.",
     "--url --json",
     "The exit status is 3 if scheduled backups fail, are overdue or are corrupt.\n",
     ctl_backup_status_main},
    {"backup create", "DIR", "Back up all databases. Later runs add only the changes.",
     CHANGE_OPTIONS " --database --pace --allow-partial --detach --part-size " STORE_OPTIONS,
     STORE_HELP "--wait waits for another writer of DIR to finish.\n"
                "\n"
                "Example\n"
                "  cairnctl backup create /backups/week51\n",
     ctl_backup_main},
    {"backup archive", "DIR", "Back up, then archive all changes until stopped.",
     CHANGE_OPTIONS " --database --every --pace --detach --part-size " STORE_OPTIONS,
     STORE_HELP
     "--wait waits for another writer of DIR to finish. --every takes a number of seconds,\n"
     "and its default is 5.\n",
     ctl_backup_main},
    {"backup ls", "DIR", "List the points in time that can be restored.", "--json " STORE_OPTIONS,
     STORE_HELP, ctl_backup_main},
    {"backup verify", "DIR", "Read and check every byte. This needs no cluster.",
     "--json " STORE_OPTIONS, STORE_HELP "The exit status is 5 if the backup is corrupt.\n",
     ctl_backup_main},
    {"backup probe", "ACTION FILE", "Test a shared directory. Only cairnd uses this.", "",
     "ACTION is write, find or remove.\n", ctl_backup_probe_main},
    {"backup run", "ARGUMENT...", "Run a schedule once. Only cairnd uses this.",
     "--user --database --verify --worker --markers",
     "The arguments are the value of backup_schedule, the node's Unix socket or SQL\n"
     "address, and the cluster ID.\n",
     ctl_backup_run_main},
    {"standby status", "", "Show the cluster's role, and the lag of a standby.", "--url --json",
     "The exit status is 3 if the standby has stopped or is more than a minute behind, or\n"
     "if the cluster is demoted.\n",
     ctl_standby_status_main},
    {"standby demote", "", "Make a former primary refuse all writes.", "--url --json",
     "Use it after the standby was promoted without --from. A primary that can still reach\n"
     "its archive demotes itself. A demoted cluster can follow the new primary.\n",
     ctl_standby_demote_main},
    {"standby cancel", "", "Undo an interrupted switchover on the old primary.",
     "--url --json --force",
     "The cluster accepts writes again. The command is refused once the standby may have\n"
     "been promoted. Use --force only if that standby is lost for good.\n",
     ctl_standby_cancel_main},
    {"restore", "DIR", "Restore a whole cluster, a database, a schema or tables.",
     "--url --json --dry-run --as-of --table --tables --schema --as --complete --no-settings "
     "--no-tablespaces --database --jobs --detach --allow-partial --accept-loss " STORE_OPTIONS,
     STORE_HELP
     "\n"
     "A whole cluster needs new, empty nodes. Run an interrupted command again to resume.\n"
     "Ctrl-C cancels it. A restore that would lose a constraint, a policy or the login\n"
     "rules lists them, and needs --accept-loss.\n"
     "\n"
     "Examples: a dropped table, a copy of a table's rows, and a copy of a database\n"
     "  cairnctl restore DIR --as-of '2026-12-19 14:31:07+01' --table orders\n"
     "  cairnctl restore DIR --as-of '2026-12-19 14:31:07+01' --table orders --as before\n"
     "  cairnctl restore DIR --as-of '2026-12-19 14:31:07+01' --database app --as before\n",
     ctl_backup_main},
    {"standby follow", "SOURCE", "Make this cluster a standby of an archive.",
     "--url --json --delay --replace --accept-loss --wait --timeout " STORE_OPTIONS,
     "SOURCE is the destination of the primary's \"backup schedule --continuous\n"
     "--with-indexes\". The nodes read it, so they all need the directory, or $AWS_* and\n"
     "the file of --key. The cluster must have no tables, or be a demoted primary. Its\n"
     "roles, databases and data are replaced when the first load ends, which --wait waits\n"
     "for. A demoted primary that may have commits or slots of its own needs --accept-loss.\n"
     "Run the command again to change the source or an option. The others keep their\n"
     "values. --delay 0 removes the delay, and an empty value removes another option.\n"
     "\n"
     "Example\n"
     "  cairnctl standby follow s3://dr/east --delay 1h\n",
     ctl_standby_follow_main},
    {"standby promote", "", "Make a standby accept writes.",
     "--url --json --now --as-of --detach --from --timeout --accept-loss",
     "The standby first applies the rest of the archive, or its files up to --as-of TIME.\n"
     "A delayed standby needs --now, --as-of TIME or --as-of latest. A primary that can\n"
     "reach its archive demotes itself and hands over its last commits. One that does not\n"
     "answer must be silent for 10 seconds. The exit status is 3 if --now has promoted the\n"
     "standby without a marker in the archive. Use --detach for a rehearsal.\n"
     "\n"
     "If the primary is running, --from ADDRESS switches over without losing a write, and\n"
     "the old primary becomes the standby. Repeat the command if it is interrupted. It\n"
     "gives up if the standby makes no progress for --timeout, by default 60 seconds.\n"
     "It needs --accept-loss to end a delay, or a slot whose consumer is far behind.\n"
     "The same login and the same file of CA certificates serve for both clusters.\n"
     "\n"
     "Example\n"
     "  cairnctl standby promote --url west1:7480 --from east1:7480\n",
     ctl_standby_promote_main},
    {"standby run", "ARGUMENT...", "Apply the archive. Only cairnd uses this.", "--user --database",
     "The arguments are the source with its options, the node's Unix socket or SQL\n"
     "address, and the cluster ID.\n",
     ctl_backup_run_main},
    {"import postgresql://...", "", "Move a running PostgreSQL database in.",
     "--url --database --dry-run --once --cutover --abandon --jobs --no-owner --skip-unsupported "
     "--on-switch --max-pause --follow-back --revert --force --accept-loss",
     "The command reports what is incompatible, copies the schema and the rows into a new\n"
     "database, compares checksums, and follows the source's changes until you stop it.\n"
     "Run it again to resume. The source keeps its log until --cutover or --abandon.\n"
     "Its password belongs in ~/.pgpass or the URL, because PGPASSWORD is for Cairn.\n"
     "\n"
     "Examples\n"
     "  cairnctl import postgresql://postgres@old/shop --database shop --dry-run\n"
     "  cairnctl import postgresql://postgres@old/shop --database shop\n"
     "  cairnctl import postgresql://postgres@old/shop --database shop --cutover --follow-back\n"
     "  cairnctl import postgresql://postgres@old/shop --database shop --revert\n",
     ctl_migrate_main},
    {"import", "FILE...", "Load CSV, Excel, JSON Lines, SQLite or Parquet files.",
     "--url --database --into --from --types --primary-key --scan-all --ignore-extra-columns "
     "--rejects --format --encoding --delimiter --quote --header --skip-lines --null "
     "--keep-spaces --keep-empty-rows --decimal --date-order --dry-run --json --quiet",
     "The command creates the table, or matches the columns of an existing one by name. It\n"
     "prints how it reads the file, and stops if that is ambiguous. FILE may be compressed,\n"
     "and - is standard input. If a row is bad, nothing is loaded and the exit status is 5.\n"
     "With --rejects, the other rows are loaded and the exit status is 3. To move a running\n"
     "database, see \"cairnctl help import postgresql://\".\n"
     "\n"
     "A folder stands for its files. Each file or sheet has its own table, unless you give\n"
     "--into.\n"
     "\n"
     "Examples\n"
     "  cairnctl import orders.csv --primary-key id\n"
     "  cairnctl import march.csv.gz --into orders --date-order dmy --rejects bad.csv\n",
     ctl_import_file_main},
    {"export", "[TABLE] FILE", "Write a table or a query as CSV, JSON, GeoJSON or Parquet.",
     "--url --database --query --format --delimiter --spreadsheet --overwrite --quiet",
     "The extension chooses the format: .csv, .tsv, .jsonl, .parquet, .geojson, .geojsonl or\n"
     ".geojsons. A further .gz, .zst, .xz, .bz2 or .lz4 compresses the file. A FILE of - is\n"
     "standard output.\n"
     "\n"
     "Examples\n"
     "  cairnctl export orders orders.parquet\n"
     "  cairnctl export --query 'SELECT * FROM orders LIMIT 100' some.csv --spreadsheet\n",
     ctl_export_main},
    {"user ls", "", "List the roles that can log in.", "--url --plain --json",
     "The kind is admin for a superuser, monitor for a member of pg_monitor, and otherwise\n"
     "user.\n",
     ctl_user_list_main},
    {"user add", "NAME", "Create a user, and print its connection string.",
     "--url --admin --monitor --password-file --if-not-exists --host --out",
     "An ordinary user owns a new database of the same name. The command writes cairn-\n"
     "ca.crt and NAME.url. With --password-file, it never prints or stores the password,\n"
     "and writes these files only if --out is given.\n"
     "\n"
     "Examples\n"
     "  cairnctl user add shop\n"
     "  cairnctl user add prometheus --monitor --password-file /run/secrets/prometheus\n",
     ctl_user_add_main},
    {"user passwd", "NAME", "Change a user's password.", "--url --password-file --generate",
     "On a terminal, the command asks for the new password. The server receives only its\n"
     "SCRAM verifier. Open sessions stay open.\n",
     ctl_user_password_main},
    {"token first", "", "Create the join token for forming a new cluster.", "",
     "Example\n"
     "  cairnctl token first > /etc/cairn/token\n",
     ctl_security_main},
    {"token new", "", "Create a token for adding nodes, valid for an hour.", "--url",
     "Give the token to the new node with cairnd start --token-file.\n", ctl_security_main},
    {"token revoke", "", "Invalidate all join tokens.", "--url",
     "Nodes that have already joined are not affected.\n", ctl_security_main},
    {"rules show", "", "Print the login rules, in the format of pg_hba.conf.", "--url", "",
     ctl_security_main},
    {"rules set", "FILE", "Replace the login rules on all nodes.", "--url",
     "A FILE of - is standard input. Rules that would lock you out are refused.\n",
     ctl_security_main},
    {"rules reset", "", "Return to the default login rules.", "--url", "", ctl_security_main},
    {"maps show", "", "Print the user name maps, in the format of pg_ident.conf.", "--url", "",
     ctl_security_main},
    {"maps set", "FILE", "Replace the user name maps on all nodes.", "--url",
     "A FILE of - is standard input. A login rule selects a map with map=NAME.\n",
     ctl_security_main},
    {"maps reset", "", "Remove all user name maps.", "--url", "", ctl_security_main},
    {"cert ls", "", "List the authorities (CAs) and the node's certificate.", "--url --certs", "",
     ctl_security_main},
    {"cert ca", "", "Print the CA certificate that clients need.", "--url",
     "Example\n"
     "  cairnctl cert ca > ~/.postgresql/root.crt\n",
     ctl_security_main},
    {"cert create-ca", "", "Create your own CA in the directory of --certs.", "--certs", "",
     ctl_security_main},
    {"cert create-node", "HOSTS", "Sign a node certificate with your own CA.",
     "--certs --out --days",
     "The files are for cairnd --certs.\n"
     "\n"
     "Example\n"
     "  cairnctl cert create-node db1.example,10.0.0.1 --certs ca --out db1\n",
     ctl_security_main},
    {"cert create-client", "ROLE", "Write ROLE.crt and ROLE.key.", "--url --certs --out --days",
     "Without --certs, the cluster's CA signs the certificate.\n", ctl_security_main},
    {"cert revoke", "FILE|SERIAL", "Revoke a certificate.", "--url",
     "Open sessions stay open. The command prints the SQL that ends them.\n", ctl_security_main},
    {"cert rotate-ca", "STEP", "Replace the CA.", "--url",
     "The steps are trust, sign and finish. The step \"now\" does all three.\n", ctl_security_main},
    {"profile set", "NAME", "Save how to connect to a cluster.",
     "--url --user --database --password-file --ca --client-cert --client-key",
     "The profile stores the paths of the files, and never a password. Other values of an\n"
     "existing profile are kept, and an empty value removes one.\n"
     "\n"
     "Example\n"
     "  cairnctl profile set prod --url db1:7480 --user ada --password-file pw --ca ca.crt\n"
     "  cairnctl status --profile prod\n",
     ctl_profile_set_main},
    {"profile ls", "", "List the saved profiles.", "--plain --json",
     "Profiles are files in $XDG_CONFIG_HOME/cairn/profiles or ~/.config/cairn/profiles.\n",
     ctl_profile_list_main},
    {"profile use", "NAME|none", "Choose the default profile.", "",
     "The default applies if none of --profile, --url, $CAIRN_PROFILE and $CAIRN_URL is\n"
     "given.\n",
     ctl_profile_use_main},
    {"profile rm", "NAME", "Delete a profile.", "", "", ctl_profile_remove_main},
    {"help", "[COMMAND]", "Explain a command or a family of commands.", "--all --list", "",
     ctl_help_main},
    {0},
};

const struct ctl_option ctl_options[] = {
    {"--url", "ADDRESS,...",
     "The HTTP addresses of nodes. The first that answers is used. Default: $CAIRN_URL, or else "
     "http://127.0.0.1:7480"},
    {"--profile", "NAME", "Connect as this saved profile says. Default: $CAIRN_PROFILE"},
    {"--login-password-file", "FILE", "Log in with the password in FILE instead of $PGPASSWORD."},
    {"--plain", NULL, "Print only rows with tab-separated fields, for scripts."},
    {"--json", NULL, "Print the result or the error as one line of JSON."},
    {"--dry-run", NULL, "Report what would be done or refused, and change nothing."},
    {"--accept-loss", NULL,
     "Go on although something is lost. Without it, the command lists the loss, changes nothing "
     "and exits with 5."},
    {"--wait", NULL, "Show progress until the work is done."},
    {"--timeout", "SECONDS", "Stop waiting after this time."},
    {"--interval", "SECONDS", "The time between two reports. Default: 2"},
    {"--count", "N", "Stop after N reports; 0 = never. Default: 0 on a terminal, otherwise 1"},
    {"--log", "FILE", "Add this server log without its user data. A FILE of - is standard input."},
    {"--quiet", NULL, "Show no progress."},
    {"--database", "NAME", "The database. Default: $PGDATABASE, or else cairn"},
    {"--confirm", "ID", "Carry out the plan with this ID. Writes may be lost."},
    {"--empty", NULL, "Create a group without rows if no replica survives."},
    {"--every", "INTERVAL", "The time between two backup files."},
    {"--at", "HH:MM", "The time of day, in UTC, at which intervals start. Default: 00:00"},
    {"--keep", "INTERVAL", "How long backups remain restorable. Default: 14d"},
    {"--continuous", NULL, "Also archive all changes, so that any point in time can be restored."},
    {"--with-indexes", NULL, "Also archive index entries, so that a standby can follow."},
    {"--marker-timeout", "INTERVAL",
     "How long commits wait after a start if a standby's archive is unreachable. Default: 30s"},
    {"--markers", NULL, "Only watch for the marker of a promotion."},
    {"--reset", NULL, "Give the options that are left out their defaults."},
    {"--replace", NULL,
     "Discard the standby's data, and load the archive even if it is of an unrelated cluster."},
    {"--detach", NULL,
     "Print the ID of the job and return, while the job continues. With standby promote, make an "
     "independent copy and leave the primary alone."},
    {"--full-every", "INTERVAL",
     "The time between full backups. Default: 7d, or --keep if that is shorter"},
    {"--verify-every", "INTERVAL", "The time between checks of every byte. Default: 1d"},
    {"--verify", NULL, "Also check every byte of all backups."},
    {"--worker", NULL, "Only write the part that standard input describes."},
    {"--pace", "PERCENT", "The share of time for reading whole tables. Default: 10 if busy"},
    {"--allow-partial", NULL,
     "Leave out the tables of unavailable Raft groups, or restore them empty."},
    {"--as-of", "TIME", "Use this point in time instead of the latest."},
    {"--delay", "INTERVAL", "Apply each change only after this time. Default: 0"},
    {"--now", NULL,
     "Promote with the data that has been applied, without waiting for the old primary."},
    {"--table", "[SCHEMA.]NAME",
     "Restore only this table, into a running cluster. Spell the name as \\dt shows it."},
    {"--tables", "NAME,...", "Restore these tables together, so that they refer to each other."},
    {"--schema", "NAME", "Restore this schema with all its objects, into a running cluster."},
    {"--as", "[SCHEMA.]NAME",
     "The name for the restored table, schema or database. With --tables, their schema."},
    {"--complete", NULL,
     "Give a copy of a table its whole definition, not only its rows, keys and indexes."},
    {"--no-settings", NULL, "Do not restore the cluster's settings and login rules."},
    {"--no-tablespaces", NULL, "Ignore where the backup's tablespaces had placed the tables."},
    {"--key", "KEY",
     "The backup's encryption key: file:PATH or command:LINE. An encrypted cluster needs one."},
    {"--endpoint", "URL", "The object store's address. Default: $AWS_ENDPOINT_URL"},
    {"--region", "NAME", "Its region. Default: $AWS_REGION, or else us-east-1"},
    {"--addressing", "path|virtual", "Name the bucket in the path (the default) or in the host."},
    {"--part-size", "MB",
     "Upload all parts with this size, 5 to 5120. A file can have 10,000 parts. Default: 8 MB, and "
     "larger ones beyond 40 GB"},
    {"--once", NULL, "Exit after catching up and comparing checksums."},
    {"--cutover", NULL, "Make the source read-only, end its sessions, and finish."},
    {"--follow-back", NULL, "After the cutover, keep applying Cairn's changes to PostgreSQL."},
    {"--revert", NULL, "Move the database back to a PostgreSQL that follows Cairn."},
    {"--force", NULL,
     "With import --revert, reopen PostgreSQL without Cairn and its last writes. With standby "
     "cancel, accept writes although the standby may have been promoted."},
    {"--abandon", NULL, "Remove the import's slot and publication from the source."},
    {"--jobs", "N",
     "How many connections work at once. Default: 4, or for a restore one per node (2 to 8)"},
    {"--no-owner", NULL, "Do not copy owners and privileges."},
    {"--skip-unsupported", NULL, "Leave out what the report lists as unsupported."},
    {"--on-switch", "COMMAND", "A shell command that points the application at its new server."},
    {"--max-pause", "SECONDS", "Reopen the source if the cutover takes longer. Default: 2"},
    {"--admin", NULL, "Create a superuser, without a database."},
    {"--monitor", NULL,
     "Create a member of pg_monitor, without a database. It can read the status and the metrics."},
    {"--password-file", "FILE", "The file whose first line is the user's password."},
    {"--generate", NULL, "Generate a random password, and print it."},
    {"--if-not-exists", NULL, "Succeed without a change if the role exists."},
    {"--host", "HOST:PORT", "The address for the connection string, such as a load balancer's."},
    {"--out", "DIR",
     "Where to write files. Existing files are not replaced. Default: the current directory"},
    {"--certs", "DIR", "Work offline, with your own CA in DIR."},
    {"--days", "N", "The validity of a certificate made with --certs."},
    {"--user", "NAME", "The role to log in as."},
    {"--ca", "FILE", "The cluster's CA certificate."},
    {"--client-cert", "FILE", "A certificate to log in with."},
    {"--client-key", "FILE", "The private key of that certificate."},
    {"--into", "TABLE", "The table, written as in SQL. Default: the file's name"},
    {"--from", "NAME",
     "With import, load only this sheet of a workbook, or this SQLite table or view. With standby "
     "promote, the address of the primary."},
    {"--types", "COLUMN=TYPE,...", "The types of some columns of the new table."},
    {"--primary-key", "COLUMN,...", "The primary key of the new table."},
    {"--scan-all", NULL, "Examine the whole file before loading it, not only the first 4 MB."},
    {"--ignore-extra-columns", NULL, "Leave out the columns that the table lacks."},
    {"--rejects", "FILE", "Write bad rows with their line numbers to this new CSV file."},
    {"--format", "NAME",
     "The file's format: csv, tsv, jsonl, parquet, geojson, geojsonl, geojsons or, to import, "
     "sqlite."},
    {"--encoding", "NAME",
     "The encoding of text that is not UTF-8 and has no byte-order mark, such as windows-1252."},
    {"--delimiter", "CHARACTER", "The character between fields, or the word tab."},
    {"--quote", "double|single|none", "The quotation marks around fields. The default is double."},
    {"--header", "LINE|none", "The number of the line with the column names."},
    {"--skip-lines", "LIST|none", "Leave out these lines, such as 2,40-42."},
    {"--null", "TEXT", "Read this text as NULL, like an empty field."},
    {"--keep-spaces", NULL, "Keep the spaces around unquoted text."},
    {"--keep-empty-rows", NULL, "Load rows whose fields are all empty."},
    {"--decimal", "point|comma", "The decimal mark of numbers."},
    {"--date-order", "dmy|mdy|ymd", "The order of day, month and year in dates like 01/02/03."},
    {"--query", "SQL", "Export the result of this query instead of a table."},
    {"--spreadsheet", NULL,
     "Add a byte-order mark, and an apostrophe before text that looks like a formula."},
    {"--overwrite", NULL, "Replace the file if it exists."},
    {"--all", NULL, "Explain every command."},
    {"--list", NULL,
     "Print each command's name, operands, summary and options, separated by tabs."},
    {0},
};
