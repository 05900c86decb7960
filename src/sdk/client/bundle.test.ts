import { gzipSync } from 'node:zlib'
import { errorCodes } from '@ringset/base'
import { clientErrorCodes } from '@ringset/protocol/packets'
import { applicationScript } from '@ringset/test/support/application-bundle.ts'
import { expect, it } from 'vitest'

const maxBytes = 105_000

it('an application that connects, sends and shows an inbox is small', async () => {
  const script = await applicationScript(`import { connect } from 'ringset/client'
    const client = await connect({ user: 'ann' })
    await client.send({ to: 'bob' }, 'hello')
    await client.inbox().open()`)
  expect(gzipSync(script).length).toBeLessThan(maxBytes)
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

it('the client does not use Buffer, which browsers lack', async () => {
  const script = await applicationScript("export * from 'ringset/client'")
  expect(script).not.toMatch(/(?<![.\w])Buffer\./)
})
