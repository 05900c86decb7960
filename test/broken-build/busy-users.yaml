name: busy-users
seconds: 12
workload: { users: 16, messagesPerSecond: 600 }
# The rate is close to the limit of two slow CPUs.
expect: { ackMs: 5000, deliveryMs: 5000, readMs: 5000 }
