{{- if .Values.setup }}
{{- $tls := .Values.tls.secretName }}
{{- $passwords := .Values.passwords.secretName }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "cairn.name" . }}-setup
  labels: {{- include "cairn.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # The commands fail until the cluster has formed, and repeating them changes nothing.
  backoffLimit: 10
  template:
    metadata:
      # The services and the disruption budget of the nodes must not select this pod.
      labels:
        app.kubernetes.io/name: {{ .Chart.Name }}-setup
        app.kubernetes.io/instance: {{ .Release.Name }}
    spec:
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 8400
        runAsGroup: 8400
        fsGroup: 8400
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: setup
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - /bin/sh
            - -c
            - |
              set -e
              export CAIRN_ADDR={{ include "cairn.name" . }}.{{ .Release.Namespace }}.svc:8400
              {{- if $tls }}
              export CAIRN_TLS_CA_FILE=/etc/cairn/tls/ca.crt
              {{- end }}
              {{- if $passwords }}
              export CAIRN_USER=admin CAIRN_PASSWORD_FILE=/etc/cairn/admin/{{ .Values.passwords.key }}
              {{- else if $tls }}
              export CAIRN_TLS_CERT_FILE=/etc/cairn/tls/tls.crt CAIRN_TLS_KEY_FILE=/etc/cairn/tls/tls.key
              {{- end }}
              {{- range .Values.setup }}
              cairn{{ range . }} '{{ kindIs "string" . | ternary (toString .) (toJson .) | replace "'" "'\\''" }}'{{ end }}
              {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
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
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
