name: gateway-alone
seconds: 8
sets: 1
layout: split
workload: { users: 24, messagesPerSecond: 100 }
faults:
  - { do: kill, target: node s1-t2, at: 2, seconds: 5 }
expect: { connectedTimes: 5 }
