name: reconnect-herd
topic: clients
proves: When hundreds of users lose their gateways at once, all reconnect and receive every message.
seconds: 30
workload: { users: 250, secondDevices: 0.2, messagesPerSecond: 60 }
faults:
  - { do: cut, from: all of s1, to: clients, at: 3, seconds: 8 }
  - { do: kill, target: transfer of any, at: 18, seconds: 2 }
