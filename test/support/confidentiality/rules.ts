/*
 * The rules for who may see which data. This table is the specification that the confidentiality
 * test checks, so it shares no code with the servers' access checks.
 */

import type { GroupChoice, GroupSettings } from '@ringset/protocol'

/** A group, a room or a direct conversation. All belong to the tenant `acme`. */
export interface Place {
  readonly type: 'group' | 'room' | 'pair'
  /** The name of a group or room. For a pair, the user who talks with the victim. */
  readonly name: string
  readonly session: string
  /** A group's settings after its last change. */
  readonly settings?: Partial<GroupSettings>
  readonly isDissolved?: boolean
  /**
   * The messages with a file, a thread, reactions and a pin. The first is from after the removals.
   * The second is from before them, and has later replies and reactions.
   */
  readonly targets: { readonly msgid: number; readonly fileId: string }[]
  webhookId: string
  callId: string
}

export interface Viewer {
  readonly name: string
  /** Empty for a key or an anonymous caller. */
  readonly uid: string
  readonly tenant: 'acme' | 'beta' | 'none'
  /**
   * The relation to the places. `left` and `removed` were members of all groups at first, and the
   * latter is also banned from the room. `lockedOut` is a member who is banned, deactivated or
   * an expired guest.
   * A `guest` has been a member of the groups in `joined` from their first message on.
   */
  readonly relation:
    | 'owner'
    | 'stranger'
    | 'bot'
    | 'left'
    | 'removed'
    | 'lockedOut'
    | 'key'
    | 'guest'
  readonly scopes?: readonly string[]
  /** The groups to which the viewer has been admitted during the test. */
  readonly joined: Set<Place>
  /** The groups from which a guest has been removed. */
  readonly former: Set<Place>
  /**
   * A guest who was a member of all groups at first, and keeps only the titles that they had then.
   */
  readonly isDemoted?: boolean
}

/** When an item was written: before the removals and bans, after them, or after the joins. */
export type Era = 'early' | 'late' | 'last'

/** What the rules need to know about an item. */
interface Origin {
  readonly era: Era
  readonly place?: Place | undefined
}

export interface Item extends Origin {
  readonly kind: keyof typeof rules
  /** For the report. */
  readonly label: string
  /** Set for `attack` and `unsent`. */
  readonly writer?: Viewer
}

/** Whether a setting affects read access. The test covers each combination of those that do. */
export const decidesAccess: Record<GroupChoice, boolean> = {
  joining: true,
  history: true,
  reading: true,
  status: true,
  posting: false,
  adding: false,
  alerting: false,
  slowMode: false,
  formerMembers: false
}

const isOpen = ({ settings, isDissolved }: Place): boolean =>
  settings?.joining === 'open' && settings.status === 'active' && !isDissolved

const isPublic = (place: Place): boolean =>
  isOpen(place) && place.settings?.history === 'all' && place.settings.reading === 'anyone'

/** The timeline of a conversation has its messages, and the changes of its members and settings. */
function readsTimeline({ relation, joined }: Viewer, { place, era }: Origin): boolean {
  if (place?.type === 'room') return relation !== 'removed'
  if (place?.type !== 'group') return false
  if (joined.has(place) && (era === 'last' || place.settings?.history === 'all')) return true
  if ((relation === 'left' || relation === 'removed') && era === 'early') return true
  return isPublic(place) && relation !== 'removed' && relation !== 'bot'
}

interface Rule {
  /** The rule for an active user or bot of the same tenant. */
  user(viewer: Viewer, item: Origin): boolean
  /** A key of the same tenant needs one of these. */
  readonly scopes: readonly string[]
}

/** `tokens` permits acting as any user, and an export has all data of its user. */
const ofUsers = ['tokens', 'users:export']

const rules = {
  /** Texts, edits, replies, reactions, fields, previews, and names and bytes of files. */
  message: { user: readsTimeline, scopes: [...ofUsers, 'messages:read'] },
  /**
   * A reaction belongs to its message, so a member who returns sees those added in the meantime.
   */
  lateReaction: {
    user: (viewer, item) =>
      readsTimeline(viewer, viewer.joined.has(item.place!) ? { ...item, era: 'early' } : item),
    scopes: [...ofUsers, 'messages:read']
  },
  /** An unfinished stream becomes a message after the joins. */
  stream: {
    user: (viewer, item) => readsTimeline(viewer, { ...item, era: 'last' }),
    scopes: [...ofUsers, 'messages:read']
  },
  roomBan: { user: () => false, scopes: ['rooms:read', 'rooms:write'] },
  roomMessage: { user: readsTimeline, scopes: [...ofUsers, 'rooms:read'] },
  /** The uid of a member who is not in the directory. */
  member: {
    user: (viewer, item) => viewer.joined.has(item.place!) || readsTimeline(viewer, item),
    // A deactivation reports the new owners of the user's groups.
    scopes: [...ofUsers, 'messages:read', 'groups:read', 'users:read', 'users:write']
  },
  /** The title and the description of a group. */
  description: {
    user: (viewer, item) =>
      item.place!.settings?.joining !== 'closed' || readsTimeline(viewer, item),
    scopes: [...ofUsers, 'messages:read', 'groups:read', 'users:read']
  },
  /** A group's `data`. Its changes are in the timeline, and a member also sees the latest. */
  groupData: {
    user: (viewer, item) => viewer.joined.has(item.place!) || readsTimeline(viewer, item),
    scopes: [...ofUsers, 'messages:read', 'groups:read', 'users:read']
  },
  /** A group's label, which no user sees. */
  label: { user: () => false, scopes: ['groups:read'] },
  /** Members may see it if they may add users. */
  invitation: {
    user: ({ joined }, { place }) => joined.has(place!) && place!.settings?.adding === 'members',
    scopes: ['tokens']
  },
  /** Names, status, picture, and the commands of a bot. */
  profile: { user: () => true, scopes: [...ofUsers, 'users:read', 'users:write', 'bots'] },
  /** The device id included in messages. */
  deviceId: { user: () => true, scopes: [...ofUsers, 'users:read', 'users:write', 'bots'] },
  /** The name of an account. */
  account: { user: () => true, scopes: [...ofUsers, 'users:read', 'users:write', 'accounts:read'] },
  /** A user with whom the victim talks, or whom the victim has blocked. */
  contact: { user: () => false, scopes: [...ofUsers, 'messages:read', 'users:read'] },
  /** What only its owner sees: devices, the names of webhooks, the signalling of a call. */
  personal: { user: () => false, scopes: [...ofUsers, 'users:read'] },
  /** A reminder, or a scheduled message that is not yet due. Its recipients must not see it yet. */
  scheduled: { user: () => false, scopes: [...ofUsers, 'messages:read'] },
  /** The victim's data about another tenant. A key gets it only by acting as the victim. */
  foreign: { user: () => false, scopes: ['tokens'] },
  botAddress: { user: () => false, scopes: ['bots'] },
  /**
   * Keys, links, passwords and renewal secrets, and recalled texts. No later response may contain
   * them.
   */
  secret: { user: () => false, scopes: [] },
  /** A message that its writer has scheduled, and may no longer send when it is due. */
  unsent: { user: () => false, scopes: [] },
  /** What an outsider has tried to write. `mayShow` decides. */
  attack: { user: () => true, scopes: [] }
} satisfies Record<string, Rule>

/** The kinds of data that a guest sees in their own groups. An invitation is not among them. */
const ofGroups: readonly Item['kind'][] = [
  'message',
  'lateReaction',
  'stream',
  'member',
  'groupData',
  'description'
]

/**
 * A guest sees nothing unless this function lists it. All profiles with a marker belong to members
 * of each group, and other outsiders can write only to a group that is open.
 */
function mayShowToGuest(viewer: Viewer, { kind, place, era, writer }: Item): boolean {
  const { joined, former, tenant } = viewer
  if (writer !== undefined) {
    const isActive = writer.relation !== 'lockedOut' && writer.tenant === tenant
    return writer === viewer || (isActive && [...joined].some(isOpen))
  }
  if (kind === 'profile' || kind === 'account') return joined.size > 0
  if (viewer.isDemoted) return kind === 'description' && era === 'early'
  if (kind === 'deviceId') return joined.size + former.size > 0
  return ofGroups.includes(kind) && (joined.has(place!) || (former.has(place!) && era === 'early'))
}

/** Whether a response, an event, a push or a file for this viewer may contain the item. */
export function mayShow(viewer: Viewer, item: Item): boolean {
  const { relation, tenant, scopes = [] } = viewer
  if (item.kind === 'unsent') return item.writer === viewer && relation !== 'lockedOut'
  if (relation === 'guest') return mayShowToGuest(viewer, item)
  if (item.writer !== undefined) {
    return item.writer.relation !== 'lockedOut' && item.writer.tenant === tenant
  }
  if (relation === 'owner') return item.kind !== 'secret'
  if (tenant !== 'acme') return false
  if (relation === 'lockedOut') return false
  const rule: Rule = rules[item.kind]
  return relation === 'key'
    ? scopes.some(one => rule.scopes.includes(one))
    : rule.user(viewer, item)
}
