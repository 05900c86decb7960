/*
 * Starts a request whose TLS handshake never ends, while a slow call has returned the fast clock to
 * its real speed. Prints the error that ends the request.
 */
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { RingsetError } from '@ringset/base'
import { type ClientCase, runCalls, speedUpClock } from './scenario.ts'

const server = createServer()
await once(server.listen(0, '127.0.0.1'), 'listening')
const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
const request = (signal?: AbortSignal) =>
  fetch(url, { signal: signal ?? null }).catch(error => error.cause?.code ?? error.name)

speedUpClock(1_000)
// The first request starts the timer that drives all timeouts of `fetch`, here at full speed.
await request()

async function slowCall(): Promise<void> {
  // The clock slows down with the age of the call.
  Date.now = () => Number.MAX_SAFE_INTEGER
  // At full speed, the 10 s that `fetch` allows for a handshake would pass within this timeout.
  console.log(await request(AbortSignal.timeout(300)))
}

await runCalls({ RingsetError }, { mustRecover: false } as ClientCase, () => {}, { slowCall })
process.exit()
