# docs/operate/containers.md of ringset describes the installation.

# Required: the image that you have built from the Containerfile, with its tag.
image: ""
imagePullSecrets: []
# Required: the public URL, such as https://chat.example.com.
publicUrl: ""
# The Secret with `secret`, `credential`, `ca.pem`, and `node-ID.pem` for each node.
secretName: ringset-secrets
# Whether the Secret also has `backup-signing.key`: see docs/operate/backup.md#signatures.
signBackups: false

# The number of pods. Each runs an arbiter, an entry point, and a router, a gateway and a logic for
# each set.
replicas: 3
# The number of pods at the first installation. Later ones wait for `ringset node arbiter add` and
# `set replica add`.
founders: 3
sets: 3
# The cores that each pod can use. They determine `processes` at the first installation.
cores: 2
# machine: one container in each pod. set (from 4 cores): a further one for each set.
# gateway (from 8 cores): also one for each gateway. Empty: by `cores`. A release keeps its layout.
processes: ""
# Accepts MQTT over TLS at port 8883 of the public name.
mqtt: true
# Accepts TCP with TLS at the public name. The gateway of set 2 in the third pod has the port 10302.
tcp: false
# Merged into the configuration. Users sign in with built-in accounts, unless it has for example
# `entry: { signIn: oidc, oidc: { ... } }`.
# Users can send files only with a store that all pods share: `files: { s3: { ... } }`.
# Each user may store 256 MiB of messages, unless it has `limits: { storedBytesPerUser: ... }`.
# Each pod keeps daily backups on its volume, unless it has `backup: { to: ... }`.
# They are encrypted only if it has `backup: { recipients: [...] }`: see `ringset backup keygen`.
config: {}
# Environment variables of ringset, such as HTTPS_PROXY or NODE_EXTRA_CA_CERTS, as in a container.
extraEnv: []

# Replaces the data of each pod with a backup when the pod starts: see docs/operate/containers.md.
restore:
  # A name from `ringset backup list`.
  backup: ""
  # A label that is unique to each restore.
  label: ""
  # For an encrypted backup: the path of the private key in `extraVolumeMounts`.
  identityFile: ""
  # Whether to restore a backup that is not signed, and so may be forged.
  acceptUnsigned: false

storage:
  size: 20Gi
  # Empty: the default class. Use local or other fast disks: each message waits for them.
  className: ""
# Resources of a pod's first container.
resources:
  requests: { cpu: "1", memory: 2Gi }
  limits: { memory: 2Gi }
# Resources of each additional container.
setResources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }
# Resources of the backup container.
backupResources:
  requests: { cpu: 50m, memory: 256Mi }
  limits: { memory: 1Gi }
# No two pods share a value of this node label. Leave it empty to test on one machine.
topologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []
# With OnDelete, restart pods with `ringset node restart --exec 'kubectl delete pod ${RINGSET_HOST%%.*}'`.
updateStrategy: RollingUpdate
# For files that `config` names, such as the client secret for OpenID Connect.
extraVolumes: []
extraVolumeMounts: []
clusterDomain: cluster.local

proxy:
  # It needs sh, awk, curl and flock.
  image: nginx:1.28
  replicas: 2
  # A Secret of the type kubernetes.io/tls, for `publicUrl`.
  tlsSecretName: ringset-public
  serviceType: LoadBalancer
  serviceAnnotations: {}
  # The pod networks. Nodes trust the client addresses that these forward.
  # If one is an IPv6 network, nginx and the nodes also listen on IPv6.
  networks: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  resources:
    requests: { cpu: 250m, memory: 512Mi }

relays:
  # For the relays in `config.cluster.relays`: a public host name for each pod, in their order. Point
  # each to the Service POD-relays.
  hosts: []
  serviceType: LoadBalancer

networkPolicy:
  enabled: true
  # Peers that may use the peer and control ports, with a certificate: your back ends.
  backends: []
  # Peers that may use the monitoring port: your Prometheus.
  monitors: []
