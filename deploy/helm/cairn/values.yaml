# The number of nodes: 1, or 3 and more. 0 stops the cluster and keeps its data.
replicas: 3

image:
  # Push the result of `make image` to a registry that your cluster can reach, and name it here.
  repository: localhost/cairn
  tag: latest
  pullPolicy: IfNotPresent
  pullSecrets: [] # Names of Secrets.

# These values take effect when the cluster is first formed.
auth:
  username: postgres # A superuser.
  database: postgres
  # A Secret with the keys password, monitor-username (the word "monitor") and monitor-password.
  # Without it, the chart generates one.
  existingSecret: ""
init:
  scripts: {} # File names that end in .sql or .sh, with their contents.
  restoreFrom: "" # A backup to restore instead of running the scripts.
  restoreAsOf: "" # A time with a time zone. The default is the latest point.

# A role for applications, which is no superuser and owns a database of the same name.
app:
  username: "" # Empty means no such role.
  existingSecret: "" # A Secret with the key password. Without it, the chart generates one.
  passwordVersion: "" # A change gives the role the Secret's password again.

# By default, the chart generates a certificate authority, with which the nodes sign their certificates.
tls:
  names: [] # More host names, such as that of an external load balancer.
  existingSecret: "" # A Secret with ca.crt, tls.crt and tls.key.
  certManager:
    enabled: false
    issuerRef: {} # It must provide ca.crt. Without it, cert-manager creates a certificate authority.

# A Secret whose key "key" holds 64 hexadecimal digits. It encrypts the stores.
storeKeySecret: ""

settings: {} # For example, {max_connections: 500}. A change is checked, and restarts the pods one at a time.

storage:
  size: 10Gi # It can grow if the storage class allows volume expansion.
  className: "" # The default is the cluster's default class.

resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

zones:
  label: topology.kubernetes.io/zone
  regionLabel: topology.kubernetes.io/region # If it is empty, the nodes have no region.
  # Each node reads its zone and region from its Kubernetes node. This needs a ClusterRole.
  tellNodes: true
# With "required", a pod stays pending rather than share a machine or unbalance the zones.
spread: preferred

service:
  type: ClusterIP
  port: 7432
  # Whether the Service also has port 7480, for the console and cairnctl. By default, only a ClusterIP has it.
  # publishHttp: true
  annotations: {}
  # The addresses or networks of a load balancer that uses the PROXY protocol. They must not include
  # those of other pods, whose connections have no such header.
  proxyFrom: []

serviceAccount:
  # For example, {eks.amazonaws.com/role-arn: ARN} gives the nodes a role for the bucket.
  # A change restarts the pods one at a time.
  annotations: {}

backup:
  destination: "" # s3://BUCKET/PREFIX, or /backups/NAME with existingClaim. Empty means no backups.
  every: 1d # The units are s, min, h, d and w.
  keep: 14d
  continuous: false # Archive all changes, so that any point in time can be restored.
  withIndexes: false # Also archive indexes, which a standby needs. It implies continuous.
  extraArgs: [] # More options of `cairnctl backup schedule`, such as [--at, "02:00"].
  # The remaining values also apply to init.restoreFrom and standby.source.
  endpoint: ""
  region: ""
  credentialsSecret: "" # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  # Instead, a Secret whose key "credentials" has the format of ~/.aws/credentials. The nodes read a
  # changed file without a restart.
  credentialsFileSecret: ""
  keySecret: "" # A Secret like storeKeySecret, which encrypts the backups. storeKeySecret requires it.
  existingClaim: "" # A ReadWriteMany claim, which all pods mount at /backups.

# A new release with a source is a standby. It gets the primary's roles, so give it their passwords in
# auth.existingSecret and, with app.username, in app.existingSecret. Remove the source after a promotion.
standby:
  source: "" # The primary's backup.destination.
  delay: "" # For example, 1h. The value 0s removes an earlier delay.

# These objects need the Prometheus Operator.
metrics:
  serviceMonitor: false
  interval: 30s
  labels: {}
  rules: "" # Alerts. Use --set-file metrics.rules=deploy/monitoring/alerts.yml.

# How long a stopping node still accepts clients while the Service learns that it is not ready.
shutdownDelaySeconds: 10
# A pod that `kubectl scale` removes must move its data within this time. During an upgrade, a pod
# also waits up to this long until the cluster can spare it. Other pods stop in seconds.
terminationGracePeriodSeconds: 3600
# A rolling update gives each restarted node this long to catch up.
minReadySeconds: 10
upgrade:
  awaitPods: true # An upgrade that restarts the pods does not begin while one of them is down.

clusterDomain: cluster.local
podSecurityContext:
  runAsNonRoot: true
  fsGroup: 7432
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
podAnnotations: {} # These and the labels apply to the pods of nodes and of Jobs.
podLabels: {}
jobPodAnnotations: {} # These take precedence for Jobs, for example to turn off a sidecar that never exits.
nodeSelector: {}
tolerations: []
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
