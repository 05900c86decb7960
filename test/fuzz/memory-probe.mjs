/*
 * The fuzzer loads this module into the processes that it attacks. At SIGUSR2, it collects the
 * garbage and writes what is left to a file in the folder RINGSET_PROBE_FOLDER.
 */
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Stream } from 'node:stream'
import { queryObjects } from 'node:v8'

process.on('SIGUSR2', () => {
  // Sockets, requests, responses, calls and open files are all streams.
  const streams = queryObjects(Stream, { format: 'count' })
  const { heapUsed, external } = process.memoryUsage()
  const file = join(process.env.RINGSET_PROBE_FOLDER, `memory-${process.pid}.json`)
  writeFileSync(`${file}.new`, JSON.stringify({ streams, sizeBytes: heapUsed + external }))
  renameSync(`${file}.new`, file)
})
