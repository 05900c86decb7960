name: arbiter-down
topic: outages
about: All arbiters are killed, and then the leader of a set.
seconds: 34
leastSeconds: 34 # so that the outage outlasts the liveness bound of deliveries
faults:
  - { do: kill, target: all of arbiter, at: 2, seconds: 30 }
  - { do: kill, target: leader of any, at: 4, seconds: 1 }
