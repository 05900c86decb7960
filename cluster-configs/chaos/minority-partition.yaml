name: minority-partition
topic: network
proves: A leader in a minority partition steps down, and the majority elects another one within 0.8 s. Entries that only the minority has are not acknowledged.
seconds: 30
# Where routers and arbiters share machines, two cuts at once would leave no majority.
faults:
  - { do: cut, target: minority of any, every: 9, seconds: 5, alone: true }
  - { do: cut, target: minority of arbiter, at: 2, seconds: 6, alone: true }
expect: { firstAckMs: 800 }
