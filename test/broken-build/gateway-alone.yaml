name: gateway-alone
seconds: 8
sets: 1
layout: split
arbiters: 1
# The limit is a multiple of the usual latency, so the load must not saturate a small machine.
workload:
  users: 24
  messagesPerSecond: 30
  groups: 0
  backends: 0
  editsPerSecond: 0
  signInsPerSecond: 0
  filesPerSecond: 0
  sink: false
faults:
  - { do: kill, target: node s1-t2, at: 2, seconds: 5 }
expect: { connectedTimes: 5 }
