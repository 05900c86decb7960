# One process, and a relay without TLS through which all clients connect. See docs/operate/relays.md.
cluster:
  name: relayed
  relays:
    - { id: near, listenHost: 127.0.0.1, wsPort: 7531, tcpPort: 7521, plaintext: true }

entry:
  signIn: demo
  networks:
    - { cidr: 127.0.0.0/8, relays: [near] }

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
      - { role: transfer, id: s1-t1, set: s1, tcpPort: 7121, wsPort: 7131, relayPort: 7171 }
      - { role: logic, id: s1-l1, set: s1 }
