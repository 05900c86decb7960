name: near-sites
seconds: 5
roundTripMs: 2
workload: { users: 12, messagesPerSecond: 20 }
