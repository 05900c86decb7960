import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { superviseProcessGroup } from '#roll/process-group.ts'

/** Runs a command with a temporary directory, a child and a supervised process group. */
async function start(setup = 'outliveTerminal()') {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-at-exit-'))
  const script = `
    import { spawn } from 'node:child_process'
    import { StopSignals } from '${import.meta.resolve('#cli/stop-signals.ts')}'
    import { outliveTerminal } from '${import.meta.resolve('#cli/terminal.ts')}'
    import { removeAtExit, terminateAtExit } from '${import.meta.resolve('#launch/at-exit.ts')}'
    import { superviseProcessGroup } from '${import.meta.resolve('#roll/process-group.ts')}'
    const stdio = ['ignore', 'ignore', 'inherit']
    removeAtExit(${JSON.stringify(directory)})
    terminateAtExit(spawn('sleep', ['600'], { stdio }))
    superviseProcessGroup(spawn('sleep 600 & wait', { shell: true, detached: true, stdio }), 600_000)
    ${setup}
    setInterval(() => process.stdout.write('.'), 10)`
  const child = spawn(process.execPath, ['--input-type=module', '-e', script])
  // The descendants share stderr, so `close` also proves that they have exited.
  const closed = once(child, 'close')
  await once(child.stdout, 'data')
  const outcome = async () => ({ status: await closed, hasFiles: existsSync(directory) })
  return { child, outcome }
}

it.each(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)('%s leaves nothing behind', async signal => {
  // The child has no terminal, so `outliveTerminal` would make it ignore SIGHUP.
  const { child, outcome } = await start(signal === 'SIGHUP' ? '' : undefined)
  child.kill(signal)
  expect(await outcome()).toEqual({ status: [null, signal], hasFiles: false })
})

it('a command that a closed pipe interrupts does not report success', async () => {
  const { child, outcome } = await start()
  child.stdout.destroy()
  expect(await outcome()).toEqual({ status: [141, null], hasFiles: false })
})

it('another Ctrl-C aborts a graceful shutdown that hangs', async () => {
  const { child, outcome } = await start(`outliveTerminal()
    new StopSignals().stop.onabort = () =>
    setInterval(() => process.kill(process.pid, 'SIGINT'), 100)`)
  child.kill('SIGINT')
  expect(await outcome()).toEqual({ status: [1, null], hasFiles: false })
})

it('a supervised process group is killed after its timeout', async () => {
  const child = spawn('sleep 600 & echo started; wait', { shell: true, detached: true })
  const closed = once(child, 'close')
  await once(child.stdout, 'data')
  expect(await superviseProcessGroup(child, 1)).toEqual([null, 'SIGKILL'])
  await closed
})
