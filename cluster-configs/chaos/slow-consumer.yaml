name: slow-consumer
topic: clients
about: The clients of one gateway read very slowly.
seconds: 40
workload: { users: 30, secondDevices: 0.5, messagesPerSecond: 200 }
faults:
  - { do: bandwidth, from: transfer of s1, to: clients, at: 3, seconds: 20, bytesPerSecond: 3000 }
  - { do: bandwidth, from: transfer of s1, to: clients, at: 26, seconds: 8, bytesPerSecond: 500 }
expect: { untouchedMs: 500 }
