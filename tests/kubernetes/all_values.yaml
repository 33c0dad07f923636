# These values make chart_test.sh render the optional parts of the chart.
replicas: 6
image: {repository: registry.example/cairn, tag: 20270101, pullSecrets: [registry]}
auth: {username: "it's me", database: "on", existingSecret: passwords}
app: {username: shop}
init: {restoreFrom: s3://bucket/old, restoreAsOf: "2026-01-01 00:00:00+00"}
tls: {names: [db.example], certManager: {enabled: true}}
settings: {statement_timeout: 3600000, application_name: "it's a \\ name", leader_follows_workload: false}
storage: {className: fast}
spread: required
service: {type: LoadBalancer, port: 5432, publishHttp: false, annotations: {example/internal: "true"}}
backup: {destination: s3://bucket/new, endpoint: "https://s3.example", region: north, credentialsSecret: s3, continuous: true}
metrics: {serviceMonitor: true, labels: {release: prometheus}}
podAnnotations: {example/note: text}
podLabels: {team: data}
nodeSelector: {disk: ssd}
tolerations: [{key: database, operator: Exists}]
priorityClassName: high
extraEnv: [{name: TZ, value: UTC}]
extraVolumes: [{name: extra, configMap: {name: extra}}]
extraVolumeMounts: [{name: extra, mountPath: /extra}]
