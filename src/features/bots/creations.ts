import { counted, isFinalRefusal } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { groupSession, isUid, parseSession } from '@ringset/protocol'
import type { KeyStamp } from '@ringset/routing-table/access'
import {
  type CreationSource,
  conversationsOf,
  type ServiceContext,
  type ShownCreation
} from '@ringset/services/foundation'
import { type Item, readAvailable } from '@ringset/services/records'
import { botRecords, type StoredBot, type StoredWebhook } from './records.ts'
import { sourceOf } from './suspensions.ts'

/** The number of groups whose webhooks are read concurrently. */
const groupsAtOnce = 16

const stampsOf = ({ keyStamp, webhook }: Partial<StoredBot>): KeyStamp[] =>
  [keyStamp, webhook?.keyStamp].filter(stamp => stamp !== undefined)

/** The bots and incoming webhooks that a person has created. */
export function botCreations(context: ServiceContext): CreationSource {
  const { records } = context
  const bots = records.collection(botRecords.bot)
  const webhooks = records.collection(botRecords.incoming)

  /** No index leads from a user to webhooks, but the user's list has former groups too. */
  async function webhooksOf(uid: string) {
    const groups = await Array.fromAsync(
      conversationsOf(context, uid, true),
      ({ session }) => parseSession(session).routingKey
    )
    const own: Item<StoredWebhook>[] = []
    let isPartial = false
    while (groups.length > 0) {
      const some = groups.splice(0, groupsAtOnce)
      const { found, hasGaps } = await readAvailable(some, group => webhooks.list(group))
      const all = found.flatMap(({ items }) => items)
      own.push(...all.filter(({ value }) => value.createdBy === uid && !value.takenOver))
      isPartial ||= hasGaps
    }
    return { own, isPartial }
  }

  function shown(
    kind: string,
    id: string,
    name: string,
    createdBy: string,
    atMs = 0
  ): ShownCreation {
    const state = atMs === 0 ? 'active' : atMs > records.wallMs() ? 'ending' : 'suspended'
    return { kind, id, name, createdBy, state, suspendsAtMs: atMs || undefined }
  }

  /** Only the admins of a group can replace its webhook, so they are told in the group. */
  async function warn({ owner, key, value }: Item<StoredWebhook>, atMs: number): Promise<void> {
    const days = counted(Math.round((atMs - records.wallMs()) / 86_400_000), 'day')
    const body = `The creator of the webhook "${value.name}" has left, so it stops in ${days}. Replace it, or ask an administrator to take it over.`
    const notice = { uid: '', session: groupSession(owner), notice: true, body }
    await context
      .asBackend()
      .append({ ...notice, key: `webhook ${key} ends` })
      .catch(error => {
        if (!isFinalRefusal(error)) throw error
      })
  }

  return {
    async of(uid, keyIds) {
      const { own, isPartial } = uid === '' ? { own: [], isPartial: false } : await webhooksOf(uid)
      const creations = own.map(({ owner, key, value }) =>
        shown('webhook', `${owner}/${key}`, `${value.name} in ${owner}`, uid, value.suspendsAtMs)
      )
      const all = { creations, isPartial }
      if (keyIds.length === 0) return all
      for await (const page of pagesAfter(after => bots.find({ after }))) {
        all.isPartial ||= page.isPartial
        for (const { owner, value } of page.items) {
          const stamp = stampsOf(value).find(
            one => keyIds.includes(one.split('-')[0]!) && !value.takenOver?.stamps.includes(one)
          )
          const key = sourceOf(context.table().table, value, stamp)
          if (stamp)
            creations.push(shown('bot', owner, owner, key?.creator ?? uid, key?.suspendsAtMs))
        }
      }
      return all
    },

    async suspend(uid, atMs) {
      const { own, isPartial } = await webhooksOf(uid)
      const { hasGaps } = await readAvailable(own, async item => {
        const isNew = atMs !== undefined && item.value.suspendsAtMs === undefined
        if (isNew && atMs > records.wallMs()) await warn(item, atMs)
        await webhooks.update(item.owner, item.key, stored => {
          if (stored === undefined || stored.takenOver) return stored
          return { ...stored, suspendsAtMs: atMs && Math.min(atMs, stored.suspendsAtMs ?? atMs) }
        })
      })
      return { isPartial: isPartial || hasGaps }
    },

    async takeOver(kind, id, by) {
      const taken = <T extends Partial<StoredBot>>(stored: T | undefined) =>
        stored && {
          ...stored,
          suspendsAtMs: undefined,
          takenOver: { by, stamps: stampsOf(stored) }
        }
      const [owner = '', key = id] = id.split('/')
      if (!isUid(owner)) return false
      if (kind === 'bot') return (await bots.update(id, id, taken)) !== undefined
      return kind === 'webhook' && (await webhooks.update(owner, key, taken)) !== undefined
    }
  }
}
