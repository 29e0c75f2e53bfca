{{- include "cairn.defaults" . }}
{{- with .Values.mirror }}
{{- if .from }}
{{- if and (or .user .caKey .certKey .tokenKey) (not .secretName) }}
{{- fail "mirror.user, caKey, certKey and tokenKey require mirror.secretName, a Secret with these files." }}
{{- end }}
{{- $tls := $.Values.tls.secretName }}
{{- $passwords := $.Values.passwords.secretName }}
{{- $env := dict "CAIRN_ADDR" (printf "%s.%s.svc:8400" (include "cairn.name" $) $.Release.Namespace) }}
{{- $_ := set $env "CAIRN_MIRROR_FROM" .from }}
{{- if .tls }}{{ $_ := set $env "CAIRN_MIRROR_FROM_TLS" "true" }}{{ end }}
{{- with .caKey }}{{ $_ := set $env "CAIRN_MIRROR_FROM_TLS_CA_FILE" (print "/etc/cairn/source/" .) }}{{ end }}
{{- with .tokenKey }}{{ $_ := set $env "CAIRN_MIRROR_FROM_TOKEN_FILE" (print "/etc/cairn/source/" .) }}{{ end }}
{{- if .certKey }}
{{- $_ := set $env "CAIRN_MIRROR_FROM_TLS_CERT_FILE" (print "/etc/cairn/source/" .certKey) }}
{{- $_ := set $env "CAIRN_MIRROR_FROM_TLS_KEY_FILE" (print "/etc/cairn/source/" .privateKeyKey) }}
{{- end }}
{{- if .user }}
{{- $_ := set $env "CAIRN_MIRROR_FROM_USER" .user }}
{{- $_ := set $env "CAIRN_MIRROR_FROM_MECHANISM" .mechanism }}
{{- $_ := set $env "CAIRN_MIRROR_FROM_PASSWORD_FILE" (print "/etc/cairn/source/" .passwordKey) }}
{{- end }}
{{- if $tls }}{{ $_ := set $env "CAIRN_TLS_CA_FILE" "/etc/cairn/tls/ca.crt" }}{{ end }}
{{- if $passwords }}
{{- $_ := set $env "CAIRN_USER" .destination.user }}
{{- $_ := set $env "CAIRN_PASSWORD_FILE" (print "/etc/cairn/login/" $.Values.passwords.key) }}
{{- if not $tls }}{{ $_ := set $env "CAIRN_ALLOW_PLAINTEXT_CREDENTIALS" "true" }}{{ end }}
{{- else if $tls }}
{{- $_ := set $env "CAIRN_TLS_CERT_FILE" "/etc/cairn/login/tls.crt" }}
{{- $_ := set $env "CAIRN_TLS_KEY_FILE" "/etc/cairn/login/tls.key" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "cairn.name" $ }}-mirror
  labels: {{- include "cairn.labels" $ | nindent 4 }}
spec:
  # Two pods may overlap during an update, because they store no record twice.
  replicas: 1
  selector:
    # The services and the disruption budget of the nodes must not select this pod.
    matchLabels:
      app.kubernetes.io/name: {{ $.Chart.Name }}-mirror
      app.kubernetes.io/instance: {{ $.Release.Name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $.Chart.Name }}-mirror
        app.kubernetes.io/instance: {{ $.Release.Name }}
        {{- with $.Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with .podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "cairn.podSpec" $ | nindent 6 }}
      containers:
        - name: mirror
          {{- include "cairn.image" $ | nindent 10 }}
          command:
            - /bin/sh
            - -c
            - |
              export CAIRN_MIRROR_METRICS_ADDR=0.0.0.0:8402
              case $POD_IP in *:*) CAIRN_MIRROR_METRICS_ADDR='[::]:8402' ;; esac
              exec "$@"
            - sh
          args: {{ concat (list "cairn" "mirror" "run") .topics .arguments | toStrings | toJson }}
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            {{- range $name, $value := $env }}
            - { name: {{ $name }}, value: {{ quote $value }} }
            {{- end }}
          ports:
            - { name: metrics, containerPort: 8402 }
          resources: {{- toYaml .resources | nindent 12 }}
          securityContext: {{- toYaml $.Values.securityContext | nindent 12 }}
      {{- if or .secretName $tls $passwords }}
          volumeMounts:
            {{- if .secretName }}
            - { name: source, mountPath: /etc/cairn/source, readOnly: true }
            {{- end }}
            {{- if $tls }}
            - { name: tls, mountPath: /etc/cairn/tls, readOnly: true }
            {{- end }}
            {{- if or $tls $passwords }}
            - { name: login, mountPath: /etc/cairn/login, readOnly: true }
            {{- end }}
      volumes:
        {{- if .secretName }}
        - name: source
          secret: { secretName: {{ .secretName }}, defaultMode: 0440 }
        {{- end }}
        {{- if $tls }}
        - name: tls
          secret: { secretName: {{ $tls }}, defaultMode: 0440, items: [{ key: ca.crt, path: ca.crt }] }
        {{- end }}
        {{- if or $tls $passwords }}
        - name: login
          secret: { secretName: {{ .destination.secretName | default $passwords | default $tls }}, defaultMode: 0440 }
        {{- end }}
      {{- end }}
{{- end }}
{{- end }}
