{{- include "cairn.defaults" . }}

{{- /* Each script gets the names of the pods that come or go. A pod that never joined, or was removed, is no node. */}}
{{- define "cairn.findNodes" }}
status=$(cairn cluster status)
nodes=
for pod in {{ join " " . }}; do
  if echo "$status" | grep -Eq "(^| )$pod "; then nodes="$nodes $pod"; fi
done
{{- end }}

{{- define "cairn.drainScript" }}
{{- include "cairn.findNodes" . }}
for node in $nodes; do
  if warnings=$(cairn cluster drain "$node" 2>&1 >/dev/null) && [ -z "$warnings" ]; then continue; fi
  echo "The scale-down is rejected, because $node cannot be drained: $warnings"
  for node in $nodes; do cairn cluster resume "$node"; done
  exit 1
done
for node in $nodes; do cairn cluster drain "$node" --wait; done
{{- end }}

{{- /* A node that is removed while it runs would join again as a new node. */}}
{{- define "cairn.removeScript" }}
{{- include "cairn.findNodes" . }}
for node in $nodes; do
  while status=$(cairn cluster status) || exit 1; echo "$status" | grep -E "(^| )$node " | grep -qv 'does not answer'; do sleep 1; done
  cairn cluster remove "$node"
done
{{- end }}

{{- define "cairn.resumeScript" }}
{{- include "cairn.findNodes" . }}
for node in $nodes; do cairn cluster resume "$node"; done
{{- end }}

{{- $wanted := int .Values.replicas }}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cairn.name" .) | dig "spec" "replicas" $wanted | int }}
{{- $pods := list }}
{{- range untilStep (min $wanted $present | int) (max $wanted $present | int) 1 }}
{{- $pods = append $pods (printf "%s-%d" (include "cairn.name" $) .) }}
{{- end }}
{{- if and $pods $wanted $present }}
{{- if lt $wanted $present }}
{{- $script := include "cairn.drainScript" $pods }}
{{ include "cairn.job" (dict "root" . "name" "drain" "hook" "pre-upgrade" "retries" 0 "script" $script) }}
---
{{- $script = include "cairn.removeScript" $pods }}
{{ include "cairn.job" (dict "root" . "name" "remove" "hook" "post-upgrade" "retries" 3 "script" $script) }}
{{- else }}
{{- $script := include "cairn.resumeScript" $pods }}
{{ include "cairn.job" (dict "root" . "name" "resume" "hook" "post-upgrade" "retries" 3 "script" $script) }}
{{- end }}
{{- end }}
