import { createClient, MemoryStore, type PollingMode } from '@ringset/sdk/client'
import { LogicClient } from '@ringset/sdk/internal/backend'
import { cursorKey } from '../../../src/sdk/client/store/device-state.ts'
import { eventually } from '../../support/eventually.ts'
import type { Adapter, Setup, Start } from './adapter.ts'

function startSdk(setup: Setup, store: MemoryStore, polling: PollingMode): Start {
  return async report => {
    const { uid, token } = setup
    const addresses = polling === 'always' ? setup.webGateways : setup.gateways
    const log = { debug() {}, info() {}, warn() {}, error() {} }
    const client = createClient({ uid, token, addresses, polling, store, startAt: 'newest', log })
    await client.connect()
    // As in a program that uses `connect`, the listeners are added after the first connection.
    const reached = new Map<string, number>()
    client.on('reset', () => {
      reached.clear()
      report({ type: 'reset' })
    })
    client.on('gap', () => report({ type: 'gap' }))
    client.on('message', ({ session, msgid, type, from, text }) => {
      reached.set(session, msgid)
      if (type === 'break') report({ type: 'gap' })
      else if (from !== uid) report({ type: 'message', text })
    })
    client.on('state', ({ state, error }) => {
      if (state === 'closed' && error) report({ type: 'error', code: error.code })
    })
    return {
      send: async (to, text) => void (await client.send({ to }, text)),
      async copy() {
        // The client saves its cursors twice a second.
        const values = await eventually('the store is up to date', 20_000, async () => {
          const values = await store.load()
          const isSaved = ([session, msgid]: [string, number]) =>
            Number(values.get(cursorKey(session))) >= msgid
          return [...reached].every(isSaved) && values
        })
        const copy = new MemoryStore()
        await copy.save(values)
        return startSdk(setup, copy, polling)
      },
      stop: () => client.close()
    }
  }
}

export const sdkAdapter: Adapter = {
  name: 'SDK',
  position: 'client',
  create: setup => startSdk(setup, new MemoryStore(), 'never')
}

export const pollingAdapter: Adapter = {
  ...sdkAdapter,
  variant: 'SDK by long polling',
  create: setup => startSdk(setup, new MemoryStore(), 'always')
}

export const logicAdapter: Adapter = {
  name: 'logic client for Node',
  position: 'none',
  create: setup => async () => {
    const { uid, peers: addresses, credentialFile } = setup
    const logic = new LogicClient({ addresses, credentialFile, name: uid, deadlineMs: 60_000 })
    return {
      send: async (to, body) => void (await logic.append({ uid, to, body })),
      // Node cannot fork. A copy is a second client with the same options.
      copy: async () => logicAdapter.create(setup),
      stop: () => logic.close()
    }
  }
}
