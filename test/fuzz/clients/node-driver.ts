/* Runs the cases of an SDK in Node: see `startProcess` in drivers.ts. */

import { readFile } from 'node:fs/promises'
import { Agent } from 'node:http'
import { createInterface } from 'node:readline'
import { silentLog } from '@ringset/base'
import { LogicClient } from '@ringset/sdk/backend'
import { allAnswered } from '@ringset/sdk/internal/backend'
import * as nodeSdk from '../../../src/sdk/client/node/node.ts'
import { AppState, loadReactNative, MemoryStorage } from '../../support/react-native.ts'
import { type ClientCase, type Report, runCalls, runClient, speedUpClock } from './scenario.ts'

const [name = '', clockFactor, credentialFile = '', nativeFile = ''] = process.argv.slice(2)

const scenarios: Record<string, (clientCase: ClientCase, report: Report) => Promise<void>> = {
  node(clientCase, report) {
    // With an agent, the client has its own implementation of `fetch`.
    const hasAgent = clientCase.seed % 11 < 4 && clientCase.entry.startsWith('http:')
    return runClient(nodeSdk, clientCase, report, hasAgent ? { agent: new Agent() } : {})
  },
  async native(clientCase, report) {
    const settings = { appState: new AppState(), storage: new MemoryStorage() }
    const { sdk } = await loadReactNative(async () => ({
      code: await readFile(nativeFile, 'utf8')
    }))
    await runClient(sdk as never, clientCase, report, settings)
  },
  async backend(clientCase, report) {
    const addresses = [clientCase.address]
    // With `silentLog` itself, the handlers would warn on standard error.
    const log = { ...silentLog }
    const logic = new LogicClient({ addresses, credentialFile, log, deadlineMs: 1_000 })
    const session = 'p2p/ann/bob'
    await runCalls(nodeSdk, clientCase, report, {
      ready: () => logic.ready(),
      append: () => logic.append({ uid: 'ann', session, body: 'hello' }),
      latest: () => logic.latest([session]).then(allAnswered),
      lookup: () => logic.lookup(['ann']).then(allAnswered),
      history: () => logic.history('ann', session, 300, 2),
      serve: () => logic.serve({ 'orders.cancel': () => true }),
      close: () => logic.close()
    })
  }
}

speedUpClock(Number(clockFactor))
for await (const line of createInterface({ input: process.stdin })) {
  const clientCase: ClientCase = JSON.parse(line)
  const report: Report = (...attempt) => console.log(JSON.stringify([clientCase.seed, ...attempt]))
  void scenarios[name]!(clientCase, report)
}
