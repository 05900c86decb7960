import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, it } from 'vitest'

/** Starts a paused child that shares its output, so that the output ends only after both. */
const parent = `
  import { spawn } from 'node:child_process'
  import { reapWithThisProcess } from ${JSON.stringify(import.meta.resolve('./reaper.ts'))}
  const start = stdio => spawn('sleep', ['600'], { detached: true, stdio })
  const [child, other] = [start('inherit'), start('ignore')]
  for (const one of [child, other]) {
    reapWithThisProcess(one.pid, new Promise(resolve => one.once('exit', resolve)))
  }
  child.kill('SIGSTOP')
  other.once('exit', () => setImmediate(() => console.log(child.pid))).kill()`

it('kills a paused child when its parent is killed', async ({ onTestFailed }) => {
  const words = ['--input-type=module', '--eval', parent]
  const started = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'inherit'] })
  const [pid] = await once(started.stdout, 'data')
  onTestFailed(() => void process.kill(Number(`${pid}`), 'SIGKILL'))
  started.kill('SIGKILL')
  expect(await once(started, 'close')).toEqual([null, 'SIGKILL'])
})
