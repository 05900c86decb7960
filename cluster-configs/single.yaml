# Everything in one process, one copy of everything: for development, not for data you want to keep.
cluster:
  name: single

# Users sign in with a name and no password. Only possible on loopback.
entry:
  signIn: demo

# The event journal, for `ringset app events list`, keeps one day.
events:
  keepMs: 86400000

sets:
  - id: s1

nodes:
  - id: n1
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
