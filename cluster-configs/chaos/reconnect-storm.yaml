name: reconnect-storm
topic: clients
about: Half of 2,000 users lose their gateway at once.
seconds: 30
leastSeconds: 25
sets: 1
layout: split
workload:
  users: 2000
  secondDevices: 0
  messagesPerSecond: 100
  reconnectsPerSecond: 0
  newDevicesPerSecond: 0
  newUsersPerSecond: 0
faults:
  - { do: kill, target: node s1-t2, at: 10, seconds: 12 }
expect: { attempts: 1.5, connectedTimes: 5, usersBackMs: 10000, errors: 0 }
