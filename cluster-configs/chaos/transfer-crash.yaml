name: transfer-crash
topic: processes
proves: Users of a failed gateway reconnect to another one within two seconds and receive every message.
seconds: 30
workload: { users: 60, secondDevices: 0.5 }
faults:
  - { do: kill, target: transfer of any, every: 6, seconds: 2 }
expect: { errors: 0, wrongOnlineMs: 10000, usersBackMs: 2000 }
