{{- /* A hook that runs `script` against the cluster. Takes a dict with root, name, hook, retries, script, and optionally env. */}}
{{- define "cairn.job" -}}
{{- $values := .root.Values }}
{{- $tls := $values.tls.secretName }}
{{- $passwords := $values.passwords.secretName }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "cairn.name" .root }}-{{ .name }}
  labels: {{- include "cairn.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: {{ .retries }}
  template:
    metadata:
      # The services and the disruption budget of the nodes must not select this pod.
      labels:
        app.kubernetes.io/name: {{ .root.Chart.Name }}-{{ .name }}
        app.kubernetes.io/instance: {{ .root.Release.Name }}
        {{- with $values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "cairn.podSpec" .root | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ .name }}
          {{- include "cairn.image" .root | nindent 10 }}
          {{- with .env }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          command:
            - /bin/sh
            - -c
            - |
              set -e
              export CAIRN_ADDR={{ include "cairn.name" .root }}.{{ .root.Release.Namespace }}.svc:8400
              {{- if $tls }}
              export CAIRN_TLS_CA_FILE=/etc/cairn/tls/ca.crt
              {{- end }}
              {{- if $passwords }}
              export CAIRN_USER=admin CAIRN_PASSWORD_FILE=/etc/cairn/admin/{{ $values.passwords.key }}
              {{- if not $tls }}
              export CAIRN_ALLOW_PLAINTEXT_CREDENTIALS=true
              {{- end }}
              {{- else if $tls }}
              export CAIRN_TLS_CERT_FILE=/etc/cairn/tls/tls.crt CAIRN_TLS_KEY_FILE=/etc/cairn/tls/tls.key
              {{- end }}
              {{- trim .script | nindent 14 }}
          securityContext: {{- toYaml $values.securityContext | nindent 12 }}
      {{- if or $tls $passwords }}
          volumeMounts:
            {{- if $tls }}
            - { name: tls, mountPath: /etc/cairn/tls, readOnly: true }
            {{- end }}
            {{- if $passwords }}
            - { name: admin, mountPath: /etc/cairn/admin, readOnly: true }
            {{- end }}
      volumes:
        {{- if $tls }}
        - name: tls
          secret: { secretName: {{ $tls }}, defaultMode: 0440{{ if $passwords }}, items: [{ key: ca.crt, path: ca.crt }]{{ end }} }
        {{- end }}
        {{- if $passwords }}
        - name: admin
          secret: { secretName: {{ $passwords }}, defaultMode: 0440 }
        {{- end }}
      {{- end }}
{{- end }}
