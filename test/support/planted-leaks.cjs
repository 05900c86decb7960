// Preloaded into a node, this keeps 100 bytes for each accepted connection and each HTTP request.
const { subscribe } = require('node:diagnostics_channel')

/** With its header and its place in a list, such a string takes about 100 bytes. */
const leak = () => Buffer.alloc(72, 'x').toString()
const leakedByConnections = []
const leakedByRequests = []

subscribe('net.server.socket', () => leakedByConnections.push(leak()))
subscribe('http.server.request.start', () => leakedByRequests.push(leak()))
