{{- $name := .Release.Name }}
{{- $labels := include "ringset.labels" (list . "node") }}
{{- $processes := include "ringset.processes" . }}
{{- $isSplit := ne $processes "machine" }}
{{- $nodes := include "ringset.podNodes" . | fromYamlArray }}
{{- $config := include "ringset.config" . | fromYaml }}
{{- include "ringset.checkFixedFields" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
data:
  cluster.yaml: | {{- include "ringset.config" . | nindent 4 }}
---
# Gives each pod its name. Pods need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- $labels | nindent 4 }}
  ports:
    - { name: peer, port: 7001 }
    - { name: control, port: 7011 }
    - { name: monitor, port: 7041 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  # The first start of a group needs all its replicas.
  podManagementPolicy: Parallel
  {{- /* A restored pod is not ready without the others, so a rolling update would never end. */}}
  updateStrategy: { type: {{ ternary .Values.updateStrategy "OnDelete" (not (.Values.restore).backup) }} }
  minReadySeconds: 20
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
      annotations:
        checksum/config: {{ include "ringset.config" . | sha256sum }}
        kubectl.kubernetes.io/default-container: ringset
        prometheus.io/scrape: "true"
        {{- /* Without this annotation, Prometheus scrapes each port that a container declares. */}}
        {{- if not $isSplit }}
        prometheus.io/port: "7041"
        {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext: {{- include "ringset.podSecurity" . | nindent 8 }}
      {{- with .Values.topologyKey }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ . }}
              labelSelector:
                matchLabels: {{- $labels | nindent 18 }}
      {{- end }}
      {{- with .Values.restore }}
      {{- if .backup }}
      initContainers:
        - name: restore
          {{- include "ringset.container" $ | nindent 10 }}
          args:
            - restore
            - {{ .backup | quote }}
            - --label={{ required "`restore.label` is needed" .label }}
            - --node=$(POD_NAME)
            - --yes
            - --config=/etc/ringset/config/cluster.yaml
            {{- if .acceptUnsigned }}
            - --accept-unsigned
            {{- end }}
            {{- with .identityFile }}
            - {{ printf "--recovery-key=%s" . | quote }}
            {{- end }}
          resources: {{ toJson $.Values.resources }}
      {{- end }}
      {{- end }}
      containers:
        {{- range $nodes }}
        {{- $monitor := ternary "monitor" (printf "monitor-%v" .monitor) (not .suffix) }}
        - name: ringset{{ .suffix }}
          {{- include "ringset.container" $ | nindent 10 }}
          args: [node, run, $(POD_NAME){{ .suffix }}, --config, /etc/ringset/config/cluster.yaml]
          ports:
            {{- if not $isSplit }}
            - { name: peer, containerPort: 7001 }
            - { name: control, containerPort: 7011 }
            {{- end }}
            - { name: {{ $monitor }}, containerPort: {{ .monitor }} }
          startupProbe:
            httpGet: { path: /healthz, port: {{ $monitor }} }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /healthz, port: {{ $monitor }} }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: {{ $monitor }} }
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ ternary $.Values.resources $.Values.setResources (not .suffix) | toJson }}
        {{- end }}
        {{- if (default dict $config.backup).to }}
        - name: backup
          {{- include "ringset.container" . | nindent 10 }}
          args: [backup, run, --every, 24h, --config, /etc/ringset/config/cluster.yaml]
          resources: {{ toJson .Values.backupResources }}
        {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
        - name: secrets
          secret:
            secretName: {{ .Values.secretName }}
            defaultMode: 288 # 0440
            items:
              - { key: secret, path: secret }
              - { key: credential, path: credential }
              {{- if .Values.signBackups }}
              - { key: backup-signing.key, path: pki/backup-signing.key }
              {{- end }}
              {{- range $i := until (int .Values.replicas) }}
              {{- range $nodes }}
              {{- $file := printf "node-%s-%d%s.pem" $name $i .suffix }}
              - { key: {{ $file }}, path: pki/{{ $file }} }
              {{- end }}
              {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- if $isSplit }}
        # Records the layout in a field that Kubernetes does not allow to change.
        labels: { ringset/processes: {{ $processes }} }
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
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
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- $labels | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- $labels | nindent 14 }}
    - from:
        - podSelector:
            matchLabels: {{- include "ringset.labels" (list . "proxy") | nindent 14 }}
      ports:
        - { port: 7041 }
        - { port: 7080 }
        - { port: 7090 }
        - { port: 7131, endPort: {{ add 7130 .Values.sets }} }
        {{- if .Values.mqtt }}
        - { port: 7251, endPort: {{ add 7250 .Values.sets }} }
        {{- end }}
        {{- if .Values.tcp }}
        - { port: 7201, endPort: {{ add 7200 .Values.sets }} }
        {{- end }}
    {{- if .Values.relays.hosts }}
    - ports: [{ port: 7301, endPort: {{ add 7300 .Values.sets }} }]
    {{- end }}
    {{- with .Values.networkPolicy.backends }}
    - from: {{ toJson . }}
      ports: [{ port: 7001 }, { port: 7011 }, { port: 7091 }{{ if $isSplit }}, { port: 7401, endPort: 7600 }{{ end }}]
    {{- end }}
    {{- with .Values.networkPolicy.monitors }}
    - from: {{ toJson . }}
      ports: [{ port: 7041 }{{ if $isSplit }}, { port: 7601, endPort: 7700 }{{ end }}]
    {{- end }}
{{- end }}
