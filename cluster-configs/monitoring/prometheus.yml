# Scrapes the cluster of ../local.yaml. A deployment has its own file, in its folder monitoring.
# See docs/operate/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # The rule RingsetNodeDown depends on this name.
  - job_name: ringset
    static_configs:
      - targets:
          - 127.0.0.1:7041
          - 127.0.0.1:7042
          - 127.0.0.1:7043
          - 127.0.0.1:7048
          - 127.0.0.1:7049
          - 127.0.0.1:7141
          - 127.0.0.1:7142
          - 127.0.0.1:7143
          - 127.0.0.1:7241
          - 127.0.0.1:7242
          - 127.0.0.1:7243
