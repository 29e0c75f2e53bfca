{{- include "cairn.defaults" . }}
{{- $scheme := ternary "HTTPS" "HTTP" (ne .Values.tls.secretName "") }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "cairn.name" . }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "cairn.nodes" . }}
  replicas: {{ .Values.replicas }}
  # The first node alone may not be ready: partitions need a majority of their replicas.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "cairn.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "cairn.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        # Another configuration starts the nodes anew, one after the other.
        checksum/configuration: {{ include (print $.Template.BasePath "/configuration.yaml") . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "cairn.podSpec" . | nindent 6 }}
      serviceAccountName: {{ include "cairn.serviceAccount" . }}
      terminationGracePeriodSeconds: {{ add .Values.terminationGracePeriodSeconds .Values.mayStopSeconds }}
      containers:
        - name: cairn
          {{- include "cairn.image" . | nindent 10 }}
          {{- $ports := dict }}
          {{- if not .Values.config.bind_addr }}{{ $_ := set $ports "CAIRN_BIND_ADDR" 8401 }}{{ end }}
          {{- if and .Values.kafkaGateway.port (not .Values.config.kafka_gateway_addr) }}
          {{- $_ := set $ports "CAIRN_KAFKA_GATEWAY_ADDR" (int .Values.kafkaGateway.port) }}
          {{- end }}
          command: {{- include "cairn.listenCommand" $ports | nindent 12 }}
          args: [cairn, server, --config-file, /etc/cairn/cairn.yaml]
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: CAIRN_NODE_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: CAIRN_ADVERTISE_ADDR
              value: $(CAIRN_NODE_NAME).{{ include "cairn.domain" . }}:8400
            # The pod's name resolves only some time after it has started, and until then possibly to its previous address.
            - name: CAIRN_GOSSIP_ADVERTISE_HOST
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            {{- /* Variables, because an older image rejects unknown keys in its configuration file. */}}
            {{- if not (hasKey .Values.config "stay_when_drained") }}
            - { name: CAIRN_STAY_WHEN_DRAINED, value: "true" }
            {{- end }}
            {{- if not (hasKey .Values.config "cluster_identity") }}
            - { name: CAIRN_CLUSTER_IDENTITY, value: {{ printf "%s/%s" .Release.Namespace .Release.Name | quote }} }
            {{- end }}
            {{- $service := printf "%s.%s" (include "cairn.name" .) .Release.Namespace }}
            {{- $hosts := list (include "cairn.name" .) $service (print $service ".svc") (print $service ".svc.cluster.local") }}
            - name: CAIRN_HTTP_HOSTS
              value: {{ concat $hosts (.Values.service.hosts | default list) | join "," | quote }}
            {{- if and .Values.zones.rackLabel (not .Values.config.rack) }}
            - name: CAIRN_RACK
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ .Values.zones.rackLabel }}']" } }
            {{- end }}
            {{- if .Values.gossip.secretName }}
            - name: CAIRN_ENCRYPT
              valueFrom: { secretKeyRef: { name: {{ .Values.gossip.secretName }}, key: {{ .Values.gossip.key }} } }
            {{- end }}
          envFrom:
            - configMapRef: { name: {{ include "cairn.name" . }}-discovery }
            {{- with include "cairn.generatedGossipSecret" . }}
            - secretRef: { name: {{ . }} }
            {{- end }}
            {{- with .Values.envFrom }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - { name: rpc, containerPort: 8400 }
            - { name: gossip, containerPort: 8401 }
            - { name: gossip-udp, containerPort: 8401, protocol: UDP }
            {{- if .Values.kafkaGateway.port }}
            - { name: kafka, containerPort: {{ .Values.kafkaGateway.port }} }
            {{- end }}
          # A node answers when it has looked through its logs, which takes long where there are many.
          startupProbe:
            httpGet: { path: /livez, port: rpc, scheme: {{ $scheme }} }
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /livez, port: rpc, scheme: {{ $scheme }} }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: "/readyz?rollout", port: rpc, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          {{- if .Values.mayStopSeconds }}
          # Replicas may still have to catch up when the next pod is replaced, and two pods may be told to stop at once.
          # Without the permission for a lease, or with an image before 0.5, the hook only asks.
          lifecycle:
            preStop:
              exec:
                command:
                  - /bin/sh
                  - -c
                  - |
                    export CAIRN_ADDR="$CAIRN_ADVERTISE_ADDR"
                    {{- if .Values.tls.secretName }}
                    export CAIRN_TLS_CA_FILE=/etc/cairn/tls/ca.crt
                    export CAIRN_TLS_CERT_FILE=/etc/cairn/tls/tls.crt CAIRN_TLS_KEY_FILE=/etc/cairn/tls/tls.key
                    {{- end }}
                    {{- if .Values.passwords.secretName }}
                    export CAIRN_USER=admin CAIRN_PASSWORD_FILE=/etc/cairn/admin/{{ .Values.passwords.key }}
                    {{- if not .Values.tls.secretName }}
                    export CAIRN_ALLOW_PLAINTEXT_CREDENTIALS=true
                    {{- end }}
                    {{- end }}
                    export lease='--lease {{ min (add .Values.terminationGracePeriodSeconds 30) 3600 }}s'
                    timeout {{ .Values.mayStopSeconds }} sh -c '
                      until said=$(cairn cluster may-stop "$CAIRN_NODE_NAME" $lease --timeout 5 2>&1); do
                        case $said in *"not permitted"* | *--lease*) [ "$lease" ] || exit; lease= ;; esac
                        sleep 1
                      done' || true
          {{- end }}
          {{- $resources := deepCopy (.Values.resources | default dict) }}
          {{- $memory := pick ($resources.requests | default dict) "memory" }}
          resources: {{- toYaml (merge $resources (dict "limits" $memory)) | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/cairn }
            - { name: configuration, mountPath: /etc/cairn/cairn.yaml, subPath: cairn.yaml }
            {{- if .Values.tls.secretName }}
            - { name: tls, mountPath: /etc/cairn/tls, readOnly: true }
            {{- end }}
            {{- if .Values.tls.peerSecretName }}
            - { name: peer-tls, mountPath: /etc/cairn/peer-tls, readOnly: true }
            {{- end }}
            {{- if .Values.passwords.secretName }}
            - { name: admin, mountPath: /etc/cairn/admin, readOnly: true }
            {{- end }}
            {{- if .Values.policy.secretName }}
            - { name: policy, mountPath: /etc/cairn/policy, readOnly: true }
            {{- end }}
            {{- if .Values.oidc.secretName }}
            - { name: oidc, mountPath: /etc/cairn/oidc, readOnly: true }
            {{- end }}
            {{- if .Values.archive.secretName }}
            - { name: archive, mountPath: /etc/cairn/archive, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: configuration
          configMap: { name: {{ include "cairn.name" . }} }
        {{- if .Values.tls.secretName }}
        - name: tls
          secret: { secretName: {{ .Values.tls.secretName }}, defaultMode: 0440 }
        {{- end }}
        {{- if .Values.tls.peerSecretName }}
        - name: peer-tls
          secret: { secretName: {{ .Values.tls.peerSecretName }}, defaultMode: 0440 }
        {{- end }}
        {{- if .Values.passwords.secretName }}
        - name: admin
          secret: { secretName: {{ .Values.passwords.secretName }}, defaultMode: 0440 }
        {{- end }}
        {{- if .Values.policy.secretName }}
        - name: policy
          secret: { secretName: {{ .Values.policy.secretName }}, defaultMode: 0440 }
        {{- end }}
        {{- if .Values.oidc.secretName }}
        - name: oidc
          secret: { secretName: {{ .Values.oidc.secretName }}, defaultMode: 0440 }
        {{- end }}
        {{- if .Values.archive.secretName }}
        - name: archive
          secret: { secretName: {{ .Values.archive.secretName }}, defaultMode: 0440 }
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "cairn.selector" . | nindent 14 }}
        {{- with .Values.zones.topologyKey }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: {{ $.Values.zones.whenUnsatisfiable }}
          labelSelector:
            matchLabels: {{- include "cairn.selector" $ | nindent 14 }}
        {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- else }}
      # The scheduler ignores both constraints above for machines without a zone.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "cairn.selector" $ | nindent 20 }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
