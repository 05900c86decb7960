name: hand-over
seconds: 60
untilDone: true
arbiters: 1
workload: { users: 12, messagesPerSecond: 20 }
faults:
  - { do: handOver, target: leader of s1, at: 1 }
