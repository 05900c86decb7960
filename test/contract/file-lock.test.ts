import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FileStore } from '../../src/sdk/client/node/file-store.ts'
import { bundledScript } from '../support/bundled-script.ts'

const script = await bundledScript('test/support/store-racer.ts')

interface Result {
  readonly first?: number
  readonly code?: string
  readonly message?: string
}

/** One process that opens the store on demand. */
class Racer {
  readonly child: ChildProcess
  readonly #lines: AsyncIterator<string>

  constructor(path: string) {
    this.child = spawn(process.execPath, [script, path], {
      stdio: ['pipe', 'pipe', 'inherit']
    })
    this.#lines = createInterface(this.child.stdout!)[Symbol.asyncIterator]()
  }

  async line(): Promise<string> {
    return (await this.#lines.next()).value as string
  }

  async open(atMs: number): Promise<Result> {
    this.child.stdin!.write(`${atMs}\n`)
    return JSON.parse(await this.line()) as Result
  }

  kill(): Promise<void> {
    return new Promise(resolve => {
      this.child.once('exit', () => resolve())
      this.child.kill('SIGKILL')
    })
  }
}

describe('processes that open one FileStore', () => {
  let folder: string
  let path: string
  let racers: Racer[] = []

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ringset-lock-'))
    path = join(folder, 'device.json')
  })
  afterEach(async () => {
    await Promise.all(racers.map(racer => racer.kill()))
    racers = []
    rmSync(folder, { recursive: true, force: true })
  })

  it('at the same moment: one gets it, and another one when that is killed', async () => {
    racers = Array.from({ length: 5 }, () => new Racer(path))
    for (const racer of racers) expect(await racer.line()).toBe('ready')
    for (let nextId = 1; racers.length > 0; nextId += 10) {
      const atMs = Date.now() + 50
      const results = await Promise.all(racers.map(racer => racer.open(atMs)))
      const [holder, ...others] = racers.filter((_, i) => results[i]!.code === undefined)
      expect(others).toEqual([])
      expect(results[racers.indexOf(holder!)]).toEqual({ first: nextId })
      for (const { code, message } of results.filter(result => result.code !== undefined)) {
        expect(code).toBe('DATA_LOCKED')
        expect(message).toContain(`process ${holder!.child.pid} on `)
      }
      racers.splice(racers.indexOf(holder!), 1)
      await holder!.kill()
    }
  })

  it('leave it to the next when they close it', async () => {
    const first = new FileStore(path)
    await first.load()
    await expect(first.load()).rejects.toMatchObject({ code: 'DATA_LOCKED' })
    const second = new FileStore(path)
    await expect(second.load()).rejects.toThrow('another client in this process')
    await first.close()
    await second.load()
    await second.close()
  })
})
