name: set-down
topic: outages
proves: The outage of a whole set affects only its own users and conversations. Their messages arrive later.
seconds: 70
leastSeconds: 70
workload: { messagesPerSecond: 400 }
faults:
  - { do: kill, target: all of s2, at: 25, seconds: 25 }
expect: { untouchedTimes: 1.1 }
