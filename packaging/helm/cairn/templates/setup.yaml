{{- include "cairn.defaults" . }}
{{- define "cairn.setupScript" }}
{{- range .Values.setup }}
cairn{{ range . }} '{{ kindIs "string" . | ternary (toString .) (toJson .) | replace "'" "'\\''" }}'{{ end }}
{{- end }}
{{- end }}

{{- $enforces := or .Values.aclRules.enabled .Values.config.acl_rules }}
{{- range .Values.setup }}
{{- $command := join " " . }}
{{- if and (not $enforces) (regexMatch "(^| )acl (allow|deny)( |$)" $command) (not (has "--stage" .)) }}
{{- fail (printf "setup has `%s`, but no node would enforce ACL rules. Set aclRules.enabled=true, or remove that command." $command) }}
{{- end }}
{{- end }}

{{- if .Values.setup }}
{{- /* The commands fail until the cluster has formed, and repeating them changes nothing. */}}
{{- $script := include "cairn.setupScript" . }}
{{ include "cairn.job" (dict "root" . "name" "setup" "hook" "post-install,post-upgrade" "retries" 10 "script" $script) }}
{{- end }}
