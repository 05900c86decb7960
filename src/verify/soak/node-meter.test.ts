import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { expect, it } from 'vitest'
import { logBytes } from './node-meter.ts'
import { nodeIds } from './soak-scenario.ts'

it('counts all log lines except those of sign-ins and of the rebalancing after a fault', () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'ringset-soak-'))
  const folder = dataFolder(temporary.path)
  const lineOf = (event: string) => `${JSON.stringify({ level: 'info', event })}\n`
  const log = ['signed_in', 'link_open', 'transfer_rebalancing'].map(lineOf).join('')
  for (const id of nodeIds) {
    mkdirSync(folder.nodeFolder(id), { recursive: true })
    writeFileSync(folder.nodeLogFile(id), log)
  }
  const bytes = logBytes({ dataDirectory: temporary.path })
  expect(bytes).toBe(nodeIds.length * lineOf('link_open').length)
})
