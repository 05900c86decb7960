/*
 * Repairs users' conversation lists after the recovery of a lost set. The surviving replica may not
 * know the newest conversations of its users, and their new set fetches only those in each user's
 * index. So after each recovery, every set visits the sessions whose home it is, and announces them
 * again to the sets of the affected members. It also sends its users' blocks and cleared histories
 * again to the recovered slots that enforce them.
 */

import { isGroup } from '@ringset/protocol'
import type { RowPage } from '@ringset/raft'
import type { LastRecovery } from '@ringset/routing-table'
import { isPresent } from '#conversation/groups/state/member.ts'
import type { Term } from '#conversation/term.ts'
import { callSlotOnce, commit, eachPage } from '#kernel/leader/steps.ts'
import { idle, type Steps, untilNewTable } from '#kernel/leader/tasks.ts'
import { channelCommands } from '#kernel/state/commands/channel-commands.ts'
import { recoveryCommands } from '#kernel/state/commands/recovery-commands.ts'
import { slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { restrictionOwner, rowOwners } from '#kernel/state/rows/row-owners.ts'
import { introductionId } from '#kernel/state/sessions/group-copies.ts'
import type { RestrictionTask } from '../state/restriction-tasks.ts'

const pageBytes = 16 * 1024
const repairsInFlightMax = 256
/** The sessions and group members that one tick examines. */
const examinedPerTick = 2_000

/** Makes one pass over all sessions after a recovery, once all slots of the lost set are here. */
export function* relist(term: Term): Steps {
  const recovery = dueRecovery(term)
  if (recovery === undefined) yield untilNewTable
  else if (term.machine.ownership.count(term.rows, 'imported') === 0) {
    const pass = term.tasks.start(repairAll(term, recovery))
    try {
      // If another set is lost meanwhile, the pass starts again after that recovery.
      while (!pass.isDone && dueRecovery(term)?.era === recovery.era) yield idle()
    } finally {
      pass.cancel()
    }
  }
}

function dueRecovery({ env, machine, rows }: Term): LastRecovery | undefined {
  const { recovery, sets } = env.table().table!
  const isDue = recovery !== undefined && recovery.era > machine.history.relistedEra(rows)
  return isDue && !sets.some(({ state }) => state === 'lost') ? recovery : undefined
}

function* repairAll(term: Term, { era, epoch }: LastRecovery): Steps {
  const { machine, rows } = term
  // The table records only the latest recovery's epoch, and this set may have missed earlier ones.
  const sinceEpoch = era > machine.history.relistedEra(rows) + 1 ? 0 : epoch
  function* repairPage(page: RowPage['rows']): Steps {
    const batch: Steps[] = []
    let examined = 0
    for (const repair of repairsOf(term, page, sinceEpoch)) {
      if (repair !== undefined) batch.push(repair)
      if (++examined % examinedPerTick > 0 && batch.length < repairsInFlightMax) continue
      yield batch.splice(0)
      yield 0
    }
    yield batch
    if (examined > 0) yield 0
  }
  const slots = [...machine.ownership.slotsIn(rows, 'owned')]
  for (const kind of ['session', 'settings']) {
    for (const slot of slots)
      yield* eachPage(term, slotRowKey(slot, kind, ''), pageBytes, repairPage)
  }
  while (!(yield* commit(term, recoveryCommands.relisted, { era }))) yield 0
}

/** Yields a repair, or undefined if none is needed, for each row and for each group member. */
function* repairsOf(
  term: Term,
  page: RowPage['rows'],
  sinceEpoch: number
): Generator<Steps | undefined> {
  const { env, machine, routes, rows } = term
  const isRecovered = (slot: number): boolean => env.table().owner(slot)!.slotEpoch > sinceEpoch
  const hasMoved = (name: string): boolean => isRecovered(env.table().slotOf(name))
  for (const { kind, id, slot: userSlot } of page.map(([key]) => slotRowName(key))) {
    if (kind === 'settings') {
      const uid = rowOwners.member.nameOf(id)
      const task = { slot: userSlot, uid, session: id.slice(0, -uid.length - 1) }
      yield hasMoved(restrictionOwner(task.session, uid)) ? restrict(term, task) : undefined
      continue
    }
    const { slot, members } = routes.route(id)
    const row = machine.sessions.get(rows, slot, id)
    // A recovered home has lost its outbox, and may have taken the session from a copy.
    if (!isGroup(id)) {
      const isDue = row.latest > 0 && (isRecovered(slot) || members.some(hasMoved))
      yield isDue ? announce(term, id, row.latest) : undefined
      continue
    }
    for (const member of [...machine.groups.members(rows, row)]) {
      const isDue = isPresent(member) && (isRecovered(slot) || hasMoved(member.uid))
      yield isDue ? announce(term, introductionId({ uid: member.uid, session: id }), 0) : undefined
    }
  }
}

function* restrict(term: Term, task: RestrictionTask): Steps {
  const { env, machine, rows } = term
  const { uid, session } = task
  for (; ; yield 0) {
    const settings = machine.settings.of(rows, task, session)
    if (settings === undefined) return
    const { version, blocked, clearedTo } = settings
    const slot = env.table().slotOf(restrictionOwner(session, uid))
    const restriction = { uid, session, version, blocked, clearedTo }
    if (yield* callSlotOnce(term, slot, 'RESTRICT', restriction)) return
  }
}

/** Sends a session's newest message, or a member's introduction, to the members' sets. */
function* announce(term: Term, session: string, msgid: number): Steps {
  for (; ; yield 0) {
    const { slot, localMembers, targetSets } = term.routes.ofItem(session)
    // If the slot has moved away during the pass, the session's next message will list it.
    if (term.machine.ownership.state(term.rows, slot) !== 'owned') return
    const redirection = { slot, session, msgid, localMembers, targetSets }
    if (yield* commit(term, channelCommands.redirect, redirection)) return
  }
}
