import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { openObjectStore } from '@ringset/operations/backup'
import { S3Store } from '@ringset/services/files'
import { afterAll, describe, expect, it } from 'vitest'
import { strictBucket } from '../support/strict-bucket.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-bucket-'))
afterAll(() => rmSync(folder, { recursive: true }))
const account = { region: 'us-east-1', credentialsFile: join(folder, 'key') }
writeFileSync(account.credentialsFile, 'id\nsecret\n')

describe.for([
  { isVirtualHosted: true, path: '/pre' },
  { isVirtualHosted: true, path: '/chat' },
  { isVirtualHosted: true, path: '' },
  { isVirtualHosted: false, path: '/a+b' },
  { isVirtualHosted: false, path: '/R&D' },
  { isVirtualHosted: false, path: '' }
])(
  'a bucket with Object Lock, virtual-hosted: $isVirtualHosted, at $path',
  ({ path, ...rules }) => {
    const prefix = path === '' ? '' : `${path.slice(1)}/`

    it('takes and lists backups', async () => {
      const { url, objects } = await strictBucket({ ...rules, hasObjectLock: true })
      const store = openObjectStore({ ...account, to: url + path })
      await store.put('a/b', Buffer.from('content'))
      expect([...objects.keys()]).toEqual([`${prefix}a/b`])
      expect(await store.list('a/')).toEqual(['a/b'])
    })

    it.for([false, true])(
      'takes and copies attachments; denies listing: %s',
      async deniesListing => {
        const { url, objects } = await strictBucket({
          ...rules,
          hasObjectLock: true,
          deniesListing
        })
        const store = new S3Store({ ...account, url: url + path })
        const content = randomBytes(deniesListing ? 1_100_000 : 65_536)
        const upload = () =>
          store.put(
            'one',
            Readable.from([content.subarray(0, 9), content.subarray(9)]),
            content.length
          )
        // The sender retries, as after any temporary failure.
        await expect(upload()).rejects.toMatchObject({ facts: { retryAfterMs: 500 } })
        await upload()
        await store.copy('one', 'two')
        expect(objects.get(`${prefix}two`)!.equals(content)).toBe(true)
      }
    )
  }
)

it("an error has the store's own message", async () => {
  const { url } = await strictBucket({ isVirtualHosted: false, deniesListing: true })
  await expect(openObjectStore({ ...account, to: url }).list('')).rejects.toThrow(
    'status 403 AccessDenied: arn:aws:iam::1:user/a may not list'
  )
  await expect(new S3Store({ ...account, url: `${url}s` }).writeMarker('')).rejects.toThrow(
    '404 NoSuchBucket: The specified bucket does not exist'
  )
})
