name: transfer-crash
topic: processes
about: Gateways are killed repeatedly.
seconds: 38
workload: { users: 60, secondDevices: 0.5 }
arbiters: 1
faults:
  # This fault outlasts the liveness bound.
  - { do: kill, target: transfer of any, at: 2, seconds: 10 }
  - { do: kill, target: transfer of any, at: 17, every: 6, seconds: 2 }
# The lease of a gateway lasts 10 s.
expect: { errors: 0, wrongOnlineMs: 12000, usersBackMs: 2000 }
