{{- include "cairn.defaults" . }}
{{- if and (has .Values.service.type (list "LoadBalancer" "NodePort")) (not .Values.tls.secretName) }}
{{- fail (printf "service.type=%s requires tls.secretName: without TLS, anyone who reaches the port can act as a node and read all records. To try the cluster from outside, use `kubectl port-forward`." .Values.service.type) }}
{{- end -}}
# For clients: any node that is ready takes any request.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cairn.name" . }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "cairn.selector" . | nindent 4 }}
  ports:
    - { name: rpc, port: 8400, targetPort: rpc }
    {{- if .Values.kafkaGateway.port }}
    - { name: kafka, port: {{ .Values.kafkaGateway.port }}, targetPort: kafka }
    {{- end }}
---
# Gives each node a name, from its start: nodes that are not ready have to find each other to become so.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cairn.nodes" . }}
  labels:
    {{- include "cairn.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "cairn.selector" . | nindent 4 }}
  ports:
    - { name: rpc, port: 8400, targetPort: rpc }
    - { name: gossip, port: 8401, targetPort: gossip }
    - { name: gossip-udp, port: 8401, targetPort: gossip-udp, protocol: UDP }
