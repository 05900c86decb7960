name: hand-over
seconds: 60
untilDone: true
workload: { users: 12, messagesPerSecond: 20 }
faults:
  - { do: handOver, target: leader of s1, at: 1 }
