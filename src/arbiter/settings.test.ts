import { decodeTable, encodeTable } from '@ringset/routing-table/codec'
import { ArbiterLog } from '@ringset/test/support/arbiter-log.ts'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { describe, expect, it } from 'vitest'
import type { ArbiterCommand } from './arbiter-commands.ts'
import { settingsHistory, versionsKept } from './settings.ts'

function change(version: number, json = String(version)): ArbiterCommand {
  const revision = { version, values: [{ name: 'a.b', json }], atMs: 1, comment: '' }
  return { type: 'settings', revision }
}

const newLog = () => new ArbiterLog(twoSetTable().table!)

describe('settings in the log of the arbiters', () => {
  it('of two changes of the same version, only the first has an effect', () => {
    const log = newLog()
    expect(log.apply(change(1, '7'), change(1, '8'))).toEqual(['done', 'staleSettings'])
    expect(log.apply(change(3), change(2, '\n'))).toEqual(['staleSettings', 'malformed'])
    expect(decodeTable(encodeTable(log.table)).settings).toEqual({
      version: 1,
      values: [{ name: 'a.b', json: '7' }]
    })
    expect(settingsHistory(log.table, log.getRow)).toMatchObject([{ values: [{ json: '7' }] }])
  })

  it('the history has the newest versions', () => {
    const log = newLog()
    for (let version = 1; version <= versionsKept + 5; version++) log.apply(change(version))
    const versions = settingsHistory(log.table, log.getRow).map(({ version }) => version)
    expect([versions.length, versions[0], versions.at(-1)]).toEqual([100, 105, 6])
  })
})
