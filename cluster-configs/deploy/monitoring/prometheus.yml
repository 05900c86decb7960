# Scrapes all nodes and machines of the cluster {{name}}. `ringset deploy` rewrites this folder.
# Prometheus follows changes of nodes.json and hosts.json without a reload.
# See docs/operate/monitoring.md of ringset.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # The alert rules depend on this name.
  - job_name: ringset
    # The targets and the metrics have the same labels `cluster` and `node`.
    honor_labels: true
    file_sd_configs:
      - files: [nodes.json]
    scheme: https
    tls_config: &tls
      ca_file: ca.pem
      cert_file: client.pem
      key_file: client.pem
      server_name: {{serverName}}

  - job_name: ringset-hosts
    file_sd_configs:
      - files: [hosts.json]
    scheme: https
    tls_config: *tls
