import { p2pSession } from '@ringset/protocol'
import { TOTP } from 'otpauth'
import { expect } from 'vitest'

// biome-ignore lint/suspicious/noExplicitAny: the tests examine JSON.
export type Json = any

/** A cluster with one set down. All names map to the surviving set. */
export interface Survivors {
  /** A uid or the name of a group or room. */
  nameOf(stem: string, suffix?: string): string
  /** Invites a user, and returns a token of that user. */
  invited(uid: string, fields?: object): Promise<string>
  readonly password: string
  api(method: string, body?: object, tenant?: string, idempotencyKey?: string): Promise<Json>
  /** @param operation such as `DELETE devices/1`. Without a method, it is POST if it has a body. */
  atEntry(operation: string, body?: object, token?: string): Promise<Json>
}

/**
 * A random id maps to either of the two sets. With this many ids, both are very likely to be hit.
 */
export const randomIds = 8

/** Returns a function that calls a method with the user's token, and then with a key. */
export const atBothPorts =
  ({ api, atEntry }: Pick<Survivors, 'api' | 'atEntry'>, uid: string, token: string) =>
  async (method: string, body: object = {}): Promise<Json> => {
    await atEntry(method, body, token)
    return await api(method, { ...body, uid })
  }

export const refused = (call: Promise<unknown>, code: string) =>
  expect(call).rejects.toMatchObject({ code })

/**
 * What the users of the healthy set can do with the core, beyond the examples of the methods. Each
 * call must succeed, or be refused for a reason other than the outage.
 */
export const isolationCalls: Record<string, (survivors: Survivors) => Promise<void>> = {
  async files({ api, atEntry, invited, nameOf }) {
    const uid = nameOf('mia')
    const to = nameOf('noa')
    const [token] = await Promise.all([invited(uid), invited(to)])
    const session = p2pSession(uid, to)
    const file = { name: 'a.txt', type: 'text/plain', sizeBytes: 1 }
    const { id, url } = await api('create-upload', { from: uid, to, ...file })
    await fetch(url, {
      method: 'PUT',
      headers: { 'content-type': 'application/octet-stream' },
      body: 'a'
    })
    await api('send-message', { from: uid, to, content: { files: [{ id, ...file }] } })
    await api('get-file-address', { session, id })
    const copy = await atEntry(`files/${id}/copies`, { session, to: session }, token)
    await atEntry(`DELETE files/${copy.id}?session=${session}`, undefined, token)
    await atEntry('files/limits', undefined, token)
  },

  async accounts({ api, atEntry, invited, nameOf, password }) {
    const uid = nameOf('ola')
    const token = await invited(uid, { role: 'administrator' })
    const get = (route: string) => atEntry(route, undefined, token)
    for (const route of ['sign-in', 'gateways', 'me', 'second-factor']) await get(route)
    const both = atBothPorts({ api, atEntry }, uid, token)
    await both('find-profiles', { text: 'ola' })
    await both('update-profile', { name: 'Ola' })
    await atEntry('get-profiles', { uids: [uid] }, token)
    await both('get-profile-picture', { uid })

    const { code } = await atEntry('admin/invite-account', { uid: nameOf('pam') }, token)
    await atEntry('invitation', { code })
    for (const verb of ['deactivate', 'reactivate'])
      await api(`${verb}-user`, { uid: nameOf('pam') })
    for (let i = 0; i < randomIds; i++) {
      const link = await atEntry('admin/create-team-link', { limit: 1, ttlSeconds: 600 }, token)
      const other = await api('create-team-link', { limit: 1 })
      await atEntry('team-link', { code: link.code })
      const user = nameOf(`new${i}`)
      if (i < 2) await atEntry('team-link/join', { code: other.code, user, name: user, password })
      await atEntry('admin/revoke-team-link', { id: link.id }, token)
      await api('revoke-team-link', { id: other.id })
    }
    await api('list-invitations')
    await atEntry('admin/list-invitations', {}, token)
    await api('revoke-invitation', { uid: nameOf('pam') })
    await atEntry('admin/revoke-invitation', { uid: nameOf('pam') }, token)
    await atEntry('export-user', {}, token)
    await atEntry('admin/list-team-links', {}, token)
    await atEntry('admin/team', { name: uid }, token)
    await api('list-team-links')

    const groups = [nameOf('studio')]
    await api('create-group', { group: groups[0], owner: uid })
    const guests = [nameOf('gia'), nameOf('gus')] as const
    await api('invite-guest', { uid: guests[0], groups })
    await atEntry('admin/invite-guest', { uid: guests[1], groups }, token)
    await api('update-guest', { uid: guests[0], untilMs: 0 })
    await atEntry('admin/update-guest', { uid: guests[1], untilMs: 0 }, token)
    await api('list-guests')
    await atEntry('admin/list-guests', {}, token)
    await both('find-groups-with-guests', { groups })
    await api('demote-member', { uid: guests[0], groups })
    await atEntry('admin/demote-member', { uid: guests[1], groups }, token)
    await api('promote-guest', { uid: guests[0] })
    await atEntry('admin/promote-guest', { uid: guests[1] }, token)

    const first = await atEntry('login', { user: uid, password })
    await atEntry('logout', { renewal: first.renewal })
    await atEntry('login', { user: uid, password })
    const { devices } = await get('devices')
    const other = devices.find(({ isCurrent }: Json) => !isCurrent)
    await atEntry(`DELETE devices/${other.id}`, undefined, token)

    const { ticket } = await atEntry('second-factor/begin', { password }, token)
    const { totp } = await atEntry('second-factor/state', { ticket })
    await atEntry('second-factor/add', {
      ticket,
      code: new TOTP({ secret: totp.secret }).generate()
    })
    const { recoveryCodes } = await atEntry('second-factor/recovery-codes', { ticket })
    const asked = await atEntry('login', { user: uid, password }).catch(error => error)
    await atEntry('second-factor/prove', { ticket: asked.ticket, code: recoveryCodes[0] })
    await atEntry('second-factor/finish', { ticket: asked.ticket })
    await atEntry('second-factor/remove', { ticket, id: 'totp' })
    await atEntry('password', { current: password, password: `${password} again` }, token)
  }
}
