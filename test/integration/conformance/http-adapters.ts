import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { EventSource } from '@ringset/tools/eventsource.ts'
import type { SyncEvent } from '../../../src/services/api/sync/events.ts'
import type { SyncAnswer } from '../../../src/services/api/sync/sync.ts'
import type { Adapter, Report, Setup, Start } from './adapter.ts'

const retryMs = 200

/** One run of a program. */
function runOf({ httpPort, token }: Setup) {
  const stopping = new AbortController()
  const api = `http://127.0.0.1:${httpPort}/v1`
  return { api, authorization: `Bearer ${token()}`, stopping, signal: stopping.signal }
}

type Run = ReturnType<typeof runOf>

/** Retries a call as docs/build/http-client.md says. */
async function call<T>({ api, authorization, signal }: Run, method: string, request: object) {
  const url = `${api}/${method}`
  const headers = { authorization, 'idempotency-key': randomUUID() }
  const options = { method: 'POST', headers, body: JSON.stringify(request), signal }
  for (;;) {
    const answer = await fetch(url, options)
      .then(response => response.json() as Promise<{ code?: string; retry?: boolean }>)
      .catch(() => ({ code: 'no answer', retry: true }))
    if (answer.code === undefined) return answer as T
    if (!answer.retry) throw Object.assign(new Error(answer.code), answer)
    await pause(retryMs, undefined, { signal })
  }
}

function reportEvent({ uid }: Setup, report: Report, { type, from, message }: SyncEvent): void {
  if (type === 'gap' || type === 'reset') report({ type })
  else if (type === 'message' && from !== uid) report({ type, text: message!.text! })
}

function startSync(setup: Setup, position: string | undefined): Start {
  return async report => {
    const run = runOf(setup)
    const { stopping, signal } = run
    const sync = (request: object) => call<SyncAnswer>(run, 'sync', { device: 'd', ...request })
    let since = position ?? (await sync({ waitSeconds: 0 })).next
    const receive = async (): Promise<void> => {
      for (;;) {
        const { events, next } = await sync({ since })
        for (const event of events) reportEvent(setup, report, event)
        since = next
      }
    }
    const receiving = receive().catch(({ code }) => {
      if (!signal.aborted) report({ type: 'error', code })
    })
    return {
      send: (to, text) => call(run, 'send-message', { to, text }),
      copy: async () => startSync(setup, since),
      async stop() {
        stopping.abort()
        await receiving
      }
    }
  }
}

function startStream(setup: Setup, position: string | undefined): Start {
  return async report => {
    const run = runOf(setup)
    const { stopping, api, authorization } = run
    const begin = { device: 'd', waitSeconds: 0 }
    let since = position ?? (await call<SyncAnswer>(run, 'sync', begin)).next
    const source = new EventSource(`${api}/events?device=d&since=${since}`, {
      fetch: (input, init) => fetch(input, { ...init, headers: { ...init.headers, authorization } })
    })
    source.addEventListener('message', ({ data, lastEventId }) => {
      reportEvent(setup, report, JSON.parse(data))
      since = lastEventId
    })
    source.addEventListener('error', ({ code }) => {
      if (source.readyState === source.CLOSED) report({ type: 'error', code: `status ${code}` })
    })
    return {
      send: (to, text) => call(run, 'send-message', { to, text }),
      copy: async () => startStream(setup, since),
      async stop() {
        stopping.abort()
        source.close()
      }
    }
  }
}

export const syncAdapter: Adapter = {
  name: '`sync`',
  position: 'client',
  create: setup => startSync(setup, undefined)
}

export const eventSourceAdapter: Adapter = {
  name: '`EventSource`',
  position: 'client',
  create: setup => startStream(setup, undefined)
}
