/* Runs the key-value store through the loss of its leader: `npm run example -w @ringset/raft`. */

import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { waitUntil } from '@ringset/base/async'
import { KvCluster } from './kv-cluster.ts'

await using temporary = await mkdtempDisposable(join(tmpdir(), 'raft-example-'))
const directory = temporary.path
const cluster = new KvCluster(directory)

async function writeAndRead(value: string): Promise<void> {
  const before = await cluster.get('colour')
  await cluster.put('colour', value)
  const after = await cluster.get('colour')
  console.log(`replica ${await cluster.leader()} leads: colour was ${before}, and is now ${after}`)
}

try {
  await cluster.start(1, 2, 3)
  await writeAndRead('red')

  const killed = await cluster.leader()
  await cluster.kill(killed)
  console.log(`killed replica ${killed}`)
  await writeAndRead('green')

  await cluster.start(killed)
  const { replica } = cluster.nodes.get(killed)!
  console.log(`restarted replica ${killed}, which has ${replica.status().lastIndex} log entries`)
  const localValue = () => replica.getRow('value/colour')?.toString()
  await waitUntil(() => localValue() === 'green', { intervalMs: 20 })
  console.log(`replica ${killed} has caught up: colour is ${localValue()}`)
} finally {
  await cluster.kill(1, 2, 3)
}
