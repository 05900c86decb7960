# The containers of this machine, instead of install.sh. See docs/operate/containers.md of ringset.
name: ringset

x-node: &node
  image: ringset:{{version}}
  # Nodes connect to the addresses of the machines.
  network_mode: host
  restart: unless-stopped
  stop_grace_period: 20s
  environment: { RINGSET_SUPERVISOR: compose }
  env_file: [{{environmentFiles}}]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits: &ulimits { nofile: 262144 }
  logging: &logging { driver: json-file, options: { max-size: 50m, max-file: "5" } }
  volumes:
{{volumes}}
    - ./cluster.yaml:/etc/ringset/cluster.yaml:ro
    - ./revisions:/etc/ringset/revisions:ro
    - ./secrets:/etc/ringset/secrets:ro

services:
{{services}}
  proxy:
    image: nginx:1.28
    command: [sh, /etc/ringset/proxy/proxy.sh]
    network_mode: host
    restart: unless-stopped
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, KILL, NET_BIND_SERVICE, SETGID, SETUID]
    security_opt: ["no-new-privileges:true"]
    ulimits: *ulimits
    logging: *logging
    volumes:
      - ./proxy:/etc/ringset/proxy:ro
  node-exporter:
    image: prom/node-exporter:v1.9.1
    command: [--path.rootfs=/host, "--web.listen-address=127.0.0.1:{{exporterPort}}"]
    network_mode: host
    pid: host
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    logging: *logging
    volumes:
      - /:/host:ro,rslave

volumes:
  data:
