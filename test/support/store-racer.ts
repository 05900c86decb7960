// For each time read from stdin, opens a FileStore as a client does at that time, takes a block of
// message ids, and prints the result. Keeps the store open until the process exits.
import { createInterface } from 'node:readline'
import { FileStore } from '../../src/sdk/client/node/file-store.ts'

const [path = ''] = process.argv.slice(2)

async function race(): Promise<unknown> {
  const store = new FileStore(path)
  try {
    const first = Number((await store.load()).get('next') ?? 1)
    await store.save(new Map([['next', `${first + 10}`]]))
    return { first }
  } catch (error) {
    const { code, message } = error as { code: string; message: string }
    return { code, message }
  }
}

console.log('ready')
for await (const startAtMs of createInterface(process.stdin)) {
  while (Date.now() < Number(startAtMs)) {
    // All processes start in the same millisecond.
  }
  console.log(JSON.stringify(await race()))
}
