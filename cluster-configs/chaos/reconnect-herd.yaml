name: reconnect-herd
topic: clients
about: Hundreds of WebSocket users lose their gateways at once.
seconds: 34
workload: { users: 250, webSocket: true, secondDevices: 0.2, messagesPerSecond: 60 }
faults:
  - { do: cut, from: all of s1, to: clients, at: 3, seconds: 8 }
  - { do: kill, target: leader of any, at: 16, seconds: 1 }
  - { do: kill, target: transfer of any, at: 22, seconds: 10 }
