import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { singleConsoleConfig } from '../support/console.ts'

it('a detached node accepts webhooks after its working folder is deleted', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-folder-'))
  const [work, data] = [join(folder, 'work'), join(folder, 'data')]
  const cli = new CommandLine(folder, data)
  onTestFinished(async () => {
    await cli.run('down')
    rmSync(folder, { recursive: true })
  })
  mkdirSync(work)
  const { config } = await singleConsoleConfig()
  writeFileSync(join(work, 'c.yaml'), JSON.stringify({ ...config, entry: { signIn: 'demo' } }))
  await new CommandLine(work, data).json('up', '-c', 'c.yaml', '--detach')
  rmSync(work, { recursive: true })
  await cli.json('group', 'create', 'team', '--as', 'ann')
  const { url } = await cli.json<{ url: string }>(
    'app',
    'webhook',
    'create',
    'team',
    'CI',
    '--as',
    'ann'
  )
  const headers = { 'content-type': 'application/json' }
  const answer = await fetch(url, { method: 'POST', headers, body: '{"text": "*green*"}' })
  expect(answer.status).toBe(200)
})
