name: gateway-loss
seconds: 10
workload: { users: 24, secondDevices: 0, messagesPerSecond: 40 }
faults:
  - { do: kill, target: node s2-a, at: 2, seconds: 7 }
expect:
  firstAckMedianMs: 1000
  duringMs: 1200
  untouchedMs: 1000
  untouchedTimes: 5
  usersBackMs: 3000
  attempts: 3
