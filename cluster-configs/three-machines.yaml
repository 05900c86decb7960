# Three machines with one process each: the layout for a small installation. Each process has an
# arbiter, an entry point, and a router, a gateway and a logic of each set. Each machine leads one
# set. If one of them fails, the cluster continues after a few hundred milliseconds.
#
# This file runs on one machine. For three, `ringset deploy init --sets 3` writes a configuration
# with the same layout: see docs/operate/three-machines.md.
cluster:
  name: three-machines

# Users sign in with a name and no password. Only possible on loopback.
entry:
  signIn: demo

# The event journal, for `ringset app events list`, keeps one day.
events:
  keepMs: 86400000

sets:
  - id: s1
  - id: s2
  - id: s3

nodes:
  - id: m1
    host: 127.0.0.1
    zone: machine-1
    peerPort: 7001
    controlPort: 7011
    monitorPort: 7041
    roles:
      - { role: arbiter, replica: 1 }
      - { role: entry, id: e1, httpPort: 7080 }
      - { role: api, id: api1, httpPort: 7090, grpcPort: 7091 }
      - { role: router, set: s1, replica: 1 }
      - { role: transfer, id: s1-t1, set: s1, tcpPort: 7121, wsPort: 7131, mqttPort: 7151 }
      - { role: logic, id: s1-l1, set: s1 }
      - { role: router, set: s2, replica: 1 }
      - { role: transfer, id: s2-t1, set: s2, tcpPort: 7221, wsPort: 7231, mqttPort: 7251 }
      - { role: logic, id: s2-l1, set: s2 }
      - { role: router, set: s3, replica: 1 }
      - { role: transfer, id: s3-t1, set: s3, tcpPort: 7321, wsPort: 7331, mqttPort: 7351 }
      - { role: logic, id: s3-l1, set: s3 }
  - id: m2
    host: 127.0.0.1
    zone: machine-2
    peerPort: 7002
    controlPort: 7012
    monitorPort: 7042
    roles:
      - { role: arbiter, replica: 2 }
      - { role: entry, id: e2, httpPort: 7081 }
      - { role: api, id: api2, httpPort: 7092, grpcPort: 7093 }
      - { role: router, set: s1, replica: 2 }
      - { role: transfer, id: s1-t2, set: s1, tcpPort: 7122, wsPort: 7132, mqttPort: 7152 }
      - { role: logic, id: s1-l2, set: s1 }
      - { role: router, set: s2, replica: 2 }
      - { role: transfer, id: s2-t2, set: s2, tcpPort: 7222, wsPort: 7232, mqttPort: 7252 }
      - { role: logic, id: s2-l2, set: s2 }
      - { role: router, set: s3, replica: 2 }
      - { role: transfer, id: s3-t2, set: s3, tcpPort: 7322, wsPort: 7332, mqttPort: 7352 }
      - { role: logic, id: s3-l2, set: s3 }
  - id: m3
    host: 127.0.0.1
    zone: machine-3
    peerPort: 7003
    controlPort: 7013
    monitorPort: 7043
    roles:
      - { role: arbiter, replica: 3 }
      - { role: entry, id: e3, httpPort: 7082 }
      - { role: api, id: api3, httpPort: 7094, grpcPort: 7095 }
      - { role: router, set: s1, replica: 3 }
      - { role: transfer, id: s1-t3, set: s1, tcpPort: 7123, wsPort: 7133, mqttPort: 7153 }
      - { role: logic, id: s1-l3, set: s1 }
      - { role: router, set: s2, replica: 3 }
      - { role: transfer, id: s2-t3, set: s2, tcpPort: 7223, wsPort: 7233, mqttPort: 7253 }
      - { role: logic, id: s2-l3, set: s2 }
      - { role: router, set: s3, replica: 3 }
      - { role: transfer, id: s3-t3, set: s3, tcpPort: 7323, wsPort: 7333, mqttPort: 7353 }
      - { role: logic, id: s3-l3, set: s3 }
