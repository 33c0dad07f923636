apiVersion: v2
name: cairn
description: A distributed SQL database that is PostgreSQL to its clients
type: application
# `make chart-version` writes these two lines.
version: 1.16.0
appVersion: "0.16"
kubeVersion: ">= 1.27.0-0"
keywords: [database, sql, postgresql]
