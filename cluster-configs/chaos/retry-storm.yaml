name: retry-storm
topic: clients
about: After an outage, a set receives all retries at once.
seconds: 38
leastSeconds: 22 # so that the faults are longer than the two seconds before a retry
workload: { users: 60, messagesPerSecond: 250 }
faults:
  - { do: pause, target: all of s1, at: 3, seconds: 4 }
  - { do: cut, from: leader of s1, to: followers of s1, at: 15, seconds: 20 }
expect: { untouchedMs: 500 }
