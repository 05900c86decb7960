import { verifyToken } from '@ringset/net/testing'
import { highestLevel } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { Account, EntryApi, Onboarding, SecondFactor } from '@ringset/sdk/internal/client'
import { EntryHarness, get, post } from '@ringset/test/support/entry-harness.ts'
import { imTable } from '@ringset/test/support/fake-im-table.ts'
import { TOTP } from 'otpauth'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'

const test = new EntryHarness(
  undefined,
  compileTable({ ...imTable(1).table!, level: highestLevel })
)
const { accounts } = test
const password = 'correct horse battery'
const linkMs = 60_000
/** Entry points that require a second factor for administrators and for all users, respectively. */
let base = ''
let strict = ''
beforeAll(async () => {
  base = await test.start({
    signIn: 'accounts',
    viewers: ['listed'],
    accounts: { secondFactor: 'administrators' }
  })
  strict = await test.start({ signIn: 'accounts', accounts: { secondFactor: 'all' } })
})
afterAll(() => test.close())

const codeOf = (call: Promise<unknown>) => call.then(() => 'OK').catch(error => error.code)
const appCode = (secret: string) => ({
  code: new TOTP({ secret }).generate({ timestamp: test.wallMs })
})
const renew = async ({ renewal }: { renewal: string }, at = base) =>
  (await post(`${at}/v1/token`, { renewal })).body
const bearer = ({ token }: { token: string }) => ({ authorization: `Bearer ${token}` })
const join = async (uid: string) =>
  renew(await new Onboarding(base).accept((await accounts.invite(uid, {}, linkMs)).code, password))

async function secondStep(path: string, fields: object): Promise<SecondFactor> {
  test.wallMs += 30_000
  const { body } = await post(`${base}/v1/${path}`, { ...fields, password })
  expect(body.code).toBe('SECOND_FACTOR_REQUIRED')
  const step = new SecondFactor(base, body.ticket)
  expect(await codeOf(step.finish())).toBe('SECOND_FACTOR_REQUIRED')
  return step
}

async function addApp(step: SecondFactor) {
  const { secret } = (await step.state()).totp
  return { secret, step, ...(await step.add(appCode(secret))) }
}

const newAdministrator = async (uid: string) =>
  addApp(
    await secondStep(
      'invitation/accept',
      await accounts.invite(uid, { role: 'administrator' }, linkMs)
    )
  )

it('a password or a reset link neither signs in nor changes the factors', async () => {
  const { step, secret } = await newAdministrator('ann')
  expect(await codeOf(step.remove('totp'))).toBe('FORBIDDEN')
  const own = await renew(await step.finish())
  expect((await get(`${base}/v1/me`, bearer(own))).body.role).toBe('administrator')
  expect(await codeOf(step.finish())).toBe('TICKET_EXPIRED')

  const old = await secondStep('login', { user: 'ann' })
  const thief = await secondStep('invitation/accept', await accounts.reset('ann', linkMs))
  expect(await codeOf(old.prove(appCode(secret)))).toBe('TICKET_EXPIRED')
  const changes = [addApp(thief), thief.remove('totp'), thief.replaceRecoveryCodes()]
  expect(await Promise.all(changes.map(codeOf))).toEqual(Array(3).fill('SECOND_FACTOR_REQUIRED'))
  expect(await codeOf(thief.prove({ passkey: { id: 'totp' } }))).toBe('SECOND_FACTOR_REFUSED')
  expect(JSON.stringify([await thief.state(), test.logged])).not.toContain(secret)
  const events = test.logged.filter(({ uid }) => uid === 'ann').map(one => one.change ?? one.event)
  expect(events).toEqual(['link', 'add-totp', 'signed_in', 'link', 'second_factor_refused'])

  const fresh = await secondStep('invitation/accept', await accounts.reset('ann', linkMs, true))
  expect(await fresh.state()).toMatchObject({ factors: [], recoveryCodesLeft: 0 })
  await test.store.erase('ann')
  expect([...test.store.stored.keys()]).toEqual([])
})

it.each(['none', 'invited', 'accepted'])(
  'a sign-in ends with the account that a restore has removed; the next account: %s',
  async state => {
    const uid = `lost-${state}`
    const former = await join(uid)
    await test.store.erase(uid)
    test.wallMs += 60_000
    if (state === 'invited') await accounts.invite(uid, {}, linkMs)
    if (state === 'accepted') expect(await join(uid)).toMatchObject({ uid })
    expect(await renew(former)).toMatchObject({ code: 'TOKEN_EXPIRED' })
    await test.store.erase(uid)
  }
)

it('a guest gets only tokens of a guest, even while the set does not respond', async () => {
  test.guests.add('gus')
  const { renewal } = await join('gus')
  const { notBeforeMs } = test
  test.notBeforeMs = () => Promise.reject(new Error('the set is down'))
  const { token } = await renew({ renewal }).finally(() => Object.assign(test, { notBeforeMs }))
  expect(verifyToken([test.secret], token, test.wallMs)).toMatchObject({ origin: 'guest' })
})

it('a secret does not sign in an older account that a restore brings back', async () => {
  await join('pat')
  const backup = new Map(test.store.stored)
  await test.store.erase('pat')
  test.wallMs += 60_000
  const successor = await join('pat')
  test.store.stored.clear()
  for (const [key, record] of backup) test.store.stored.set(key, record)
  expect(await renew(successor)).toMatchObject({ code: 'TOKEN_EXPIRED' })
})

it('a code works once, and wrong ones pause the app but not the recovery codes', async () => {
  const { secret, recoveryCodes } = await newAdministrator('bob')
  const one = await secondStep('login', { user: 'bob' })
  const two = await secondStep('login', { user: 'bob' })
  const race = async (steps: SecondFactor[], proof: { code: string }) =>
    (await Promise.all(steps.map(step => codeOf(step.prove(proof))))).toSorted()
  const once = ['OK', 'SECOND_FACTOR_REFUSED']
  expect(await race([one, two], appCode(secret))).toEqual(once)
  const guesses = await race(Array(6).fill(one), appCode(secret))
  expect(guesses.filter(code => code === 'CODES_PAUSED')).toHaveLength(2)
  expect(await race([one, two], { code: recoveryCodes[0]!.toUpperCase() })).toEqual(once)
  test.wallMs += 900_000
  expect(await codeOf(two.state())).toBe('TICKET_EXPIRED')
})

it('a sign-in without a factor ends when its user needs one', async () => {
  const promoted = await join('cy')
  await accounts.setRole('cy', 'administrator')
  expect((await get(`${base}/v1/me`, bearer(promoted))).body.role).toBe('none')
  expect((await renew(promoted)).code).toBe('TOKEN_REVOKED')
  expect((await renew(await join('di'), strict)).code).toBe('TOKEN_REVOKED')
  expect(await codeOf(join('listed'))).toBe('SECOND_FACTOR_REQUIRED')
})

it('a secret that was copied before the first factor gets no role', async () => {
  const copied = await join('fay')
  const { body } = await post(`${base}/v1/second-factor/begin`, { password }, bearer(copied))
  const { secret } = await addApp(new SecondFactor(base, body.ticket))
  await accounts.setRole('fay', 'administrator')
  const roleOf = async (signIn: { renewal: string }) =>
    (await get(`${base}/v1/me`, bearer(await renew(signIn)))).body.role
  expect(await roleOf(copied)).toBe('none')
  const step = await secondStep('login', { user: 'fay' })
  await step.prove(appCode(secret))
  expect(await roleOf(await step.finish())).toBe('administrator')
})

it('a proved ticket ends with a change of the factors, and with the other devices', async () => {
  const { step, secret } = await newAdministrator('gil')
  const signOutOthers = async () => {
    const headers = bearer(await renew(await step.finish()))
    await fetch(`${base}/v1/devices/others`, { method: 'DELETE', headers })
  }
  for (const recover of [() => step.replaceRecoveryCodes(), signOutOthers]) {
    const held = await secondStep('login', { user: 'gil' })
    await held.prove(appCode(secret))
    await recover()
    expect(await codeOf(addApp(held))).toBe('TICKET_EXPIRED')
    expect(await codeOf(held.finish())).toBe('TICKET_EXPIRED')
  }
})

it('a first factor ends other sign-ins and enrolments', async () => {
  const own = await join('eve')
  const other = (await post(`${base}/v1/login`, { user: 'eve', password })).body
  const begin = async () => {
    const { body } = await post(`${base}/v1/second-factor/begin`, { password }, bearer(own))
    return new SecondFactor(base, body.ticket)
  }
  const step = await begin()
  const late = await begin()
  expect((await addApp(step)).recoveryCodes).toHaveLength(10)
  expect(await codeOf(addApp(late))).toBe('TICKET_EXPIRED')
  expect((await get(`${base}/v1/me`, bearer(other))).body.code).toBe('TOKEN_REVOKED')
  expect((await renew(own)).uid).toBe('eve')
  await secondStep('login', { user: 'eve' })
  expect(await step.remove('totp')).toMatchObject({ factors: [], recoveryCodesLeft: 0 })
})

/** Runs a call whose request arrives, but whose response is lost. */
async function withLostAnswer(call: () => Promise<unknown>): Promise<void> {
  const { fetch } = globalThis
  const lossy = vi.spyOn(globalThis, 'fetch').mockImplementationOnce(async (...request) => {
    await (await fetch(...request)).text()
    throw new TypeError('fetch failed')
  })
  expect(await codeOf(call()).finally(() => lossy.mockRestore())).toBe('TIMEOUT')
}

it('each step can be repeated after a lost answer', async () => {
  const invitation = await accounts.invite('hal', { role: 'administrator' }, linkMs)
  const first = await secondStep('invitation/accept', invitation)
  const code = appCode((await first.state()).totp.secret)
  await withLostAnswer(() => first.add(code))
  const { recoveryCodes } = await first.add(code)

  const step = await secondStep('login', { user: 'hal' })
  await withLostAnswer(() => step.prove({ code: recoveryCodes[0]! }))
  const proved = await step.prove({ code: recoveryCodes[0]! })
  expect(proved).toMatchObject({ needsProof: false, recoveryCodesLeft: 9 })
  await withLostAnswer(() => step.finish())
  expect(await codeOf(step.replaceRecoveryCodes())).toBe('TICKET_EXPIRED')
  const { token } = await renew(await step.finish())
  expect(await codeOf(step.finish())).toBe('TICKET_EXPIRED')

  const entry = new EntryApi(base, [])
  const own = new Account({
    request: (method, path, options = {}) => entry.call(method, path, options, token)
  })
  await withLostAnswer(() => own.changePassword(password, 'another long phrase'))
  expect(await codeOf(own.changePassword(password, 'another long phrase'))).toBe('OK')
  expect(await codeOf(own.changePassword(password, 'another long phrase'))).toBe('SIGN_IN_REFUSED')
})

it('a replayed last step gives the same sign-in, and none after its end', async () => {
  const { step } = await newAdministrator('rex')
  const requests = vi.spyOn(globalThis, 'fetch')
  const signIn = await step.finish()
  const body = requests.mock.calls[0]![1]!.body
  requests.mockRestore()
  const replay = async () => (await post(`${base}/v1/second-factor/finish`, body)).body
  expect(await replay()).toMatchObject({ renewal: signIn.renewal })
  await post(`${base}/v1/logout`, { renewal: signIn.renewal })
  expect(await replay()).toMatchObject({ code: 'TICKET_EXPIRED' })
})

it('a code of a wrong clock is named as such, and does not work at its time', async () => {
  const { secret } = await newAdministrator('ida')
  const step = await secondStep('login', { user: 'ida' })
  const early = { code: new TOTP({ secret }).generate({ timestamp: test.wallMs + 300_000 }) }
  const refusal = { code: 'SECOND_FACTOR_REFUSED', facts: { reason: 'clock' } }
  await expect(step.prove(early)).rejects.toMatchObject(refusal)
  test.wallMs += 300_000
  expect(await codeOf(step.prove(early))).toBe('SECOND_FACTOR_REFUSED')
  test.wallMs += 30_000
  const { totp } = await step.prove(appCode(secret))
  const late = new TOTP({ secret: totp.secret }).generate({ timestamp: test.wallMs - 3_600_000 })
  await expect(step.add({ code: late })).rejects.toMatchObject(refusal)
})
