# Two sets of three nodes, three arbiters and two web servers: eleven small processes on this machine.
# If one of them fails, the cluster continues after a few hundred milliseconds.
cluster:
  name: local
  # Lets the console cut a node off. Leave it off in a cluster with real users.
  faultControl: true

# Users sign in with a name and no password. Only possible on loopback.
entry:
  signIn: demo

# The event journal, for `ringset app events list`, keeps one day.
events:
  keepMs: 86400000

sets:
  - id: s1
  - id: s2

nodes:
  - id: s1-a
    peerPort: 7101
    controlPort: 7111
    monitorPort: 7141
    roles:
      - { role: router, set: s1, replica: 1 }
      - { role: transfer, id: s1-t1, set: s1, tcpPort: 7121, wsPort: 7131, mqttPort: 7151 }
      - { role: logic, id: s1-l1, set: s1 }
  - id: s1-b
    peerPort: 7102
    controlPort: 7112
    monitorPort: 7142
    roles:
      - { role: router, set: s1, replica: 2 }
      - { role: transfer, id: s1-t2, set: s1, tcpPort: 7122, wsPort: 7132, mqttPort: 7152 }
      - { role: logic, id: s1-l2, set: s1 }
  - id: s1-c
    peerPort: 7103
    controlPort: 7113
    monitorPort: 7143
    roles:
      - { role: router, set: s1, replica: 3 }
  - id: s2-a
    peerPort: 7201
    controlPort: 7211
    monitorPort: 7241
    roles:
      - { role: router, set: s2, replica: 1 }
      - { role: transfer, id: s2-t1, set: s2, tcpPort: 7221, wsPort: 7231, mqttPort: 7251 }
      - { role: logic, id: s2-l1, set: s2 }
  - id: s2-b
    peerPort: 7202
    controlPort: 7212
    monitorPort: 7242
    roles:
      - { role: router, set: s2, replica: 2 }
      - { role: transfer, id: s2-t2, set: s2, tcpPort: 7222, wsPort: 7232, mqttPort: 7252 }
      - { role: logic, id: s2-l2, set: s2 }
  - id: s2-c
    peerPort: 7203
    controlPort: 7213
    monitorPort: 7243
    roles:
      - { role: router, set: s2, replica: 3 }
  - id: a1
    peerPort: 7001
    controlPort: 7011
    monitorPort: 7041
    roles:
      - { role: arbiter, replica: 1 }
  - id: a2
    peerPort: 7002
    controlPort: 7012
    monitorPort: 7042
    roles:
      - { role: arbiter, replica: 2 }
  - id: a3
    peerPort: 7003
    controlPort: 7013
    monitorPort: 7043
    roles:
      - { role: arbiter, replica: 3 }
  # The chat page, the console and the API keep their addresses when a replica is killed.
  - id: web1
    peerPort: 7008
    controlPort: 7018
    monitorPort: 7048
    roles:
      - { role: entry, id: e1, httpPort: 7080 }
      - { role: api, id: api1, httpPort: 7090, grpcPort: 7091 }
  - id: web2
    peerPort: 7009
    controlPort: 7019
    monitorPort: 7049
    roles:
      - { role: entry, id: e2, httpPort: 7081 }
