name: one-damaged-row
seconds: 5
arbiters: 1
workload: { users: 12, messagesPerSecond: 20 }
faults:
  - { do: damageRow, target: follower of s1, at: 1 }
