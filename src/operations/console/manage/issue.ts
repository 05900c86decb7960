import { randomBytes } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { withOverrides } from '@ringset/control/config'
import { PublicHttpClient } from '@ringset/net/http'
import type { ApiResponse } from '@ringset/net/rpc'
import { operatorRecords, webhookOwner } from '@ringset/protocol/records'
import { tenantOf } from '@ringset/routing-table'
import { keyIdOf } from '@ringset/routing-table/access'
import { mailAddressOf } from '@ringset/services/accounts'
import { KeyOperator } from '../../operators/key-operator.ts'
import type { Issue } from '../api/actions.ts'
import type { Issued } from '../api/console-api.ts'
import type { Scene } from '../scene.ts'
import { pendingText, replaceWebhook, webhookOf } from './settings-actions.ts'

const daySeconds = 86_400

/** Makes a change, and returns its secret. The secret cannot be retrieved later. */
export async function issue(scene: Scene, asked: Issue): Promise<Issued> {
  const { place, actor, uid } = scene
  const { config } = place.parts
  const api = await place.api(actor, { uid })
  const page = config.entry.publicUrl?.replace(/\/*$/, '/') ?? ''
  const personal = ({ code, mailed, mailError }: ApiResponse<'inviteAccount'>): Issued => ({
    secret: `${page}#invitation=${code}`,
    note: mailed
      ? 'Sent by mail.'
      : `${mailError ? `The e-mail could not be sent: ${mailError}. ` : ''}Share this link ` +
        'with the user. It works once.'
  })
  switch (asked.do) {
    case 'invite': {
      const { user, name, role } = asked
      return personal(
        await api.inviteAccount({ uid: user, name, role, email: mailAddressOf(config, user) })
      )
    }
    case 'reset':
      return personal(await api.resetAccount(asked))
    case 'team-link': {
      // The API accepts the prefix of a tenant that was never added, but here it is a typo.
      const tenant = tenantOf(asked.prefix, scene.place.parts.keeper.view().table)?.id ?? ''
      await scene.place.withControl(control => new KeyOperator(control).requireTenant(tenant))
      const { code } = await api.createTeamLink({ ...asked, ttlSeconds: asked.days * daySeconds })
      return { secret: `${page}#team=${code}`, note: 'Anyone who has this link can join.' }
    }
    case 'key':
      return await createKey(scene, asked)
    case 'sink':
      return await saveSink(scene, asked)
  }
}

async function createKey(
  { place, actor, uid }: Scene,
  { name, scopes, tenant, days }: Issue & { do: 'key' }
): Promise<Issued> {
  const permissions = {
    name,
    scopes,
    tenant,
    callsPerSecond: 0,
    expiresAtMs: days && Date.now() + days * daySeconds * 1_000
  }
  const title = `Create the API key ${name} with the scopes ${scopes.join(', ')}`
  const { secret, pending } = await place.audited(actor, title, async () => {
    const created = await place.withControl(async control => {
      const keys = new KeyOperator(control)
      await keys.requireTenant(tenant)
      return await keys.create(permissions)
    })
    const ownKeys = place.routes.records.collection(operatorRecords.ownKey)
    if (uid === undefined) return created
    await ownKeys.put(uid, created.key.hash, 0)
    await place.assignCreation({ kind: 'key', id: keyIdOf(created.key.hash), name }, uid)
    return created
  })
  return { secret, note: pendingText(pending) }
}

/**
 * A new URL gets a new secret, so that it never receives a signature that the old URL would accept.
 */
async function saveSink(
  scene: Scene,
  { name, isNew, url, types, prefixes }: Issue & { do: 'sink' }
): Promise<Issued> {
  const { place, actor, uid } = scene
  const { config } = place.parts
  const before = webhookOf(scene, name)
  if (isNew === (before !== undefined)) {
    throw new RingsetError(
      'BAD_REQUEST',
      isNew ? 'a sink with this name already exists' : 'no such sink was created in the console'
    )
  }
  const keepsAddress = before !== undefined && url === ''
  const record = keepsAddress ? before.record : `r${randomBytes(8).toString('hex')}`
  const webhook = { id: name, types: [...types], prefixes: [...prefixes], record }
  // Validate before writing the record.
  withOverrides(config, [{ name: 'events.webhooks', json: JSON.stringify([webhook]) }])
  if (!keepsAddress) new PublicHttpClient(config.outbound).check(url)
  const secret = keepsAddress ? '' : `whsec_${randomBytes(32).toString('base64')}`
  const title = keepsAddress
    ? `Change the filters of the sink ${name}`
    : `Send events to ${new URL(url).host} as the sink ${name}`
  const note = await place.audited(actor, title, async () => {
    if (!keepsAddress)
      await place.routes.records
        .collection(operatorRecords.webhook)
        .put(webhookOwner, record, { url, secret })
    if (!keepsAddress && uid !== undefined)
      await place.assignCreation({ kind: 'sink', id: record, name }, uid)
    return await replaceWebhook(scene, name, [webhook])
  })
  return { secret, note: keepsAddress ? note : `This secret signs the requests. ${note}` }
}
