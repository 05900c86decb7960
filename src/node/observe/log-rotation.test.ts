import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as turn } from 'node:timers/promises'
import { silentLog } from '@ringset/base'
import { describe, expect, it, onTestFinished } from 'vitest'
import { LogRotation } from './log-rotation.ts'

function logFile(flags: 'a' | 'w', outputName = 'node.log') {
  const folder = fs.mkdtempSync(join(tmpdir(), 'ringset-rotation-'))
  const path = join(folder, 'node.log')
  const output = fs.openSync(join(folder, outputName), flags)
  onTestFinished(() => {
    fs.closeSync(output)
    fs.rmSync(folder, { recursive: true })
  })
  const write = (text: string) => fs.writeSync(output, text)
  const log = { ...silentLog, warn: () => write('!') }
  const limits = { fileBytes: 4 }
  const rotation = new LogRotation({ path, output, limits, log, nowMs: () => 0 })
  const contents = () =>
    fs
      .readdirSync(folder)
      .sort()
      .map(name => fs.readFileSync(join(folder, name), 'utf8'))
  return { path, write, rotation, contents }
}

describe('log rotation', () => {
  it('keeps the newest files', async () => {
    const { write, rotation, contents } = logFile('a')
    for (const text of ['aaaa', 'bbbb', 'cccc', 'dddd', 'e']) {
      write(text)
      await rotation.check()
    }
    expect(contents()).toEqual(['!e', '!dddd', '!cccc', '!bbbb'])
  })

  it('loses no line that is written meanwhile', async () => {
    const { write, rotation, contents } = logFile('a')
    let written = write('x'.repeat(100_000))
    let isDone = false
    void rotation.check().then(() => (isDone = true))
    for (; !isDone; await turn()) written += write('x')
    expect(contents()).toEqual(['!', 'x'.repeat(written)])
  })

  it('leaves the file alone if the log goes elsewhere', async () => {
    const { path, write, rotation, contents } = logFile('a', 'other')
    fs.writeFileSync(path, 'aaaa')
    write('bbbb')
    await rotation.check()
    expect(contents()).toEqual(['aaaa', 'bbbb'])
  })

  it('stops if truncation has no effect, instead of replacing the older files', async () => {
    const { write, rotation, contents } = logFile('w')
    write('aaaa')
    for (let i = 0; i < 3; i++) await rotation.check()
    expect(contents().slice(1)).toEqual(['aaaa'])
  })
})
