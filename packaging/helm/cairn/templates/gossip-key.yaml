{{- include "cairn.defaults" . }}

{{- /*
Nodes with and without a gossip key cannot hear each other, so a release gets a key only before its first pod starts. Its
ConfigMap records that. The next two templates return "" for no.

Without access to Kubernetes, as in `helm template`, every release looks new and would get another key each time, so none
gets one. Only then does the lookup of a list return nothing.
*/}}
{{- define "cairn.isNewRelease" }}
{{- $name := include "cairn.name" . }}
{{- $exists := or (lookup "v1" "ConfigMap" .Release.Namespace $name) (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- if and (not $exists) (lookup "v1" "Secret" .Release.Namespace "") }}yes{{ end }}
{{- end }}

{{- define "cairn.generatedGossipSecret" }}
{{- if not (or .Values.gossip.secretName .Values.config.encrypt .Values.config.keyring_file) }}
{{- if and .Values.tls.secretName (include "cairn.isNewRelease" .) }}
{{- include "cairn.name" . }}-gossip-key
{{- else }}
{{- lookup "v1" "ConfigMap" .Release.Namespace (include "cairn.name" .) | dig "metadata" "annotations" "cairn/gossip-secret" "" }}
{{- end }}
{{- end }}
{{- end }}

{{- $secret := include "cairn.generatedGossipSecret" . }}
{{- if and $secret (not (lookup "v1" "Secret" .Release.Namespace $secret)) }}
{{- if not (include "cairn.isNewRelease" .) }}
{{- fail (printf "The Secret %s with the nodes' gossip key is missing, and no pod can start without it. Get the key from `cairn cluster keys list`, and run `kubectl create secret generic %s --from-literal=CAIRN_ENCRYPT=KEY`." $secret $secret) }}
{{- end }}
# A hook, so that no upgrade, rollback or uninstallation changes the key, which the volumes have, too.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
stringData:
  CAIRN_ENCRYPT: {{ randBytes 32 | quote }}
{{- end }}
