name: gateway-freeze
topic: processes
about: A gateway is frozen for longer than its lease.
seconds: 26
leastSeconds: 26
faults:
  - { do: pause, target: transfer of any, at: 1, seconds: 20 }
