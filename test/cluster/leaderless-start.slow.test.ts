import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { wholeClusterConfig } from '@ringset/operations/launch'
import { expect, it } from 'vitest'
import { cliFolder } from '../support/cli-folder.ts'
import { threeNodes } from '../support/test-cluster.ts'

const { data, configFile, ringset, json } = cliFolder()

it('`up --detach` fails without a leader, and keeps the nodes for a recovery', async () => {
  const config = await wholeClusterConfig(['s1'])
  const nodes = threeNodes(config)
  writeFileSync(configFile, JSON.stringify({ ...config, nodes }))
  await json('up', '-c', configFile, '--detach')
  await json('down')
  for (const { id } of nodes.slice(1)) rmSync(join(data, 'nodes', id, 'db'), { recursive: true })
  const up = await ringset('up', '--detach', '--data', data)
  expect([up.code, up.err]).toEqual([3, expect.stringMatching(/error NO_LEADER.*ringset recover/s)])
  const { nodes: listed } = await json('node', 'list')
  expect(listed.filter(({ state }: { state: string }) => state === 'running')).toHaveLength(3)
  await json('down')
})
