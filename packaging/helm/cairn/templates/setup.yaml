{{- include "cairn.defaults" . }}
{{- define "cairn.setupScript" }}
{{- range .Values.setup }}
cairn{{ range . }} '{{ kindIs "string" . | ternary (toString .) (toJson .) | replace "'" "'\\''" }}'{{ end }}
{{- end }}
{{- end }}

{{- if .Values.setup }}
{{- /* The commands fail until the cluster has formed, and repeating them changes nothing. */}}
{{- $script := include "cairn.setupScript" . }}
{{ include "cairn.job" (dict "root" . "name" "setup" "hook" "post-install,post-upgrade" "retries" 10 "script" $script) }}
{{- end }}
