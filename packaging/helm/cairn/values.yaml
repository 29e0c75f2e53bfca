# The number of nodes. Topics have three replicas by default, and so tolerate one failure.
# When `helm upgrade` or `helm rollback` lowers it, a Job first drains the nodes with the highest ordinals (docs/ops/kubernetes.md).
replicas: 3

image:
  repository: cairn  # built from packaging/Containerfile
  tag: ""            # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

tls:
  # A Secret with tls.crt, tls.key and ca.crt, such as one from cert-manager. Nodes present it to clients and to each
  # other, so it needs the extended key usages serverAuth and clientAuth, and the names that `helm install` prints.
  # Only a certificate for the pods' names is accepted as a node's; config.peer_names replaces that rule.
  secretName: ""
  # A separate certificate for connections between nodes, if another CA signs it. With insecure and passwords, several
  # replicas require it.
  peerSecretName: ""
# Serve the whole cluster network without TLS. Required if tls.secretName is not set. With passwords, the chart's hooks
# and the mirror then send theirs in plaintext.
insecure: false

# A Secret with the password of the user admin, as one line. With it, clients may log in with a name and a password
# instead of a certificate; `cairn user set` creates other users. When the Secret changes, nodes reload the new password
# within minutes:
#   kubectl create secret generic cairn-admin --from-file=password=FILE
passwords:
  secretName: ""
  key: password

# A Secret with the Casbin files model.conf and policy.csv. Requires certificates or passwords.
policy:
  secretName: ""

# Authorize by Kafka ACLs instead of a policy (docs/ops/teams.md).
aclRules:
  enabled: false
  superUsers: [admin]  # without passwords, add the name in the nodes' certificate

# A Secret with oidc.yaml, which lists the issuers of tokens (docs/ops/sso.md), and with the files that it names. It is
# mounted at /etc/cairn/oidc. Requires tls.secretName.
oidc:
  secretName: ""

# ACL rules and quotas: commands that a Job runs after every installation and upgrade, as admin or with the nodes'
# certificate. Removing a line does not undo it; use `acl remove` or `quota remove`. ACL rules require aclRules.enabled.
#   - [acl, allow, shop, all, --topics, "shop-*", --groups, "shop-*"]
#   - [quota, set, --topics, "shop-*", --stored-bytes, 500GB]
setup: []

# A Secret with the gossip encryption key, from `cairn cluster keygen`. Without one, `helm install` with TLS generates a key.
# `helm template` and Argo CD cannot, so name a Secret for them (docs/ops/kubernetes.md).
gossip:
  secretName: ""
  key: key

# Tiered storage in a bucket (docs/ops/archive.md).
archive:
  url: ""       # s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX
  endpoint: ""  # for an S3-compatible store: https://HOST[:PORT]; for Azure with useRole: https://ACCOUNT.blob.core.windows.net
  region: ""    # default: us-east-1
  # A Secret with an AWS credentials file, a Google service account key, or an Azure connection string:
  #   kubectl create secret generic bucket --from-file=credentials=$HOME/.aws/credentials
  # When it changes, nodes reload the keys within minutes, without a restart.
  secretName: ""
  key: credentials
  # The key in that Secret with the endpoint's CA certificate, such as ca.crt; default: the public CAs.
  caKey: ""
  # Instead of keys, use an IAM role: that of the service account (IRSA, EKS Pod Identity, or workload identity on GKE
  # and AKS), or that of the machine. On AKS, also set podLabels to { azure.workload.identity/use: "true" }.
  useRole: false

# Runs `cairn mirror run` in a Deployment, to copy topics from Apache Kafka or another cairn cluster (docs/ops/mirror.md).
mirror:
  from: ""       # the source's bootstrap addresses, HOST:PORT,...; "": no mirror
  topics: []     # names, or prefixes that end with *; default: all topics
  arguments: []  # more flags, such as [--rate, 50MB]
  # A Secret with the files for the source. The values that end with Key name its keys.
  secretName: ""
  tls: false     # TLS with the public CAs
  caKey: ""      # TLS with this CA certificate
  certKey: ""    # a client certificate, such as tls.crt
  privateKeyKey: tls.key
  user: ""       # a SASL login
  mechanism: SCRAM-SHA-512
  passwordKey: password
  tokenKey: ""   # an OAUTHBEARER login
  # The mirror's login to this cluster. By default it is admin, or without passwords the nodes' certificate.
  # With a policy, that user needs the permissions that docs/ops/mirror.md lists.
  destination:
    user: admin
    secretName: ""  # with that user's password under passwords.key, or without passwords with tls.crt and tls.key
  resources:
    requests: { cpu: 250m, memory: 256Mi }
  podAnnotations: {}  # the pod serves /metrics on port 8402

serviceAccount:
  create: true
  name: ""  # default: the release's name
  # For IRSA:
  #   eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/cairn
  annotations: {}

# Environment variables for the nodes, from Secrets and ConfigMaps. For example:
#   - secretRef: { name: bucket }   # with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
envFrom: []

# Other configuration keys (docs/ops/configuration.md). For example:
#   default_retention_ms: 7d
config: {}

storage:
  size: 20Gi
  className: ""  # default: the cluster's default storage class

# Give a node at least 1 GiB. It stays within its limit, and the rest serves as page cache.
# A node sees only its limit, so without limits.memory the request is the limit, too.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# The Service for clients. A separate headless Service gives each node its name.
service:
  type: ClusterIP  # LoadBalancer and NodePort require TLS
  annotations: {}
  hosts: []  # without TLS: further names at which browsers reach the console, such as that of an Ingress

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
  secretName: ""  # with TLS: a Secret with tls.crt and tls.key, which Prometheus logs in with
  endpoint: {}    # more fields of the endpoint, such as interval or basicAuth

# A second port for Kafka clients that can reach only one address, such as a load balancer or `kubectl port-forward`
# (docs/ops/kubernetes.md). 0: disabled.
kafkaGateway:
  port: 0        # such as 9092
  advertise: ""  # HOST:PORT at which these clients reach it; default: 127.0.0.1 and the port, as behind a port-forward

# How many pods may be evicted at a time, for example during a node pool upgrade.
maxUnavailable: 1

# Seconds for a shutdown. Raise it for thousands of partitions on slow volumes. `leave_on_stop` adds up to 60: a node that
# has left joins as a new node when it restarts, and the data on its volume is removed.
terminationGracePeriodSeconds: 90
# Before that, a pod waits at most this many seconds for a stop lease (`cairn cluster may-stop --lease`). 0: never wait.
# With a policy, the user admin, or without passwords the name in the nodes' certificate, needs the permissions `describe`
# and `cluster` on `*`. With `describe` alone, two pods can stop at once; with neither, pods do not wait.
mayStopSeconds: 120

# Pods spread over zones, and each node takes its zone as its rack, so that a partition's replicas are in different zones.
zones:
  topologyKey: topology.kubernetes.io/zone  # the label of the machines; empty: do not spread
  whenUnsatisfiable: ScheduleAnyway         # or DoNotSchedule
  # The label of the pod that has its rack. Kubernetes copies this one from the machine since 1.35. Without the label, a
  # node is a rack of its own. Not used when `config` has a `rack`.
  rackLabel: topology.kubernetes.io/zone

# For the nodes.
podAnnotations: {}
affinity: {}
extraVolumes: []
extraVolumeMounts: []

# For all pods: the nodes, the Jobs and the mirror.
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 8400
  runAsGroup: 8400
  fsGroup: 8400
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:  # for their containers
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
