name: gateway-freeze
topic: processes
proves: Users of a gateway that is frozen for longer than its lease reconnect, and are online again.
seconds: 22
leastSeconds: 22
faults:
  - { do: pause, target: transfer of any, at: 1, seconds: 13 }
