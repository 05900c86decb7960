import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import type { ReportCheck } from '../../src/verify/chaos/report/report-checks.ts'
import { Drill } from '../support/drill.ts'
import { programPath } from '../support/programs.ts'
import { pythonPackage } from '../support/python.ts'
import { builtProgram } from '../support/test-cluster.ts'

/** Sends through the server API, with a new key for each attempt. */
const careless = `
import { createInterface } from 'node:readline'
console.log('ready send')
for await (const line of createInterface({ input: process.stdin })) {
  const [, id, from, to] = line.split(' ')
  const answer = await fetch(process.env.RINGSET_API + '/v1/send-message', {
    method: 'POST',
    headers: { authorization: 'Bearer ' + process.env.RINGSET_API_KEY, 'idempotency-key': crypto.randomUUID() },
    body: JSON.stringify({ from, to, text: id })
  }).catch(() => {})
  console.log(answer?.ok ? 'sent' : 'failed', id, (await answer?.json())?.msgid)
}`

describe.skipIf(process.platform !== 'linux')("a drill with the user's program", () => {
  let drill: Drill
  afterEach(() => rmSync(drill.folder, { recursive: true, force: true }))

  it('passes set-down with the installed Python client', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-python-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    // pip builds in the folder of the sources.
    cpSync(pythonPackage, join(folder, 'source'), { recursive: true })
    const install = ['install', '--no-index', '--no-build-isolation', '--target', 'lib', './source']
    // The system's pip comes with the tools for a build without a network.
    const pip = programPath('pip', { ...process.env, PATH: `/usr/bin:${process.env.PATH}` })
    execFileSync(pip, install, { cwd: folder, stdio: 'pipe' })
    expect(existsSync(join(folder, 'lib/ringset/py.typed'))).toBe(true)
    const command = `PYTHONPATH=${folder}/lib ${programPath('Python')} docs/examples/drill-backend.py`
    drill = new Drill('set-down', '--rate', '20', '--client', command)
    onTestFinished(() => drill.interrupt())
    await drill.ended
    const { checks } = JSON.parse(drill.output) as { checks: ReportCheck[] }
    expect(checks.filter(check => check.name.startsWith('program'))).toMatchObject([
      { ok: true },
      { ok: true, detail: expect.stringContaining('stored once') },
      { ok: true, detail: expect.stringContaining('pass sequences') },
      { name: 'program-faults', ok: true }
    ])
  })

  it('fails a client that retries with a new key, says why, and keeps the cluster', async () => {
    const command = `${process.execPath} --input-type=module -e "${careless}"`
    drill = new Drill('leader-kill', '--duration', '8', '--keep', '--client', command)
    const exit = await drill.ended
    const { kept, checks } = JSON.parse(drill.output) as { kept: string; checks: ReportCheck[] }
    const ringset = (command: string) =>
      execFileSync(process.execPath, [builtProgram, command, '--data', kept])
    try {
      expect(exit).toBe(1)
      expect(checks.find(({ name }) => name === 'program')?.ok).toBe(true)
      expect(checks.find(({ name }) => name === 'program-users')).toMatchObject({
        ok: false,
        examples: expect.arrayContaining([expect.stringContaining('used a new idempotency key')])
      })
      // The scenario has two sets of three nodes, and one arbiter.
      expect(drill.processes().size).toBe(7)
      ringset('status')
    } finally {
      ringset('down')
    }
    expect(drill.processes()).toEqual(new Map())
  })
})
