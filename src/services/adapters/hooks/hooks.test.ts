import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { noMetrics, silentLog } from '@ringset/base'
import { hookBypassed } from '@ringset/control/testing'
import { expect, it, onTestFinished } from 'vitest'
import { HookService } from './hooks.ts'

it('warns while a failing hook lets every message through', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-hook-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const module = join(folder, 'hook.mjs')
  writeFileSync(
    module,
    "export const beforeSend = ({ text }) => ({ action: text === 'ok' ? 'allow' : '?' })"
  )
  const metrics: Record<string, number> = {}
  const gauge = (name: string, value: number) => Object.assign(metrics, { [name]: value })
  const config = { module, timeoutMs: 10_000, onFailure: 'allow', concurrency: 1 }
  const hook = await HookService.start(config as never, silentLog, { ...noMetrics, gauge })
  onTestFinished(() => hook.close())
  const casesAfter = async (...texts: string[]) => {
    const asked = { field: 'file.name', uid: 'ann', place: 'group/team' } as const
    for (const text of texts) await hook.examine({ ...asked, text })
    return hookBypassed.find({ reports: [{ nodeId: 'n1', metrics }] } as never)
  }
  expect(await casesAfter('bad', 'ok', 'bad', 'bad')).toEqual([])
  expect(await casesAfter('bad')).toMatchObject([{ text: expect.stringContaining('last 3') }])
  expect(await casesAfter('ok')).toEqual([])
})
