#!/bin/bash
# declare_app.sh NAME creates the application's role and database unless the role exists, and gives the
# role the password in APP_PASSWORD.
set -euo pipefail
echo "Waiting for ${CAIRN_URL%%,*} to be ready."
until curl -fs --noproxy '*' --max-time 5 -o /dev/null "http://${CAIRN_URL%%,*}/ready"; do sleep 2; done
printf "%s\n" "$APP_PASSWORD" | cairnctl user add "$1" --if-not-exists --password-file /dev/stdin
printf "%s\n" "$APP_PASSWORD" | cairnctl user passwd "$1" --password-file /dev/stdin
