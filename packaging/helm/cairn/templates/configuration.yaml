{{- include "cairn.defaults" . }}
{{- $config := dict "data_dir" "/var/lib/cairn" "bind_addr" "0.0.0.0:8401" "rpc_port" 8400 }}
{{- $folders := dict }}
{{- if .Values.tls.secretName }}{{ $folders = dict "server" "tls" "peer" "tls" }}{{ end }}
{{- if .Values.tls.peerSecretName }}{{ $_ := set $folders "peer" "peer-tls" }}{{ end }}
{{- range $side, $folder := $folders }}
{{- $_ := set $config (printf "%s_tls_cert_file" $side) (printf "/etc/cairn/%s/tls.crt" $folder) }}
{{- $_ := set $config (printf "%s_tls_key_file" $side) (printf "/etc/cairn/%s/tls.key" $folder) }}
{{- $_ := set $config (printf "%s_tls_ca_file" $side) (printf "/etc/cairn/%s/ca.crt" $folder) }}
{{- end }}
{{- if $folders }}
{{- /* The CA may also sign other services. Nodes dial each other by these names, so their certificate has them. */}}
{{- $_ := set $config "peer_names" (list (print "*." (include "cairn.domain" .))) }}
{{- else if and .Values.passwords.secretName (gt (int .Values.replicas) 1) }}
{{- fail "With passwords, several replicas require tls.secretName or tls.peerSecretName: without a certificate for nodes, anyone could join and read all records." }}
{{- end }}
{{- if .Values.tls.secretName }}
{{- /* The kubelet has no certificate to show. */}}
{{- $_ := set $config "health_without_certificate" true }}
{{- else if .Values.insecure }}
{{- $_ := set $config "insecure" true }}
{{- else }}
{{- fail "Give tls.secretName, a Secret with tls.crt, tls.key and ca.crt; or set insecure=true to serve the whole cluster network without certificates." }}
{{- end }}
{{- with .Values.kafkaGateway }}
{{- if .port }}
{{- $_ := set $config "kafka_gateway_addr" (printf "0.0.0.0:%d" (int .port)) }}
{{- $_ := set $config "kafka_gateway_advertise_addr" (.advertise | default (printf "127.0.0.1:%d" (int .port))) }}
{{- end }}
{{- end }}
{{- if .Values.passwords.secretName }}
{{- $_ := set $config "passwords" true }}
{{- $_ := set $config "admin_password_file" (printf "/etc/cairn/admin/%s" .Values.passwords.key) }}
{{- end }}
{{- if .Values.policy.secretName }}
{{- if not (or .Values.tls.secretName .Values.passwords.secretName) }}
{{- fail "policy.secretName needs tls.secretName or passwords.secretName: without certificates and passwords nobody can be told apart." }}
{{- end }}
{{- $_ := set $config "acl_model_file" "/etc/cairn/policy/model.conf" }}
{{- $_ := set $config "acl_policy_file" "/etc/cairn/policy/policy.csv" }}
{{- end }}
{{- if .Values.aclRules.enabled }}
{{- if .Values.policy.secretName }}
{{- fail "aclRules.enabled and policy.secretName exclude each other: a cluster has ACL rules or a policy." }}
{{- end }}
{{- $_ := set $config "acl_rules" true }}
{{- $_ := set $config "super_users" .Values.aclRules.superUsers }}
{{- end }}
{{- if .Values.oidc.secretName }}
{{- if not .Values.tls.secretName }}
{{- fail "oidc.secretName requires tls.secretName: anybody who reads a token can use it." }}
{{- end }}
{{- $_ := set $config "oidc_file" "/etc/cairn/oidc/oidc.yaml" }}
{{- end }}
{{- with .Values.archive }}
{{- range $key := list "url" "endpoint" "region" }}
{{- with get $.Values.archive $key }}{{ $_ := set $config (printf "archive_%s" $key) . }}{{ end }}
{{- end }}
{{- if .secretName }}
{{- $_ := set $config "archive_credentials_file" (printf "/etc/cairn/archive/%s" .key) }}
{{- with .caKey }}{{ $_ := set $config "archive_ca_file" (printf "/etc/cairn/archive/%s" .) }}{{ end }}
{{- else if and (regexMatch "^(s3|gs|az)://" .url) (not $.Values.envFrom) (not .useRole) }}
{{- fail "archive.url is a bucket, which takes keys: give archive.secretName, a Secret with the file `credentials`, or envFrom; or set archive.useRole." }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "cairn.name" . }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
  {{- with include "cairn.generatedGossipSecret" . }}
  annotations:
    cairn/gossip-secret: {{ . }}
  {{- end }}
data:
  cairn.yaml: |
    {{- toYaml (merge (deepCopy .Values.config) $config) | nindent 4 }}
