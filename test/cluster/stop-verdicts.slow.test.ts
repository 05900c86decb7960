/* A sample of test/long/stop-verdicts.test.ts, and the texts of the commands. */

import { expect, it } from 'vitest'
import { ShippedCluster } from '../support/stop-verdicts.ts'

it('all commands name the role that a stop interrupts in the default cluster', async () => {
  const cluster = await ShippedCluster.start('local.yaml')
  const node = async (...words: string[]) => {
    const { code, stdout, stderr } = await cluster.ringset.run('node', ...words)
    return `exit ${code}: ${stdout}${stderr}`.replaceAll(/\s+/g, ' ')
  }
  const api = 'without web1, no API server would be left'
  expect.soft((await cluster.ringset.run('status')).stdout).toContain('entry/e1 api/api1')
  const restart = await node('restart', 'web1', '--dry-run')
  expect.soft(restart).toMatch(new RegExp(`^exit 0: .*${api}`))
  expect.soft(restart).not.toContain('without downtime')
  expect.soft(await node('restart', 'web2', '--dry-run')).toContain('without downtime')

  expect.soft(await node('drain', 'a2')).toMatch(/^exit 0: .*it is safe to stop now/)
  expect.soft(await node('drain', 'a3')).toMatch(/^exit 1: .*ringset node undrain a2/)
  await node('undrain', 'a2')

  expect.soft(await cluster.compareVerdict('web1')).toContain(api)

  await node('kill', 'web2')
  const entry = 'without web1, no entry point would be left; unavailable: web2'
  for (const [code, ...options] of [['1'], ['5', '--force'], ['1']]) {
    const text = await node('drain', 'web1', ...options)
    expect.soft(text).toMatch(new RegExp(`^exit ${code}: .*${entry}`))
    expect.soft(text).not.toContain('safe')
  }
})
