# Name of the Cordboard cluster. Certificates and node disks contain the name, so it cannot change after installation.
cluster: cordboard

# For a parent chart that lists this one as a dependency with `condition: cordboard.enabled`. It has no other effect.
enabled: true
# Prefix of all object names, written RELEASE in this file. Defaults to the release's name. Set it if a parent chart uses
# the same names. The volumes and the CA are found by this prefix, so it must not change after installation.
fullnameOverride: ""
# Labels for every object that the chart renders, and for every pod.
commonLabels: {}

# The family of the pods' first address: IPv4 or IPv6. Gateways use only that address for SIP and RTP.
ipFamily: IPv4
# Create two PriorityClasses, so that Kubernetes evicts other pods first: 1000000 for nodes and gateways, and 100000 for
# desks, workers and the speech engine. A section's own priorityClassName takes precedence.
priorityClasses: { create: false }

# Secrets to create in the release's namespace, for the values below that name one, such as
# { cordboard-database: { url: "postgres://..." } }. Keep the file with these values out of Git. A change restarts the pods,
# one at a time. Neither `helm uninstall` nor the removal of an entry deletes a Secret.
secrets: {}

image:
  # A repository that your Kubernetes cluster can reach. `make release REGISTRY=...` pushes the image and sets this value
  # in the chart that it publishes.
  repository: localhost/cordboard
  # Image tag. Defaults to the chart's appVersion.
  tag: ""
  # Pins the image, such as sha256:9f86d0... The tag is then only a label, so an upgrade must change the digest.
  digest: ""
  pullPolicy: IfNotPresent
  # For example: [{ name: registry-login }]
  pullSecrets: []

# Cordboard nodes store queues, agents and calls. They run in the release's namespace, each with a persistent volume.
nodes:
  # Include the Namespace, with the restricted Pod Security level, in the rendered manifests. With Helm, leave this off
  # and pass --create-namespace, which sets no level.
  createNamespace: false
  # Number of nodes: 3 or more for high availability, or 1 for testing.
  replicas: 3
  # Number of shards (Raft groups) for tenants. Applies only when the cluster is first bootstrapped.
  tenantShards: 1
  storage:
    # Size of each node's volume. If you increase it, a Job expands the existing volumes, which needs a StorageClass with
    # allowVolumeExpansion. New volumes start at the original size and are expanded within 15 minutes.
    size: 20Gi
    # The original size. Helm looks it up. With a tool that only renders the chart, such as Argo CD, set it to the old
    # `size` when you first increase `size`.
    initialSize: ""
    # StorageClass of the volumes. If empty, the default StorageClass is used. It cannot change after installation.
    class: ""
  resources:
    requests: { cpu: 500m, memory: 512Mi }
    limits: { memory: 2Gi }
  # Pod anti-affinity. `required` allows one node per machine; `preferred` also allows tests on a single machine.
  apart: required
  # Spread across availability zones. `required` leaves a node pending rather than put two of three into one zone;
  # `preferred` also works in a cluster with fewer than three zones.
  zones: preferred
  # Labels and annotations of the pods.
  labels: {}
  annotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  # The pods' service account, for example for cloud workload identity. Set `name` alone to use an existing account.
  # With `create`, the chart creates the account with `annotations`, and the name is optional.
  serviceAccount: { create: false, name: "", annotations: {} }
  # Secret with the keys that encrypt stored secrets and TOTP seeds, which only nodes get. Each entry is the output of
  # `openssl rand -base64 32`. Keep a copy outside the cluster. See docs/guides/security/secrets.md.
  secretsKeySecret:
    name: ""
    # The Secret's entries. The first key encrypts.
    keys: [key-1]
  # Extra command-line flags, each written as --name=value; see docs/reference/processes.md.
  flags: []
  env: []
  # Extra volumes, and their mounts in the container. The names data and certificates are taken.
  # For example, to provide the API keys of HTTP lookups:
  #   volumes: [{ name: lookups, secret: { secretName: lookups } }]
  #   volumeMounts: [{ name: lookups, mountPath: /lookups, readOnly: true }]
  #   flags: [--secrets=/lookups]
  volumes: []
  volumeMounts: []

# Programs reach the gRPC API at RELEASE-grpc.NAMESPACE.svc:7000, with a certificate from certificates.users.
grpc:
  # Further DNS names and IP addresses for the nodes' certificates, such as that of the load balancer. The certificates
  # always cover the Service, each node's pod, and localhost for `kubectl port-forward`.
  hosts: []
  # Make RELEASE-grpc a LoadBalancer Service, for programs outside Kubernetes. It must pass TLS through.
  loadBalancer:
    enabled: false
    # The loadBalancerClass of the Service. Kubernetes does not allow it to change.
    class: ""
    annotations: {}
    # CIDR ranges that may connect, such as [192.0.2.0/24]. If empty, all addresses are allowed.
    sourceRanges: []

# Gateways handle SIP signalling and RTP audio.
gateways:
  replicas: 2
  # The pause after each gateway in a rollout. Some phones reconnect over TCP or TLS only when they renew their
  # registration, so this should be at least their interval.
  minReadySeconds: 60
  # Gateways run in a separate namespace because host networking needs the privileged Pod Security level.
  # Defaults to the release's namespace with the suffix "-gateways".
  namespace: ""
  # Create that namespace with its Pod Security labels. `helm uninstall` keeps it. If the namespace exists without the
  # privileged level that host networking needs, `helm install` fails and prints the command that labels it.
  createNamespace: true
  # Secrets to create in that namespace, in the format of `secrets`.
  secrets: {}
  # `host` uses host networking, with one gateway per machine. Use `pod` only if phones and carriers can reach pod IPs.
  network: host
  # SIP address advertised to phones and carriers: an IP address, a DNS name or `$(POD_IP)`. Defaults to the pod's IP.
  advertise: ""
  # Advertise the machine's external IP, for clouds with 1:1 NAT; behind a load balancer, only for RTP. Grants the pods read
  # access to Kubernetes Node objects.
  externalAddress: false
  # IP address advertised in SDP for RTP. Defaults to `advertise` if that is an IP address, or to the pod's IP
  # behind a load balancer.
  advertiseRtp: ""
  sipPort: 5060
  rtp: { first: 10000, last: 19999 }
  tls:
    # Name of a Secret with tls.crt and tls.key, in the gateways' namespace. Enables SIP over TLS.
    secret: ""
    port: 5061
    # Port for SIP over secure WebSockets, which WebRTC phones in browsers use. 0 disables it.
    webSocketPort: 0
  # Put all gateways behind one SIP address with LoadBalancer Services. RTP still goes directly to each machine.
  loadBalancer:
    enabled: false
    # `single` creates one Service, RELEASE-sip, with all UDP and TCP ports. Choose it if your load balancer supports
    # mixed protocols. `per-port` creates one Service for each port and protocol, which your annotations must give a shared
    # address. To change the layout without dropping an address, use `both` until all carriers and phones have moved.
    layout: per-port
    # The loadBalancerClass of the Service. Kubernetes does not allow it to change.
    class: ""
    annotations: {}
    # CIDR ranges that may send SIP, such as [192.0.2.0/24]. If empty, all addresses are allowed.
    sourceRanges: []
  # Maximum time that a terminating gateway waits for other gateways to take over its calls.
  drainSeconds: 60
  autoscaling:
    enabled: false
    min: 2
    max: 10
    cpuPercent: 60
    # Also scale by cordboard_gateway_media_load_ratio, which needs a custom metrics adapter. 0 turns this off.
    mediaLoadPercent: 0
  resources:
    requests: { cpu: 500m, memory: 256Mi }
    limits: { memory: 1Gi }
  # These values are described under `nodes`.
  labels: {}
  annotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  serviceAccount: { create: false, name: "", annotations: {} }
  flags: []
  env: []
  volumes: []
  volumeMounts: []

# The desk is the web application for agents and supervisors. It is stateless and runs in the release's namespace.
desk:
  # Number of desk pods. 0 disables the web application.
  replicas: 2
  # Host name that users open, such as desk.example.com. If empty, use `kubectl port-forward` to reach the desk.
  host: ""
  # Name of a Secret with tls.crt and tls.key for `host`. If empty, the Ingress controller uses its default certificate.
  tls: { secret: "" }
  # Create an Ingress for `host`. If you disable it, point your own reverse proxy at the Service RELEASE-desks.
  ingress:
    enabled: true
    class: ""
    annotations: {}
  # Use a LoadBalancer Service on port 443 instead of an Ingress. The desk pods then terminate TLS with `tls.secret`.
  loadBalancer:
    enabled: false
    # The loadBalancerClass of the Service. Kubernetes does not allow it to change.
    class: ""
    annotations: {}
    # CIDR ranges that may connect, such as [192.0.2.0/24]. If empty, all addresses are allowed.
    sourceRanges: []
  # SIP WebSocket URL of each gateway, for the WebRTC phone in the browser, such as [wss://m1.example.com:8443].
  # If this and `host` are set, gateways accept WebSocket connections only from the origin https://`host`.
  phones: []
  # TURN server that relays the audio of agents whose firewall blocks UDP.
  turn:
    # For example, ["turn:turn.example.com:3478", "turns:turn.example.com:443?transport=tcp"].
    urls: []
    # The Secret and key that hold the server's shared secret (static-auth-secret in coturn).
    secret: { name: "", key: secret }
  resources:
    requests: { cpu: 100m, memory: 64Mi }
    # This leaves room for 10,000 browser tabs on one pod, while it also imports a spreadsheet.
    limits: { memory: 1Gi }
  # These values are described under `nodes`.
  labels: {}
  annotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  serviceAccount: { create: false, name: "", annotations: {} }
  flags: []
  env: []
  volumes: []
  volumeMounts: []

# Workers do slow and external work: HTTP lookups, SSO requests, e-mail, text-to-speech (TTS), object storage and the
# history database. They run in the release's namespace.
workers:
  # Number of worker pods. With 0, each node runs an embedded worker. Any other number turns the embedded workers off,
  # so use at least 2 for high availability.
  replicas: 0
  # Scale separate workers with a HorizontalPodAutoscaler instead of `replicas`. It cannot be used with SQLite.
  autoscaling:
    enabled: false
    min: 2
    max: 8
    # The CPU request of each pod, which replaces the one in `resources`, and the share of it that pods should use.
    cpuRequest: "1"
    cpuPercent: 70
    # Also run one worker for this many recordings in cordboard_node_recording_backlog, which needs an external metrics
    # adapter. 0 turns this off.
    recordingBacklog: 0
    # Further entries for the autoscaler's spec.metrics.
    metrics: []
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 1Gi }
  # These values are described under `nodes`.
  labels: {}
  annotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  serviceAccount: { create: false, name: "", annotations: {} }
  # Workers inherit the HTTP, SMTP, TTS, STT and --voicemail-store flags in nodes.flags, all of nodes.env, and nodes.volumes
  # with their mounts. An entry here overrides an inherited one of the same name or mount path.
  flags: []
  env: []
  volumes: []
  volumeMounts: []

# SQL database for contact history, searches and webhooks; see docs/guides/storage/history.md. Choose one of the two, or neither.
database:
  # A SQLite file on the volume RELEASE-history, which `helm uninstall` keeps. It runs one worker pod, even if
  # workers.replicas is 0, and allows no second one.
  sqlite:
    enabled: false
    # Size of the volume. Increasing it needs a StorageClass with allowVolumeExpansion.
    size: 20Gi
    # StorageClass of the volume. It must be a block device, not NFS. If empty, the default StorageClass is used.
    class: ""
  # Your own PostgreSQL server, for embedded or any number of separate workers.
  postgres:
    # The Secret and key that hold the URL, such as postgres://cordboard:PASSWORD@db.example.com/cordboard.
    urlSecret: { name: "", key: url }
    # The Secret and key that hold the server's CA. Workers then require TLS and verify the server's name, unless the
    # URL sets another sslmode.
    caSecret: { name: "", key: ca.crt }

# Call recording, which needs the database; see docs/guides/storage/recording-storage.md.
recording:
  # An s3://, gs:// or az:// URL. A folder must be a shared volume in gateways.volumes and in the workers' volumes.
  # If empty, calls cannot be recorded.
  store: ""
  # A separate store for the short-lived chunks of calls, for a `store` with S3 Object Lock. Gateways then write only there.
  chunkStore: ""
  # Secret with the store's credentials as environment variables, such as AWS_ACCESS_KEY_ID. Create it in the release's
  # namespace and in gateways.namespace, where it needs only the right to write. For workers, it overrides the same
  # variables in backups.secret.
  secret: ""
  # Secret with the master keys, which only workers get. Keep a copy outside the cluster.
  masterKeySecret:
    name: ""
    # The Secret's entries. The first key encrypts.
    keys: [master-key]
    # Let a Job create the Secret with one new key, unless the Secret exists or the store needs an earlier key. The Secret
    # does not belong to the release, so Helm and Argo CD never change or delete it.
    create: false
  # Each gateway's buffer for encrypted audio during an outage of the store.
  spool:
    sizeMiB: 1024
    # Gives each gateway its own PersistentVolumeClaim, which is recommended. Without it or `volume`, the spool is an
    # emptyDir, and a pod that is deleted while the store is down loses its audio. To change these values in an existing
    # release, see "Call recording spool" in docs/guides/sres/kubernetes.md.
    persistence:
      enabled: false
      # If empty, the size is twice sizeMiB.
      size: ""
      # If empty, the default StorageClass is used.
      class: ""
    # Another volume source, such as { hostPath: { path: PATH } }, in which each gateway uses its own folder.
    volume: {}

# SMTP server for voicemail and reports by e-mail. A flag in nodes.flags or workers.flags overrides these values.
mail:
  # HOST:PORT. If empty, e-mails stay queued.
  server: ""
  from: ""
  # starttls, tls (implicit TLS) or none. Defaults to starttls.
  tls: ""
  # User name for a password. With OAuth, it is the mailbox and defaults to `from`.
  user: ""
  # The Secret and key that hold the user's password.
  passwordSecret: { name: "", key: password }
  # OAuth 2.0 (XOAUTH2) instead of a password, for Microsoft 365 and Gmail; see --smtp-oauth-* in docs/reference/processes.md.
  oauth:
    tokenUrl: ""
    clientId: ""
    clientSecret: { name: "", key: client-secret }
    # Only Gmail needs a refresh token.
    refreshTokenSecret: { name: "", key: refresh-token }
    scope: ""

# OpenAI-compatible text-to-speech (TTS) service. Prompts with `text` need one, unless whisper.enabled is set.
# A flag in nodes.flags or workers.flags overrides these values.
tts:
  url: ""
  # Defaults to tts-1.
  model: ""
  # Voice for each language, such as { en: alloy, de: nova }. The local engine names its voices after their languages.
  voices: {}
  # The Secret and key that hold the API key.
  apiKeySecret: { name: "", key: api-key }
  # The HTTP header for the key, such as api-key for Azure OpenAI. By default, the key is a bearer token.
  apiKeyHeader: ""

# OpenAI-compatible speech-to-text (STT) service, for speech in IVR flows and for transcripts.
# A flag in nodes.flags or workers.flags overrides these values.
stt:
  url: ""
  # Defaults to whisper-1.
  model: ""
  # The Secret and key that hold the API key.
  apiKeySecret: { name: "", key: api-key }
  # The HTTP header for the key, such as api-key for Azure OpenAI. By default, the key is a bearer token.
  apiKeyHeader: ""
  # A second service, which is used when the first one fails or is slow.
  fallback:
    url: ""
    model: ""
    apiKeySecret: { name: "", key: api-key }
    apiKeyHeader: ""
  # An OpenAI-compatible embeddings service, which matches what callers say with intents by meaning, and finds the
  # saved replies and dispositions that agents are suggested.
  embeddings:
    url: ""
    # Defaults to text-embedding-3-small.
    model: ""
    apiKeySecret: { name: "", key: api-key }
    apiKeyHeader: ""

# OpenAI-compatible chat service, which writes summaries for agents; see docs/guides/managers/agent-assist.md.
llm:
  url: ""
  model: ""
  apiKeySecret: { name: "", key: api-key }
  apiKeyHeader: ""

# The local speech engine, instead of stt.url; see docs/guides/storage/speech-engines.md. It also speaks text prompts, unless tts.url
# is set. `make push` builds and pushes its image.
whisper:
  enabled: false
  image:
    # Defaults to image.repository with the suffix "-whisper".
    repository: ""
    # Defaults to the tag of `image`. To pin the image, append its digest, as in 0.2.0@sha256:9f86d0...
    tag: ""
  replicas: 2
  # How many callers each pod recognises at once, and the CPU threads for each. Request a core for each thread. One more
  # process works on transcripts at low priority, and two speak texts.
  processes: 1
  threads: 1
  resources:
    requests: { cpu: "1", memory: 1Gi }
    limits: { memory: 3Gi }
  # These values are described under `nodes`.
  labels: {}
  annotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []

# Configuration documents, such as queues and agents, which a Job applies together after each install, upgrade and
# rollback. If a document is invalid, nothing is applied and the release fails; see the log of the Job RELEASE-configuration.
configuration:
  # Documents as one text, for example from --set-file configuration.documents=centre.yaml. They are stored in a
  # ConfigMap, which holds at most 1 MiB.
  documents: ""
  # Names of existing ConfigMaps with *.yaml, *.yml or *.json files, and with the audio files that their prompts name.
  # A change takes effect at the next `helm upgrade`.
  configMaps: []
  # Names of existing Secrets with such files, for documents that contain passwords.
  secrets: []
  # Delete the documents that were removed from these sources; see "Prune" in docs/reference/configuration.md. This also deletes
  # the documents of the same tenants that you applied yourself with `cordctl apply --prune`.
  prune: true

# The pods of all Jobs (certificates, master key, configuration, volume expansion and backups) and of `helm test`.
jobs:
  labels: {}
  annotations: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  # Defaults to requests of 50m CPU and 32Mi, and a limit of 256Mi. Backups use backups.resources.
  resources: {}

certificates:
  # cert-manager issuer for the mTLS certificates. If the name is empty, a Job creates a CA and the certificates,
  # and a CronJob renews them.
  issuer:
    name: ""
    kind: ClusterIssuer
    # API group of an external issuer, such as awspca.cert-manager.io.
    group: ""
    # Request the host names described under `grpc` for the nodes. Turn this off if the issuer's policy forbids them;
    # gRPC clients other than cordctl then cannot verify the nodes.
    hostNames: true
  # Client certificates for people and programs, such as [{ name: reports, role: supervisor }]. The roles are viewer,
  # supervisor, operator, admin and auditor. Each certificate is renewed in the Secret RELEASE-user-NAME, as tls.crt,
  # tls.key and ca.crt. Removing a user or changing a role does not revoke a certificate that was already issued.
  users: []
  # Number of node and gateway certificates to issue. These are upper limits for scaling.
  nodes: 9
  gateways: 20
  # Set this if Kustomize changes the rendered manifests: a Job is immutable, so it has to be gone before the next apply.
  # It applies to all of the chart's Jobs. Leave it off under Helm, whose --wait needs to see the finished Job.
  deleteFinishedJob: false

backups:
  # Backup destination: s3://BUCKET/FOLDER/, gs://..., az://..., or /backups/ with `claim`. If empty, backups are off.
  to: ""
  schedule: "7 2 * * *"
  # Number of most recent backups to keep. 0 keeps all backups.
  keep: 30
  # Name of a Secret with the object store's credentials as environment variables, such as AWS_ACCESS_KEY_ID.
  secret: ""
  # Name of a PersistentVolumeClaim to mount at /backups.
  claim: ""
  resources:
    requests: { cpu: 50m, memory: 64Mi }
    limits: { memory: 512Mi }
  # These values are described under `nodes`. `cordctl backup restore` runs in a node pod, which needs the same access.
  serviceAccount: { create: false, name: "", annotations: {} }
  env: []
  volumes: []
  volumeMounts: []

log:
  format: json
  # Log level, optionally per module, such as `debug` or `info,gateway=debug`.
  filter: info

# OpenTelemetry (OTLP) endpoint for traces, such as http://tempo.monitoring:4317 for gRPC, or
# http://tempo.monitoring:4318/v1/traces for HTTP. If empty, tracing is off.
traces: ""

monitoring:
  # Create ConfigMaps with the Grafana dashboards, labelled for Grafana's dashboard sidecar.
  dashboards: false
  # Create PodMonitors and alerting rules for the Prometheus Operator. Pods always have prometheus.io/* annotations.
  operator: false
  # Labels for the PodMonitors and the PrometheusRule, by which your Prometheus selects them.
  labels: {}
  # URL of your copy of docs/alerts.md. Each alert's runbook_url links to its section there. If empty, alerts link to the
  # manual at `desk.host`. A copy elsewhere stays readable while the desks are down.
  runbookUrl: ""

networkPolicy:
  # Restrict the incoming connections of the pods in the release's namespace.
  enabled: true
  # Restrict their outgoing connections; see "Restrict outgoing connections" in docs/guides/sres/production.md. Each list holds the
  # egress rules of a NetworkPolicy, which the chart gives to the pods that need that destination. A rule without `to`
  # allows every address, and an empty list allows nothing.
  egress:
    enabled: false
    # OpenShift's DNS pods listen on port 5353.
    dns:
      - ports: [{ port: 53, protocol: UDP }, { port: 53 }, { port: 5353, protocol: UDP }, { port: 5353 }]
    # For the Jobs that create Secrets and expand volumes. Use the API server's own port, not that of its Service.
    kubernetesApi:
      - ports: [{ port: 443 }, { port: 6443 }]
    # For workers.
    database:
      - ports: [{ port: 5432 }]
    # For workers, backups and the master key's Job. With backups in an object store, also for the nodes, which restore them.
    objectStore:
      - ports: [{ port: 443 }]
    # For nodes, workers and desks, if `traces` is set. Unless you change this rule, the port of that URL is allowed too.
    traces:
      - ports: [{ port: 4317 }]
    # For workers: HTTP lookups, webhooks, SSO, SMTP, SMS providers and hosted speech engines. The default is every public address.
    external:
      - to:
          - ipBlock: { cidr: 0.0.0.0/0, except: [10.0.0.0/8, 100.64.0.0/10, 169.254.0.0/16, 172.16.0.0/12, 192.168.0.0/16] }
          - ipBlock: { cidr: "2000::/3" }

# DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local
