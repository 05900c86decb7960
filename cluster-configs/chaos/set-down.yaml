name: set-down
topic: outages
about: A whole set is down for 25 seconds, and one client floods it.
seconds: 70
leastSeconds: 70
workload: { messagesPerSecond: 400, flood: 1100 }
faults:
  - { do: kill, target: all of s2, at: 25, seconds: 25 }
expect: { untouchedTimes: 1.1 }
