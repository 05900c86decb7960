import { spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { onTestFinished } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { programPath } from '../../support/programs.ts'
import { pythonEnv } from '../../support/python.ts'
import { root } from '../../tidy/files.ts'
import type { Adapter, Client, Setup } from './adapter.ts'
import { listen } from './stage.ts'

const script = join(root, 'test/integration/conformance/python_client.py')

/** A process exits when its connection closes. A copy is made by `fork`. */
async function startPython({ uid, credentialFile, peers }: Setup): Promise<Client> {
  const arrivals: Socket[] = []
  const server = await listen(socket => arrivals.push(socket))
  onTestFinished(server.close)
  const nextProcess = async (): Promise<Client> => {
    const socket = await eventually('Python has started', 30_000, () => arrivals.shift())
    const lines = createInterface({ input: socket })[Symbol.asyncIterator]()
    const run = async (command: object): Promise<void> => {
      socket.write(`${JSON.stringify(command)}\n`)
      const answer = JSON.parse((await lines.next()).value)
      if (answer.code) throw Object.assign(new Error(answer.code), answer)
    }
    return {
      send: (to, text) => run({ to, text }),
      async copy() {
        await run({ fork: true })
        const child = await nextProcess()
        return async () => child
      },
      stop: async () => void socket.destroy()
    }
  }
  const words = [script, `${server.port}`, uid, credentialFile, ...peers]
  spawn(programPath('Python'), words, { env: pythonEnv, stdio: 'inherit' })
  return await nextProcess()
}

export const pythonAdapter: Adapter = {
  name: 'logic client for Python',
  position: 'none',
  create: setup => () => startPython(setup)
}
