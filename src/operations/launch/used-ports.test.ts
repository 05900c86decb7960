import { createServer } from 'node:net'
import { parseConfig } from '@ringset/control/config'
import { expect, it } from 'vitest'
import { refuseUsedPorts } from './used-ports.ts'
import { wholeClusterConfig } from './whole-cluster.ts'

it('names used ports, where to change them, and free ones', async () => {
  const config = parseConfig(await wholeClusterConfig(['s1']))
  await refuseUsedPorts(config, 'f.yaml')
  const node = config.nodes.find(({ id }) => id === 's1-c')!
  const others = [node.peerPort, node.controlPort].map(port =>
    createServer().listen(port, node.host)
  )
  await Promise.all(others.map(other => new Promise(resolve => other.once('listening', resolve))))
  try {
    const refused = refuseUsedPorts(config, 'f.yaml')
    await expect(refused).rejects.toMatchObject({ code: 'ALREADY_RUNNING' })
    await expect(refused).rejects.toThrow(
      `ports in use: ${node.peerPort} (\`peerPort\` of node s1-c), ${node.controlPort} (`
    )
    await expect(refused).rejects.toThrow(/change f\.yaml, .*; those \d+ higher are free$/)
  } finally {
    for (const other of others) other.close()
  }
})
