name: no-majority
seconds: 6
# The gateways keep running.
layout: split
# Not `kill`: with a slow restart, the outage exceeds the 5 s for which gateways retry a read.
faults:
  - { do: pause, target: followers of s1, at: 1, seconds: 3 }
# Users receive what has waited for the majority all at once.
expect: { errors: 0, deliveryMs: 5000 }
