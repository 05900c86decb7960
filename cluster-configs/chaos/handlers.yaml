name: handlers
topic: clients
proves: With a dead endpoint, a crash loop, and frozen instances and gateways, no request without a key runs twice, and the service recovers.
seconds: 25
leastSeconds: 16
workload: { handlerRequestsPerSecond: 20 }
faults:
  - { do: kill, target: transfer of any, at: 3, seconds: 1, alone: true }
  - { do: pause, target: transfer of any, at: 10, seconds: 6, alone: true }
