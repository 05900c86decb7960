/*
 * The fuzzer loads this module into the processes that it attacks. At SIGUSR2, it collects the
 * garbage and writes what is left to a file in the folder RINGSET_PROBE_FOLDER.
 */
import { subscribe } from 'node:diagnostics_channel'
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Stream } from 'node:stream'
import { queryObjects } from 'node:v8'

/** The open connections that the process has accepted. The kernel does not list a reset one. */
const accepted = new Set()

subscribe('net.server.socket', ({ socket }) => {
  const connection = { port: socket.localPort, from: socket.remoteAddress }
  if (socket.destroyed) return
  accepted.add(connection)
  socket.once('close', () => accepted.delete(connection))
})

process.on('SIGUSR2', () => {
  // Sockets, requests, responses, calls and open files are all streams.
  const streams = queryObjects(Stream, { format: 'count' })
  const { heapUsed, external } = process.memoryUsage()
  const file = join(process.env.RINGSET_PROBE_FOLDER, `memory-${process.pid}.json`)
  const memory = { streams, sizeBytes: heapUsed + external, accepted: [...accepted] }
  writeFileSync(`${file}.new`, JSON.stringify(memory))
  renameSync(`${file}.new`, file)
})
