name: minority-partition
topic: network
about: A leader is cut off in a minority partition.
seconds: 30
# Where routers and arbiters share machines, two cuts at once would leave no majority.
faults:
  - { do: cut, target: minority of any, every: 9, seconds: 5, alone: true }
  - { do: cut, target: minority of arbiter, at: 2, seconds: 6, alone: true }
expect: { firstAckMs: 800 }
