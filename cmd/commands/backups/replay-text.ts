/* The part of a restore's or a recovery's plan that concerns revocations. */

import { getOrInsert } from '@ringset/base/collections'
import {
  holderOf,
  isDeletion,
  type ReplayPlan,
  type RevocationReplay,
  ruleOf
} from '@ringset/operations/backup'
import {
  type AccessChange,
  type RevocationKind,
  standings,
  userRoles
} from '@ringset/protocol/records'

type Lists = Readonly<Record<string, readonly string[]>>

/** The maximum number of list items shown. The JSON output includes all items. */
const shownItemsMax = 30

/** Returns the heading and the item text under which a plan lists each kind of change. */
const descriptions: Record<RevocationKind, (change: AccessChange) => [string, string]> = {
  apiKey: ({ name }) => ['API keys', name],
  keyScope: ({ name, subject }) => ['API key scopes', `${subject.split(' ')[1]} of ${name}`],
  leakedKey: ({ name }) => ['leaked API keys, with what they created', name],
  listed: ({ name, subject }) => [name, subject],
  cutoff: ({ name }) => ['sign-outs', name === '' ? 'all users' : `all users with prefix ${name}`],
  suspension: ({ name }) => ['suspended tenants', name],
  recall: ({ subject }) => ['recalled messages', subject],
  edit: ({ subject }) => ['edited messages', subject],
  invitation: ({ name }) => ['group invitations', name],
  membership: ({ name, subject, to }) =>
    to < standings.indexOf('member')
      ? ['memberships', `${subject} in ${name}`]
      : ['group roles', `${subject} in ${name} (now ${standings[to]})`],
  dissolution: ({ name }) => ['dissolved groups', name],
  tenantErasure: ({ subject }) => ['erased tenants, with all their data', subject],
  groupDeletion: ({ name }) => ['deleted groups, with all their messages', name],
  roomBan: ({ name, subject }) => ['room bans', `${subject} in ${name}`],
  credential: change => [ruleOf(change)?.title ?? 'credentials', holderOf(change)],
  linkUses: ({ subject, to }) => ['uses of team links', `${subject} (${to} left)`],
  renewal: ({ name }) => ['replaced renewal secrets', name],
  role: ({ name, to }) => ['roles', `${name} (now ${userRoles[to]})`],
  block: ({ name, subject }) => ['blocks', `${subject} by ${name}`],
  signIn: ({ name }) => ['sign-outs', name],
  signOut: ({ name }) => ['sign-outs', name],
  guest: ({ name }) => ['guest limits', name],
  ban: ({ name }) => ['bans', name],
  deactivation: ({ name }) => ['deactivations', name],
  retirement: ({ name }) => ['deleted bots', name],
  erasure: ({ name }) => ['erased users, with all their messages', name]
}

export function listsOf(changes: readonly AccessChange[]): Lists {
  const lists = new Map<string, Set<string>>()
  for (const change of changes) {
    const [heading, item] = descriptions[change.kind](change)
    getOrInsert(lists, heading, () => new Set()).add(item)
  }
  return Object.fromEntries([...lists].map(([heading, items]) => [heading, [...items].sort()]))
}

export function replayReport({ sources, ignored, choices }: RevocationReplay, plan: ReplayPlan) {
  const { gap = null, effective, voidsSignIns, ownerless, needLinks, remaining, differences } = plan
  return {
    sources: [...new Set(sources.map(({ source }) => source))],
    ignored: [...new Set(ignored)],
    choices,
    gap,
    isBlind: plan.isBlind,
    voidsSignIns,
    affectsAll: plan.affectsAll,
    revocations: listsOf(effective.filter(change => !isDeletion(change))),
    deletions: listsOf(effective.filter(isDeletion)),
    precautions: listsOf(plan.precautions),
    declined: listsOf(plan.declined),
    ownerless,
    needLinks,
    remaining,
    differences
  }
}

export type ReplayReport = ReturnType<typeof replayReport>

function shortList(items: readonly string[]): string {
  const more = items.length - shownItemsMax
  return (
    items.slice(0, shownItemsMax).join(', ') + (more > 0 ? `, and ${more} more (see --json)` : '')
  )
}

export function section(title: string, lists: Lists | readonly string[]): string[] {
  const items = Array.isArray(lists)
    ? lists
    : Object.entries(lists as Lists).map(([name, all]) => `${name}: ${shortList(all)}`)
  return items.length === 0 ? [] : ['', title, ...items.map(item => `  - ${item}`)]
}

const paragraph = (isShown: boolean, text: string): string[] => (isShown ? ['', text] : [])

export function replayLines(report: ReplayReport, linksFile: string | undefined): string[] {
  const { choices, gap, sources } = report
  const since = gap?.sinceMs === undefined ? '' : ` after ${new Date(gap.sinceMs).toISOString()}`
  const resetsAll = (choices.resetPasswords ?? (report.isBlind && 'all')) === 'all'
  const deletions = {
    replay: 'Deletions to replay. They are permanent:',
    skip: 'Deletions to skip:',
    ask: 'Deletions, which you confirm separately:'
  }
  return [
    ...section('Revocations are read from:', sources),
    ...section('Not used as a source:', report.ignored),
    ...section('Revocations to replay:', report.revocations),
    ...section(deletions[choices.deletions ?? 'ask'], report.deletions),
    ...paragraph(
      'recalled messages' in report.deletions,
      'A recall applies only to the original message, never to another one with the same msgid.'
    ),
    ...paragraph(
      'edited messages' in report.deletions,
      'An edited message is recalled if only the text from before the edit is left.'
    ),
    ...section('Not replayed, because of the cut-off or an earlier choice:', report.declined),
    ...paragraph(
      gap !== null,
      `Revocations${since} may be missing, because ${gap?.reason}. If data directories or a later backup survive elsewhere, pass them with --newer.${resetsAll ? '' : ' Passwords that were changed in that period work again, unless you add --reset-passwords all.'}`
    ),
    ...paragraph(
      report.isBlind,
      `The sources do not cover all the time since the backup, so any credential may have been revoked in response to the intruder. All keys, webhooks and links are therefore revoked${resetsAll ? ', and all passwords are deleted. To keep the passwords of users without a role, add `--reset-passwords administrators`' : ''}.`
    ),
    ...section('Revoked as a precaution:', report.precautions),
    ...paragraph(
      report.voidsSignIns,
      `All users${report.affectsAll ? '' : ' of the recovered sets'} must sign in again.`
    ),
    ...section(
      'The following will have access, in addition to those in the configuration file. Revoke ' +
        'any that should not:',
      report.remaining
    ),
    ...paragraph(
      !report.voidsSignIns,
      'Tokens that were valid in the chosen data work until they expire, unless their user or their key was revoked since.'
    ),
    ...followUpLines(report, linksFile),
    '',
    'Nothing else is carried over from the former data, such as its later accounts, members and unbans, or its settings, timers, mutes, privacy choices and cleared histories.',
    ...section('These cluster settings differ:', report.differences)
  ]
}

/** What the operator has to do afterwards. */
export function followUpLines(
  { ownerless, needLinks }: Pick<ReplayPlan, 'ownerless' | 'needLinks'>,
  linksFile: string | undefined
): string[] {
  return [
    ...paragraph(
      ownerless.length > 0,
      `These groups lose their owner, and are archived until you run \`ringset group set-owner GROUP USER\`: ${shortList(ownerless)}.`
    ),
    ...paragraph(
      needLinks.length > 0,
      `These users need a new link ${linksFile ? `from ${linksFile}` : '(--links FILE, or `ringset user reset USER`)'}: ${shortList(needLinks)}.`
    )
  ]
}
