name: transfer-crash
topic: processes
about: Gateways are killed repeatedly.
seconds: 30
workload: { users: 60, secondDevices: 0.5 }
faults:
  - { do: kill, target: transfer of any, every: 6, seconds: 2 }
expect: { errors: 0, wrongOnlineMs: 10000, usersBackMs: 2000 }
