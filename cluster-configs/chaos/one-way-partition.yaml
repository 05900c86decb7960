name: one-way-partition
topic: network
about: A leader can only send, or only receive.
seconds: 58
# Each cut outlasts the liveness bound. The last one silences a gateway, which adds a heartbeat.
faults:
  - { do: cutOneWay, from: leader of any, to: followers of any, at: 2, seconds: 11 }
  - { do: cutOneWay, from: followers of any, to: leader of any, at: 17, seconds: 11 }
  - { do: cutOneWay, from: leader of s1, at: 32, seconds: 22 }
expect: { firstAckMs: 800 }
