import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, expect } from 'vitest'
import { builtProgram } from './test-cluster.ts'

interface Result {
  readonly code: number | null
  readonly out: string
  readonly err: string
}

/** Gives a test file a temporary folder, and runs `ringset` in it. */
export function cliFolder() {
  if (!existsSync(builtProgram)) throw new Error('build the program first: npm run build')
  const folder = mkdtempSync(join(tmpdir(), 'ringset-cli-'))
  const data = join(folder, 'data')
  const configFile = join(folder, 'cluster.yaml')

  function start(words: readonly string[]) {
    const child = spawn(process.execPath, [builtProgram, ...words], {
      cwd: folder,
      env: { ...process.env, NO_COLOR: '1', npm_command: undefined },
      stdio: ['pipe', 'pipe', 'pipe']
    })
    let out = ''
    let err = ''
    child.stdout.setEncoding('utf8').on('data', text => {
      out += text
    })
    child.stderr.setEncoding('utf8').on('data', text => {
      err += text
    })
    const ended = new Promise<Result>(resolve => {
      child.once('close', code => resolve({ code, out, err }))
    })
    return { child, ended, said: () => out, noted: () => err }
  }

  const ringset = (...words: string[]): Promise<Result> => start(words).ended

  /** Runs a command that must succeed. Returns its JSON. */
  async function json(...words: string[]) {
    const { code, out, err } = await ringset(...words, '--data', data, '--json')
    expect(code, `${words.join(' ')}: ${out}${err}`).toBe(0)
    return JSON.parse(out)
  }

  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') await ringset('down', '--data', data)
  })
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  return { folder, data, configFile, start, ringset, json }
}
