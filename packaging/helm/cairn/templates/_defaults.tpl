{{- /*
`helm upgrade --reuse-values` ignores values.yaml, so the values that an earlier chart lacked are missing. Every template first
includes this, which adds them. tests/helm/chart_test compares the result with values.yaml.
*/}}
{{- define "cairn.defaults" -}}
{{- /* With today's values, a missing field is one that the user has removed with null. */}}
{{- if not (and (hasKey .Values "extraVolumes") (hasKey .Values "serviceMonitor") (hasKey .Values "podSecurityContext")) }}
{{- include "cairn.addMissing" (list .Values (include "cairn.laterValues" . | fromYaml)) }}
{{- end }}
{{- end }}

{{- define "cairn.addMissing" -}}
{{- $values := first . }}
{{- range $key, $default := last . }}
{{- if not (hasKey $values $key) }}
{{- $_ := set $values $key $default }}
{{- else if and (kindIs "map" $default) (kindIs "map" (get $values $key)) }}
{{- include "cairn.addMissing" (list (get $values $key) $default) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Without the defaults that are empty. */}}
{{- define "cairn.laterValues" -}}
passwords: { key: password }
aclRules: { superUsers: [admin] }
oidc: {}
archive: { url: "", key: credentials }
mirror:
  topics: []
  arguments: []
  privateKeyKey: tls.key
  mechanism: SCRAM-SHA-512
  passwordKey: password
  destination: { user: admin }
  resources:
    requests: { cpu: 250m, memory: 256Mi }
kafkaGateway: {}
serviceMonitor: {}
serviceAccount: { create: true }
mayStopSeconds: 120
zones:
  topologyKey: topology.kubernetes.io/zone
  whenUnsatisfiable: ScheduleAnyway
  rackLabel: topology.kubernetes.io/zone
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 8400
  runAsGroup: 8400
  fsGroup: 8400
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}
