// An instance in Node, for handlers.ts. python_instance.py does the same. Each run of a handler
// prints a line. SIGTERM drains the instance, and SIGUSR2 releases the handlers that wait.
import { setTimeout as pause } from 'node:timers/promises'
import { HandlerError, LogicClient, TryAgain } from 'ringset'

const given = JSON.parse(process.argv[2])
const { prefix, name, version, key, concurrency, credentialFile, caFile, addresses } = given
const proof = caFile ? { key, caFile } : { credentialFile }
const tried = new Set()
const released = new Promise(resolve => process.once('SIGUSR2', resolve))
const log = { debug() {}, info() {}, warn() {}, error() {} }
const logic = new LogicClient({ addresses, ...proof, name, log, deadlineMs: 60_000 })

async function run({ uid, deviceId, tenant, data }) {
  console.log(JSON.stringify({ ran: data.id }))
  await pause(data.hangsAt === name ? 60_000 : (data.delayMs ?? 0))
  if (data.waits) {
    await released
    console.log(JSON.stringify({ ran: 'released' }))
  }
  if (data.crashes) process.exit(1)
  if (data.blocksMs) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, data.blocksMs)
  if (data.declines && !tried.has(data.id) && tried.add(data.id)) throw new TryAgain(0)
  if (data.inexact) return new Map([['a', 1]])
  if (data.wraps) return [[data.echo]]
  if (data.refuse) throw new HandlerError(data.refuse, data.text ?? 'Über the limit')
  if (data.exits) throw undefined
  if (data.fail) throw new Error('a secret')
  if (data.send) await logic.append({ uid: 'shop', to: uid, body: data.send })
  return 'echo' in data ? data.echo : { uid, deviceId, tenant: tenant ?? null, name, version }
}

process.once('SIGTERM', () => logic.close())
await logic.serve({ [`${prefix}.run`]: run }, { key, version, concurrency }).then(
  () => console.log(JSON.stringify({ start: 'ok' })),
  async ({ code }) => {
    console.log(JSON.stringify({ start: code }))
    await logic.close()
  }
)
