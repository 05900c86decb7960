import { readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { errorCodes } from '@ringset/base'
import { clientErrorCodes, requestsWith } from '@ringset/protocol/packets'
import {
  applicationChunks,
  applicationScript,
  firstDownload,
  firstDownloadBytes
} from '@ringset/test/support/application-bundle.ts'
import { expect, it } from 'vitest'

it('an application that connects, sends and shows an inbox is small', async () => {
  const chunks = await applicationChunks(`import { connect } from 'ringset/client'
    const client = await connect({ user: 'ann' })
    await client.send({ to: 'bob' }, 'hello')
    await client.inbox().open()`)
  const sizes = firstDownload(chunks).map(name => gzipSync(chunks.get(name)!).length)
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(firstDownloadBytes)
})

it('errors in a browser keep their meaning, and `errorCodes` has the remedies', async () => {
  const script = await applicationScript(
    "export { errorCodes, RingsetError } from 'ringset/client'"
  )
  const sdk = await import(`data:text/javascript,${encodeURIComponent(script)}`)
  for (const code of [...clientErrorCodes, 'NOT_CONNECTED', 'NO_GATEWAY'] as const) {
    const { summary, outcome } = errorCodes[code]
    const remedy = expect.stringContaining(`errorCodes.${code}.remedy`)
    expect(new sdk.RingsetError(code)).toMatchObject({ message: summary, outcome, remedy })
    expect(sdk.errorCodes[code]).toEqual(errorCodes[code])
  }
})

it('the client has the packet kinds of users, and not those of servers', async () => {
  const script = await applicationScript("export * from 'ringset/client'")
  // A declaration has the name and then the number.
  const has = (kind: string): boolean => new RegExp(`\\b${kind}(:[\\w$]+\\(|",)\\d+,`).test(script)
  const page = readFileSync(new URL('../../../docs/reference/protocol.md', import.meta.url), 'utf8')
  const section = /^### Client and gateway$(.*?)^#/ms.exec(page)![1]!
  const documented = section.match(/(?<=^\| \d+ \| `)\w+/gm)!
  const missing = [...documented, ...requestsWith('users')].filter(kind => !has(kind))
  // Only back ends exchange these.
  expect(missing).toEqual(['HANDLE', 'HANDLE_OK', 'OFFER', 'OFFER_OK'])
  expect(['HELLO', 'APPEND', 'RAFT', 'ROOM_LEASE'].filter(has)).toEqual([])
})

it('the client does not use Buffer, which browsers lack', async () => {
  const script = await applicationScript("export * from 'ringset/client'")
  expect(script).not.toMatch(/(?<![.\w])Buffer\./)
})
