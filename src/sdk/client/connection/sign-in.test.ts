import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Prng, RingsetError, silentLog } from '@ringset/base'
import { EntryHarness } from '@ringset/test/support/entry-harness.ts'
import { SignJWT } from 'jose'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import type { TokenSource } from '../api.ts'
import { SavedState } from '../store/saved-state.ts'
import { MemoryStore } from '../store/store.ts'
import { AddressBook } from './address-book.ts'
import { EntryApi } from './entry-api.ts'
import { SignIn } from './sign-in.ts'

const test = new EntryHarness()
const folder = mkdtempSync(join(tmpdir(), 'ringset-credential-'))
const secret = 'a shared secret of more than 32 bytes'
let url = ''
beforeAll(async () => {
  const secretFile = join(folder, 'secret')
  writeFileSync(secretFile, secret)
  url = await test.start({ signIn: 'jwt', jwt: { secretFile } })
})
afterAll(async () => {
  await test.close()
  rmSync(folder, { recursive: true })
})

const jwt = (lifetimeMs: number): Promise<string> =>
  new SignJWT({ sub: 'ann', iat: test.wallMs / 1_000, exp: (test.wallMs + lifetimeMs) / 1_000 })
    .setProtectedHeader({ alg: 'HS256' })
    .sign(Buffer.from(secret))

const signInWith = (credential: TokenSource, store?: MemoryStore): SignIn =>
  new SignIn({
    user: 'ann',
    credential,
    database: store && { peek: () => store.load() },
    entry: new EntryApi(url, ['ws']),
    book: new AddressBook(['ws://a'], new Prng(1)),
    log: silentLog,
    clock: { nowMs: () => 0, wallMs: () => test.wallMs },
    claim: () => {}
  })

it('presents a credential, and a new one of its function after the first has expired', async () => {
  let calls = 0
  const signIn = signInWith(() => {
    calls++
    return jwt(600_000)
  })
  await signIn.token(false)
  expect(signIn.uid).toBe('ann')
  await signIn.token(true)
  expect(calls).toBe(1)
  test.wallMs += 700_000
  await signIn.token(true)
  expect(calls).toBe(2)
})

it('does not repeat a sign-in with an expired credential', async () => {
  const signIn = signInWith(await jwt(-60_000))
  await expect(signIn.token(false)).rejects.toMatchObject({ code: 'SIGN_IN_REFUSED' })
})

/** @param answers the gateway list for each successive entry point response. */
function signInFor(answers: string[][]) {
  const answer = async () => {
    const gateways = answers.shift()!
    return { uid: 'ann', token: 't', expiresInMs: 600_000, renewal: 'r', gateways, fallbacks: [] }
  }
  const book = new AddressBook([], new Prng(1))
  const entry = { login: answer, renew: answer } as unknown as EntryApi
  const clock = { nowMs: () => 0, wallMs: () => 0 }
  const signIn = new SignIn({ user: 'ann', entry, book, log: silentLog, clock, claim: () => {} })
  return { book, entry, signIn }
}

it('asks again for gateways while there are none', async () => {
  const { signIn } = signInFor([[], [], ['ws://a']])
  for (let i = 0; i < 2; i++) {
    await expect(signIn.token(false)).rejects.toMatchObject({ code: 'NO_GATEWAY' })
  }
  expect(await signIn.token(false)).toBe('t')
})

it('asks again for gateways when all have failed, and tries the old ones meanwhile', async () => {
  const answers = [['ws://a', 'ws://b'], ['ws://c'], []]
  const { book, signIn } = signInFor(answers)
  await signIn.token(false)
  expect(book.next()).toBe('ws://a')
  await signIn.token(false)
  expect(book.next()).toBe('ws://b')
  expect(answers).toHaveLength(2)
  await signIn.token(false)
  await Promise.resolve()
  expect(answers).toHaveLength(1)
  expect(book.next()).toBe('ws://c')
})

it('after a sign-out by an operator, only a function can sign in again', async () => {
  const fixed = signInWith(await jwt(600_000))
  const fresh = signInWith(() => jwt(600_000))
  await Promise.all([fixed.token(false), fresh.token(false)])
  const signedOutMs = ++test.wallMs
  test.notBeforeMs = async () => signedOutMs
  await expect(fixed.token(true)).rejects.toMatchObject({ code: 'SIGNED_OUT' })
  expect(await fresh.token(true)).toContain(`.${signedOutMs}.`)
})

it('does not undo a sign-out by an operator where a name is enough to sign in', async () => {
  const { entry, signIn } = signInFor([['ws://a'], ['ws://a']])
  await signIn.token(false)
  entry.renew = () => Promise.reject(new RingsetError('TOKEN_REVOKED'))
  await expect(signIn.token(true)).rejects.toMatchObject({ code: 'SIGNED_OUT' })
})

it('does not blame the credentials if it had only a renewal secret', async () => {
  const { entry, signIn } = signInFor([['ws://a']])
  await signIn.token(false)
  entry.renew = () => Promise.reject(new RingsetError('BAD_TOKEN'))
  entry.login = () => Promise.reject(new RingsetError('SIGN_IN_REFUSED'))
  await expect(signIn.token(true)).rejects.toMatchObject({
    code: 'SIGN_IN_REFUSED',
    message: expect.stringContaining('has ended')
  })
})

it('tabs share their renewal secret, and a copy of their store is detected', async () => {
  const open = async (store: MemoryStore): Promise<SignIn> => {
    const tab = signInWith(() => jwt(86_400_000), store)
    const saved = new SavedState(store, {
      clock: { nowMs: () => 0 },
      isOptional: true,
      onError: () => {}
    })
    tab.restore(await saved.load(), saved)
    await tab.token(true)
    await saved.save()
    return tab
  }
  const revocations = () => test.logged.filter(({ reason }) => reason === 'reuse')
  const store = new MemoryStore()
  const copy = new MemoryStore()
  const one = await open(store)
  const two = await open(store)
  await copy.save(await store.load())
  for (const tabs of [[one], [one], [one, two], [two], [two], [one]]) {
    test.wallMs += 60_000
    await Promise.all(tabs.map(tab => tab.token(true)))
  }
  expect(revocations()).toEqual([])
  await open(copy)
  expect(revocations()).toHaveLength(1)
})

/** Expects that a sign-in that is stuck fails with `code`, and that the next one succeeds. */
async function expectRecovery(signIn: SignIn, code: string): Promise<void> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const onError = vi.fn()
  signIn.token(true).catch(onError)
  await vi.advanceTimersByTimeAsync(30_000).finally(vi.useRealTimers)
  expect(onError).toHaveBeenCalledWith(expect.objectContaining({ code }))
  await signIn.token(true)
}

it('calls the credential function again if its promise never settles', async () => {
  const credential = vi.fn(() => jwt(600_000)).mockReturnValueOnce(new Promise(() => {}))
  await expectRecovery(signInWith(credential), 'UNREACHABLE')
})

it('reads the shared store again if a read never settles', async () => {
  const store = new MemoryStore()
  const signIn = signInWith(() => jwt(600_000), store)
  await signIn.token(true)
  vi.spyOn(store, 'load').mockReturnValueOnce(new Promise(() => {}))
  await expectRecovery(signIn, 'STORE_FAILED')
})
