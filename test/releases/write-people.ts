import { createHash, generateKeyPairSync, randomBytes } from 'node:crypto'
import {
  Account,
  type BasicClient,
  connect,
  Directory,
  Onboarding,
  Personal,
  Push,
  Schedule,
  SecondFactor
} from '@ringset/sdk/client'
import { isoCBOR } from '@simplewebauthn/server/helpers'
import { TOTP } from 'otpauth'
import { post } from '../support/entry-harness.ts'
import { eventually } from '../support/eventually.ts'
import { pngOf } from '../support/pictures.ts'
import type { PushEndpoint } from '../support/push-endpoint.ts'
import { teamPassword as password } from '../support/team.ts'
import type { ReleaseSite } from './release-cluster.ts'

/** Mei is invited, and Raj uses a team link. Both are in the group `library`. */
export async function addAccounts({
  test,
  entry
}: ReleaseSite): Promise<[BasicClient, BasicClient]> {
  const { api } = test.cluster.control
  const onboarding = new Onboarding(entry)
  const accept = async ({ code }: { code: string }) =>
    await connect({ entry, ...(await onboarding.accept(code, password)) })
  const mei = await accept(
    await api.inviteAccount({ uid: 'mei', name: '林梅', role: 'administrator' })
  )
  await mei.group('library').create({ joining: 'open' })
  const { code } = await api.createTeamLink({ limit: 5 })
  const raj = await accept(
    await onboarding.joinTeam({ code: code!, user: 'raj', name: 'Raj', password })
  )
  await eventually(
    'Raj is in the default group',
    20_000,
    async () => (await mei.group('library').members()).length === 2
  )
  return [mei, raj]
}

export async function personalize(client: BasicClient, endpoint: PushEndpoint): Promise<void> {
  await new Directory(client).update({ status: 'reading', picture: pngOf(64) })
  await new Personal(client).setQuietHours({
    from: '22:00',
    to: '07:00',
    timeZone: 'Asia/Shanghai'
  })
  // The first reminder leaves a permit, and the second one keeps its content.
  const schedule = new Schedule(client)
  await schedule.remind({ text: 'now' }, { atMs: Date.now() })
  await eventually('the reminder', 20_000, async () => (await schedule.list()).length === 0)
  await schedule.remind({ text: 'next year' }, { atMs: Date.now() + 365 * 86_400_000 })
  await new Push(client).subscribe(endpoint.subscription('phone'))
  await client.updatePrivacy({ firstMessage: 'request' })
  await client.showPresence(false)
}

/** Users with these names are banned, deactivated, erased and a guest. */
export async function removeUsers({ test, entry }: ReleaseSite): Promise<void> {
  const { api } = test.cluster.control
  for (const uid of ['banned', 'deactivated', 'erased']) {
    await api.updateProfile({ uid, name: uid })
    await api.sendMessage({ from: uid, to: 'raj', text: 'goodbye' })
  }
  await api.banUser({ uid: 'banned' })
  await api.createGroup({ group: 'visitors', owner: 'raj' })
  await api.inviteGuest({ uid: 'guest', groups: ['visitors'] })
  await api.deactivateUser({ uid: 'deactivated' })
  await api.deleteBot({ uid: (await api.createBot({ uid: 'retired' })).uid })
  await api.eraseUser({ uid: 'erased' })
  // A task removes the profile. It must not change what is observed later.
  const directory = new Directory(test.client('mei', { entry }))
  await eventually('the erasure', 60_000, async () => {
    return !JSON.stringify(await directory.list()).includes('"erased"')
  })
}

/** Adds an authenticator app and a passkey. Returns a recovery code. */
export async function addFactors({ entry }: ReleaseSite, client: BasicClient) {
  const ticket = await new Account(client).factorTicket(password)
  const step = new SecondFactor(entry, ticket)
  const { secret } = (await step.state()).totp
  const { recoveryCodes } = await step.add({ code: new TOTP({ secret }).generate() })
  const origin = entry.replace('127.0.0.1', 'localhost')
  const request = async (name: string, fields = {}) =>
    (await post(`${origin}/v1/second-factor/${name}`, { ticket, ...fields }, { origin })).body
  const { passkeyCreation } = await request('state')
  await request('add', { passkey: newPasskey(origin, passkeyCreation.challenge) })
  return { recoveryCode: recoveryCodes[0]! }
}

/** A browser's response to the creation of an Ed25519 key (WebAuthn, 6.5). */
function newPasskey(origin: string, challenge: string): object {
  type Value = Parameters<typeof isoCBOR.encode>[0]
  const cbor = (...entries: [string | number, Value][]) =>
    Buffer.from(isoCBOR.encode(new Map(entries)))
  const { x } = generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' })
  const id = randomBytes(16)
  const flags = Buffer.of(0x41)
  const counterAndModel = Buffer.alloc(20)
  const authData = Buffer.concat([
    createHash('sha256').update('localhost').digest(),
    flags,
    counterAndModel,
    Buffer.of(0, id.length),
    id,
    cbor([1, 1], [3, -8], [-1, 6], [-2, Buffer.from(x!, 'base64url')])
  ])
  const response = {
    clientDataJSON: Buffer.from(
      JSON.stringify({ type: 'webauthn.create', challenge, origin })
    ).toString('base64url'),
    attestationObject: cbor(
      ['fmt', 'none'],
      ['attStmt', new Map()],
      ['authData', authData]
    ).toString('base64url')
  }
  return {
    id: id.toString('base64url'),
    rawId: id.toString('base64url'),
    type: 'public-key',
    response
  }
}
