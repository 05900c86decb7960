name: handlers
topic: clients
about: Handler instances and gateways crash and freeze.
seconds: 28
leastSeconds: 16
workload: { handlerRequestsPerSecond: 20 }
faults:
  - { do: kill, target: transfer of any, at: 3, seconds: 10, alone: true }
  - { do: pause, target: transfer of any, at: 16, seconds: 6, alone: true }
