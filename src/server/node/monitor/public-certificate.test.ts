import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:tls'
import { publicPem } from '@ringset/test/support/deployment.ts'
import { expect, it, onTestFinished } from 'vitest'
import { watchPublicCertificate } from './public-certificate.ts'

it.each([3, -0.5])('reports that the proxy of this machine has %d days left', async days => {
  const pem = await publicPem(days)
  const proxy = createServer({ cert: pem, key: pem }).listen(0, '127.0.0.1')
  onTestFinished(() => void proxy.close())
  await once(proxy, 'listening')
  const url = `https://chat.example.com:${(proxy.address() as AddressInfo).port}`
  const untilMs = await new Promise<number>(resolve => {
    onTestFinished(watchPublicCertificate(url, { gauge: (_, value) => resolve(value) }).close)
  })
  expect((untilMs - Date.now()) / 86_400_000).toBeCloseTo(days, 1)
})
