#!/bin/sh
# Runs node_exporter on loopback, under the name that it has on this system.
program=$(command -v prometheus-node-exporter || command -v node_exporter) || {
  echo 'node_exporter is not installed, so Prometheus gets no disk and network I/O of this machine' >&2
  exit 0
}
exec "$program" --web.listen-address=127.0.0.1:{{port}} --log.level=warn
