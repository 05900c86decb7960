{{- $name := printf "%s-proxy" .Release.Name }}
{{- $labels := include "ringset.labels" (list . "proxy") }}
{{- range $i := until (int .Values.replicas) }}
# An address of one pod that stays when the pod is replaced. A gateway that stops must still be
# reachable, because it redirects its clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $i }}
  labels: {{- include "ringset.labels" (list $ "node") | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-{{ $i }}
  ports:
    - { name: entry, port: 7080 }
    - { name: api, port: 7090 }
    - { name: monitor, port: 7041 }
    {{- range until (int $.Values.sets) }}
    - { name: gateway-s{{ add1 . }}, port: {{ add 7131 . }} }
    {{- if $.Values.mqtt }}
    - { name: mqtt-s{{ add1 . }}, port: {{ add 7251 . }} }
    {{- end }}
    {{- if $.Values.tcp }}
    - { name: tcp-s{{ add1 . }}, port: {{ add 7201 . }} }
    {{- end }}
    {{- end }}
---
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
data:
  nginx.conf: | {{- include "ringset.nginx" . | nindent 4 }}
  {{- (.Files.Glob "files/*.sh").AsConfig | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: {{ .Values.proxy.replicas }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
      annotations:
        checksum/config: {{ print (include "ringset.nginx" .) (.Files.Glob "files/*.sh").AsConfig | sha256sum }}
    spec:
      automountServiceAccountToken: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      securityContext: {{- include "ringset.podSecurity" . | nindent 8 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- $labels | nindent 14 }}
      containers:
        - name: nginx
          image: {{ .Values.proxy.image | quote }}
          command: [sh, /etc/ringset/proxy/proxy.sh]
          ports:
            - { name: https, containerPort: 8443 }
            {{- if .Values.mqtt }}
            - { name: mqtts, containerPort: 8883 }
            {{- end }}
          readinessProbe: { tcpSocket: { port: https } }
          resources: {{ toJson .Values.proxy.resources }}
          securityContext: {{- include "ringset.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - { name: files, mountPath: /etc/ringset/proxy, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: files
          projected:
            sources:
              - configMap: { name: {{ $name }} }
              - secret:
                  name: {{ .Values.secretName }}
                  items: [{ key: ca.pem, path: ca.pem }]
              - secret:
                  name: {{ .Values.proxy.tlsSecretName }}
                  items:
                    - { key: tls.crt, path: public/tls.crt }
                    - { key: tls.key, path: public/tls.key }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
  annotations: {{ toJson .Values.proxy.serviceAnnotations }}
spec:
  type: {{ .Values.proxy.serviceType }}
  {{- if ne .Values.proxy.serviceType "ClusterIP" }}
  # Keeps the addresses of users.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{- $labels | nindent 4 }}
  ports:
    - name: https
      port: {{ regexFind ":[0-9]+$" .Values.publicUrl | trimPrefix ":" | default 443 }}
      targetPort: https
    {{- if .Values.mqtt }}
    - { name: mqtts, port: 8883, targetPort: mqtts }
    {{- end }}
    {{- range $i := until (ternary 0 (int .Values.replicas) (not .Values.tcp)) }}
    {{- range until (int $.Values.sets) }}
    - { name: tls-s{{ add1 . }}-t{{ add1 $i }}, port: {{ include "ringset.tcpPort" (list $i .) }} }
    {{- end }}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
