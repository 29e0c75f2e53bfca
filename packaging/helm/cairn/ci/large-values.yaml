# Five nodes on machines of their own, with an authority for nodes alone, and settings of many kinds.
replicas: 5
image: { repository: registry.example.org/cairn, tag: 0.1.0-1 }
imagePullSecrets: [{ name: registry }]
tls: { secretName: cairn-tls, peerSecretName: cairn-node-tls }
policy: { secretName: cairn-policy }
archive: { url: s3://archive/cairn, endpoint: https://minio.example.org, secretName: cairn-bucket, caKey: ca.crt }
config:
  acl_from_cluster: true
  default_partitions: 6
  default_retention_ms: 604800000
  max_inflight_bytes: 536870912
  trace_sampler: parent:ratio:0.01
storage: { size: 500Gi, className: fast }
resources: { requests: { cpu: "4", memory: 16Gi }, limits: { memory: 16Gi } }
service: { type: LoadBalancer, annotations: { example.org/internal: "true" } }
podLabels: { example.org/team: platform }
priorityClassName: databases
podSecurityContext: { runAsUser: 1000 }
extraVolumes: [{ name: authorities, configMap: { name: authorities } }]
extraVolumeMounts: [{ name: authorities, mountPath: /etc/ssl/certs }]
podAnnotations: { example.org/scrape: "true" }
nodeSelector: { example.org/disk: local }
tolerations: [{ key: example.org/dedicated, operator: Equal, value: cairn, effect: NoSchedule }]
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector: { matchLabels: { app.kubernetes.io/name: cairn } }
