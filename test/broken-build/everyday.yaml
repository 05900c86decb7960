name: everyday
seconds: 5
workload: { users: 16, secondDevices: 0.5, messagesPerSecond: 60, newDevicesPerSecond: 1 }
