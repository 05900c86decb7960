name: minority-partition
topic: network
about: A leader is cut off in a minority partition.
seconds: 48
# Where routers and arbiters share machines, two cuts at once would leave no majority.
faults:
  - { do: cut, target: minority of arbiter, at: 1, seconds: 10, alone: true }
  - { do: cut, target: minority of any, at: 13, seconds: 5, alone: true }
  # This cut outlasts the liveness bound, including a heartbeat.
  - { do: cut, target: minority of any, at: 21, seconds: 22, alone: true }
expect: { firstAckMs: 800 }
