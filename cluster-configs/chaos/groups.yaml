name: groups
topic: clients
about: 300 users write in 30 groups while gateways and leaders are killed and a set is added.
seconds: 400
leastSeconds: 120
untilDone: true
byNameOnly: true
workload:
  users: 300
  messagesPerSecond: 20
  groups: 30
  groupOperationsPerSecond: 20
faults:
  - { do: kill, target: leader of any, at: 10, every: 40, times: 3, seconds: 10 }
  - { do: kill, target: transfer of any, at: 30, every: 40, times: 3, seconds: 2 }
  - { do: addSet, at: 35 }
