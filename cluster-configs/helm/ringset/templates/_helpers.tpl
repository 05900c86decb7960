{{/* Takes (list $ COMPONENT). */}}
{{- define "ringset.labels" -}}
app.kubernetes.io/name: ringset
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "ringset.podSecurity" -}}
runAsNonRoot: true
runAsUser: 1000
runAsGroup: 1000
fsGroup: 1000
fsGroupChangePolicy: OnRootMismatch
seccompProfile: { type: RuntimeDefault }
{{- end }}

{{- define "ringset.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end }}

{{/* machine, set or gateway. A release keeps its layout, because each node has its own data. */}}
{{- define "ringset.processes" -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if $installed }}
{{- $kept := dig "metadata" "labels" "ringset/processes" "machine" (first $installed.spec.volumeClaimTemplates) }}
{{- if ne $kept (.Values.processes | default $kept) }}
{{- fail (printf "this release has `processes: %s`; for another layout, restore a backup into a new release" $kept) }}
{{- end }}
{{- $kept }}
{{- else if .Values.processes }}{{ .Values.processes }}
{{- else if ge (int .Values.cores) 8 }}gateway
{{- else if ge (int .Values.cores) 4 }}set
{{- else }}machine
{{- end }}
{{- end }}

{{/* The nodes of each pod, as in `ringset deploy init`. `routers` and `gateways` are indexes of sets. */}}
{{- define "ringset.podNodes" -}}
{{- $processes := include "ringset.processes" . }}
{{- $sets := until (int .Values.sets) }}
{{- $shared := ternary $sets list (eq $processes "machine") | toJson }}
- { suffix: "", peer: 7001, control: 7011, monitor: 7041, routers: {{ $shared }}, gateways: {{ $shared }} }
{{- range ternary list $sets (eq $processes "machine") }}
- { suffix: "-s{{ add1 . }}", peer: {{ add 7401 . }}, control: {{ add 7501 . }}, monitor: {{ add 7601 . }}, routers: [{{ . }}], gateways: [{{ if eq $processes "set" }}{{ . }}{{ end }}] }
{{- if eq $processes "gateway" }}
- { suffix: "-s{{ add1 . }}-gateway", peer: {{ add 7451 . }}, control: {{ add 7551 . }}, monitor: {{ add 7651 . }}, routers: [], gateways: [{{ . }}] }
{{- end }}
{{- end }}
{{- end }}

{{/* The public port of a gateway for TCP, from the indexes of its pod and its set. */}}
{{- define "ringset.tcpPort" -}}
{{ add 10101 (mul 100 (first .)) (last .) }}
{{- end }}

{{/* The configuration before `.Values.config` is merged into it. */}}
{{- define "ringset.topology" -}}
{{- $name := .Release.Name }}
{{- $nodes := include "ringset.podNodes" . | fromYamlArray }}
{{- $everywhere := ternary "::" "0.0.0.0" (contains ":" (toJson .Values.proxy.networks)) }}
cluster:
  name: {{ $name | quote }}
  origins: [{{ .Values.publicUrl | quote }}]
  proxies: {{ toJson .Values.proxy.networks }}
entry:
  publicUrl: {{ .Values.publicUrl | quote }}
  trustedProxies: {{ toJson .Values.proxy.networks }}
  signIn: accounts
limits:
  storedBytesPerUser: 268435456
backup:
  to: /var/lib/ringset/repository
events:
  keepMs: 86400000
tls:
  useNodeCertificate: true
sets:
{{- range until (int .Values.sets) }}
  - id: s{{ add1 . }}
{{- end }}
nodes:
{{- range $i := until (int .Values.replicas) }}
{{- $replica := add1 $i }}
{{- $join := ge $i (int $.Values.founders) }}
{{- range $node := $nodes }}
  - id: {{ $name }}-{{ $i }}{{ .suffix }}
    host: {{ $name }}-{{ $i }}.{{ $name }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
    listenHost: {{ $everywhere | quote }}
    zone: pod-{{ $i }}
    peerPort: {{ .peer }}
    controlPort: {{ .control }}
    monitorPort: {{ .monitor }}
    {{- /* The probes come from outside the pod. The NetworkPolicy keeps others out. */}}
    monitorHost: {{ $everywhere | quote }}
    roles:
      {{- if not .suffix }}
      - { role: arbiter, replica: {{ $replica }}, join: {{ $join }} }
      - { role: entry, id: e{{ $replica }}, httpPort: 7080 }
      - { role: api, id: api{{ $replica }}, httpPort: 7090, grpcPort: 7091 }
      {{- end }}
      {{- range $s := until (int $.Values.sets) }}
      {{- $set := printf "s%d" (add1 $s) }}
      {{- if has (float64 $s) $node.routers }}
      - { role: router, set: {{ $set }}, replica: {{ $replica }}, join: {{ $join }} }
      {{- end }}
      {{- if has (float64 $s) $node.gateways }}
      - { role: logic, id: {{ $set }}-l{{ $replica }}, set: {{ $set }} }
      - role: transfer
        id: {{ $set }}-t{{ $replica }}
        set: {{ $set }}
        wsPort: {{ add 7131 $s }}
        wsAddress: {{ replace "https://" "wss://" $.Values.publicUrl }}/gateway/{{ $set }}-t{{ $replica }}
        {{- if $.Values.mqtt }}
        mqttPort: {{ add 7251 $s }}
        mqttAddress: mqtts://{{ (urlParse $.Values.publicUrl).hostname }}:8883
        {{- end }}
        {{- if $.Values.tcp }}
        tcpPort: {{ add 7201 $s }}
        tcpAddress: tls://{{ (urlParse $.Values.publicUrl).hostname }}:{{ include "ringset.tcpPort" (list $i $s) }}
        {{- end }}
        {{- if lt $i (len $.Values.relays.hosts) }}
        relayPort: {{ add 7301 $s }}
        relayAddress: {{ index $.Values.relays.hosts $i }}:{{ add 7301 $s }}
        {{- end }}
      {{- end }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* What all containers with ringset have in common. */}}
{{- define "ringset.container" -}}
image: {{ .Values.image | quote }}
env:
  - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
  - { name: RINGSET_DATA, value: /var/lib/ringset }
  - { name: RINGSET_SECRETS, value: /etc/ringset/secrets }
  - { name: RINGSET_CREDENTIAL, value: /etc/ringset/secrets/credential }
  - { name: RINGSET_SUPERVISOR, value: kubernetes }
  {{- range .Values.extraEnv }}
  - {{ toJson . }}
  {{- end }}
securityContext: {{- include "ringset.containerSecurity" . | nindent 2 }}
volumeMounts:
  - { name: data, mountPath: /var/lib/ringset }
  - { name: config, mountPath: /etc/ringset/config, readOnly: true }
  - { name: secrets, mountPath: /etc/ringset/secrets, readOnly: true }
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* Refuses an upgrade that changes a field which was fixed at the first start. */}}
{{- define "ringset.checkFixedFields" -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace .Release.Name }}
{{- if and $installed (not (.Values.restore).backup) }}
{{- $before := (index $installed.data "cluster.yaml" | fromYaml).cluster }}
{{- $after := (include "ringset.config" . | fromYaml).cluster }}
{{- range $field, $default := dict "name" "" "slotCount" 1024 "tenants" list }}
{{- if ne (dig $field $default $before | toJson) (dig $field $default $after | toJson) }}
{{- fail (printf "`cluster.%s` was fixed at the first start, so a change would have no effect; to undo an earlier change, first correct the ConfigMap" $field) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "ringset.config" -}}
{{ mergeOverwrite (include "ringset.topology" . | fromYaml) .Values.config | toYaml }}
{{- end }}

{{/* As the file of `ringset deploy init`. nginx resolves the Service of each pod at its start. */}}
{{- define "ringset.nginx" -}}
{{- $connections := min 65535 (dig "limits" "connectionsPerAddress" 10000 .Values.config) }}
{{- $hasIpv6 := contains ":" (toJson .Values.proxy.networks) }}
{{- $hasFailover := gt (int .Values.replicas) 1 }}
{{- $rate := dig "limits" "requestsPerSecondPerAddress" 300 .Values.config | int | toString }}
{{- /* Behind an ingress controller, all users have the address of its pod. */}}
{{- $exempt := "" }}
{{- range ternary .Values.proxy.networks list (eq .Values.proxy.serviceType "ClusterIP") }}
{{- $exempt = printf "%s\n    %s 1;" $exempt . }}
{{- end -}}
# Nodes that know the drained zones:{{ range until (int .Values.replicas) }} http://{{ $.Release.Name }}-{{ . }}:7041/drained{{ end }}
worker_processes 2;
pid /tmp/nginx.pid;
error_log stderr warn;
events { worker_connections 65536; }
http {
  access_log off;
  server_tokens off;
  {{- range list "client_body" "proxy" "fastcgi" "scgi" "uwsgi" }}
  {{ . }}_temp_path /tmp/{{ . }};
  {{- end }}
{{ .Files.Get "files/limit-zones.conf" | replace "{{exemptNetworks}}" $exempt | replace "{{requestsPerSecond}}" $rate }}
  map $http_upgrade $ringset_connection { default upgrade; "" ""; }
  upstream entry {
    keepalive 256;
    keepalive_timeout {{ ternary 1 20 $hasFailover }}s;
    {{- range until (int .Values.replicas) }}
    server {{ $.Release.Name }}-{{ . }}:7080; # node {{ $.Release.Name }}-{{ . }}
    server {{ $.Release.Name }}-{{ . }}:7080 backup max_fails=0; # node {{ $.Release.Name }}-{{ . }}
    {{- end }}
  }
  upstream sync {
    hash $http_authorization consistent;
    keepalive 256;
    keepalive_timeout {{ ternary 1 20 $hasFailover }}s;
    {{- range until (int .Values.replicas) }}
    server {{ $.Release.Name }}-{{ . }}:7090 max_fails=0; # node {{ $.Release.Name }}-{{ . }}
    {{- end }}
  }
  upstream api {
    keepalive 256;
    keepalive_timeout {{ ternary 1 20 $hasFailover }}s;
    {{- range until (int .Values.replicas) }}
    server {{ $.Release.Name }}-{{ . }}:7090; # node {{ $.Release.Name }}-{{ . }}
    server {{ $.Release.Name }}-{{ . }}:7090 backup max_fails=0; # node {{ $.Release.Name }}-{{ . }}
    {{- end }}
  }
  {{- range $i := until (int .Values.replicas) }}
  {{- range $s := until (int $.Values.sets) }}
  upstream gateway_s{{ add1 $s }}-t{{ add1 $i }} {
    server {{ $.Release.Name }}-{{ $i }}:{{ add 7131 $s }};
    keepalive 1024;
    keepalive_requests 100000;
    keepalive_timeout 20s;
  }
  {{- end }}
  {{- end }}
  server {
    listen 8443 ssl http2;{{ if $hasIpv6 }} listen [::]:8443 ssl http2;{{ end }}
    http2_max_concurrent_streams 256;
    ssl_certificate public/tls.crt;
    ssl_certificate_key public/tls.key;
    ssl_protocols TLSv1.2 TLSv1.3;
    ssl_session_cache shared:sessions:16m;
{{ .Files.Get "files/limits.conf" | replace "{{bufferedPerAddress}}" (toString (max 1000 (div (add 4 $connections) 5))) | replace "{{connectionsPerAddress}}" (toString $connections) | replace "{{requestsPerSecond}}" $rate }}
    proxy_ssl_protocols TLSv1.3;
    proxy_ssl_verify on;
    proxy_ssl_trusted_certificate ca.pem;
    proxy_ssl_name node.ringset.internal;
    proxy_connect_timeout {{ ternary 2 10 $hasFailover }}s;
    proxy_http_version 1.1;
    proxy_set_header Host $http_host;
    proxy_set_header X-Forwarded-For $remote_addr;
    proxy_set_header Connection "";
    location / {
      proxy_pass https://entry;
      proxy_read_timeout 20s;
    }
    location /v1/files/ {
      proxy_pass https://entry;
      send_timeout 60s;
      proxy_read_timeout 120s;
      if ($request_method = PUT) {
        rewrite ^ /ringset-upload last;
      }
    }
    location = /ringset-upload {
      internal;
      proxy_pass https://entry$request_uri;
      client_body_timeout 60s;
      # By HTTP/2, an upload sends this much in each round trip. It stays in memory until the end.
      client_body_buffer_size 512k;
      limit_conn ringset_uploads 200;
      proxy_read_timeout 120s;
    }
    location = /v1/files { proxy_pass https://entry; }
    location /api/ {
      proxy_pass https://api/;
      proxy_read_timeout 60s;
    }
    location ~ ^/api/v1/(sync|events)$ {
      rewrite ^/api(.*) $1 break;
      proxy_pass https://sync;
      proxy_read_timeout 320s;
      proxy_next_upstream error http_503 timeout non_idempotent;
      proxy_next_upstream_tries 2;
      # A retry needs the body, which stays in memory.
      proxy_request_buffering on;
      client_max_body_size 32k;
      # nginx would log each larger body as an error, before any limit applies.
      error_log stderr crit;
      client_body_buffer_size 64k;
      error_page 502 504 = @ringset_any_server;
      error_page 503 = @ringset_unavailable;
      error_page 400 413 /ringset-refused;
      error_page 429 = @ringset_limited;
    }
    # Only this upstream has the servers of drained zones, as its last resort.
    location @ringset_any_server {
      proxy_pass https://api;
      proxy_read_timeout 320s;
      error_page 502 503 504 = @ringset_unavailable;
    }
    # No server has answered. An EventSource never connects again after any status but 200.
    location @ringset_unavailable {
      default_type text/event-stream;
      if ($http_accept ~ text/event-stream) {
        return 200 "retry: 1000\n\n";
      }
      return 503;
    }
    location /gateway/ {
      proxy_read_timeout {{ add 60 (div (dig "presence" "heartbeatMaxMs" 300000 .Values.config) 500) }}s;
      proxy_set_header Host $http_host;
      proxy_set_header X-Forwarded-For $remote_addr;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection $ringset_connection;
      {{- range $i := until (int .Values.replicas) }}
      {{- range $s := until (int $.Values.sets) }}
      location = /gateway/s{{ add1 $s }}-t{{ add1 $i }} { proxy_pass https://gateway_s{{ add1 $s }}-t{{ add1 $i }}; }
      {{- end }}
      {{- end }}
      return 404;
    }
  }
}
{{- if or .Values.mqtt .Values.tcp }}
stream {
  limit_conn_zone $binary_remote_addr zone=mqtt_addresses:16m;
  limit_conn mqtt_addresses {{ $connections }};
  limit_conn_log_level info;
  ssl_certificate public/tls.crt;
  ssl_certificate_key public/tls.key;
  ssl_protocols TLSv1.2 TLSv1.3;
  ssl_handshake_timeout 10s;
  # The gateways limit the rate of connections, by the address in this header.
  proxy_protocol on;
  proxy_ssl on;
  proxy_ssl_protocols TLSv1.3;
  proxy_ssl_verify on;
  proxy_ssl_trusted_certificate ca.pem;
  proxy_ssl_name node.ringset.internal;
  proxy_connect_timeout 2s;
  proxy_timeout 2d;
  {{- if .Values.mqtt }}
  upstream mqtt {
    {{- range $i := until (int .Values.replicas) }}
    {{- range until (int $.Values.sets) }}
    server {{ $.Release.Name }}-{{ $i }}:{{ add 7251 . }}; # node {{ $.Release.Name }}-{{ $i }}
    server {{ $.Release.Name }}-{{ $i }}:{{ add 7251 . }} backup max_fails=0; # node {{ $.Release.Name }}-{{ $i }}
    {{- end }}
    {{- end }}
  }
  server {
    listen 8883 ssl so_keepalive=on;{{ if $hasIpv6 }} listen [::]:8883 ssl so_keepalive=on;{{ end }}
    proxy_pass mqtt;
  }
  {{- end }}
  {{- range $i := until (ternary 0 (int .Values.replicas) (not .Values.tcp)) }}
  {{- range until (int $.Values.sets) }}
  {{- $port := include "ringset.tcpPort" (list $i .) }}
  server {
    listen {{ $port }} ssl so_keepalive=on;{{ if $hasIpv6 }} listen [::]:{{ $port }} ssl so_keepalive=on;{{ end }}
    proxy_pass {{ $.Release.Name }}-{{ $i }}:{{ add 7201 . }};
  }
  {{- end }}
  {{- end }}
}
{{- end }}
{{- end }}
