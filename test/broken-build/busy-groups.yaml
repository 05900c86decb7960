name: busy-groups
seconds: 8
arbiters: 1
workload: { users: 24, messagesPerSecond: 20, groups: 2, groupOperationsPerSecond: 30 }
