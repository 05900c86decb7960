import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'vitest'
import { ShippedCluster } from '../support/stop-verdicts.ts'
import { root } from '../tidy/files.ts'

const files = readdirSync(join(root, 'cluster-configs')).filter(name => name.endsWith('.yaml'))

it.each(files)('in %s, users lose what `node drain` says about each kind of node', async file => {
  const cluster = await ShippedCluster.start(file)
  for (const id of cluster.nodes) await cluster.compareVerdict(id)
})
