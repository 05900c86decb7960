name: gateway-alone
seconds: 8
sets: 1
layout: split
arbiters: 1
workload: { users: 24, messagesPerSecond: 50 }
faults:
  - { do: kill, target: node s1-t2, at: 2, seconds: 5 }
expect: { connectedTimes: 5 }
