name: web-users
topic: clients
proves: Users who connect over WebSocket, as browsers do, receive every message while gateways and leaders fail.
seconds: 30
workload: { users: 60, webSocket: true, secondDevices: 0.5, reconnectsPerSecond: 2 }
faults:
  - { do: kill, target: transfer of any, every: 8, seconds: 2 }
  - { do: kill, target: leader of any, at: 6, every: 10, seconds: 1 }
expect: { errors: 0 }
