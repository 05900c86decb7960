import { ByteWriter, bool, type Codec, list, struct, text, u16, uint } from '@ringset/base/encoding'
import { eraMessages, isGroup, parseSession } from '@ringset/protocol'
import { messageTypes } from '@ringset/protocol/content'
import {
  disappearance,
  expiry,
  expiryOutcome,
  hardLimits,
  messageKinds,
  name,
  retentionPolicy,
  session,
  uid
} from '@ringset/protocol/packets'
import { featureLevels, slotOfKey } from '@ringset/routing-table'
import { rulesOf } from '#conversation/messages/state/session-rules.ts'
import { MessageAttachments } from '#conversation/records/state/message-attachments.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { command, ownerCommand } from '#conversation/router-state.ts'
import { appendOwnMessage, beginEra } from '#kernel/state/commands/append.ts'
import { publishStored } from '#kernel/state/commands/apply-message.ts'
import {
  type AppliedEntry,
  commandError,
  namesIn,
  owned,
  routing
} from '#kernel/state/commands/command.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { hasSenderRows } from '#kernel/state/sessions/recent-senders.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { firstAfter, installBase } from './bases.ts'
import { isLimited, scheduleKey } from './retention.ts'
import { reschedule, retryMs } from './schedule.ts'
import { nextTimerStep } from './timer-steps.ts'
import { newTimer, timersMax } from './timers.ts'

const done = { done: true }
const limits = { maxAgeMs: uint(), maxCount: uint() }

/** The commands that delete old messages: see docs/operate/retention.md. */
export const retentionCommands = {
  /** Removes old keys from buckets of `KeptKeys`. It skips slots that the set does not serve. */
  expireKeys: command({
    number: 154,
    isHousekeeping: true,
    level: featureLevels.keptKeys,
    layout: struct({ beforeMs: uint(), buckets: list(text(hardLimits.rowKeyBytes)) }),
    apply({ keptKeys, ownership }, { beforeMs, buckets }, { rows, space }) {
      for (const bucket of buckets) {
        const slot = slotOfKey(rowOwners.session.nameOf(bucket), space)
        if (ownership.state(rows, slot) === 'owned') keptKeys.expire(rows, slot, bucket, beforeMs)
      }
      return { done: true }
    }
  }),

  /** Stores the cluster's or tenant's policy in these slots, as of table epoch `tableEpoch`. */
  slotPolicies: command({
    number: 98,
    isHousekeeping: true,
    layout: struct({
      tableEpoch: uint(),
      countsBytes: bool(),
      slots: list(struct({ slot: u16(), ...limits }))
    }),
    apply({ ownership, retention, storedBytes }, { countsBytes, slots, tableEpoch }, { rows }) {
      if (countsBytes) storedBytes.start(rows)
      for (const { slot, ...policy } of slots) {
        const row = retention.ofSlot(rows, slot)
        if (ownership.state(rows, slot) !== 'owned' || row.tableEpoch > tableEpoch) continue
        retention.slots.touch(Object.assign(row, policy, { tableEpoch, scheduledIn: 0 }))
      }
      return done
    }
  }),

  /** Enables tenant storage accounting, starting with this entry. */
  countTenantBytes: command({
    number: 251,
    isHousekeeping: true,
    layout: struct({}),
    apply({ tenantBytes }, _, { rows }) {
      tenantBytes.start(rows)
      return done
    }
  }),

  /**
   * Reschedules sessions after a policy change or a slot move. `isLast` marks the slot's final
   * batch.
   */
  scheduleSessions: ownerCommand({
    number: 99,
    isHousekeeping: true,
    names: ({ sessions }) => sessions.map(id => parseSession(id).routingKey),
    layout: struct({ ...owned, sessions: list(session), isLast: bool() }),
    apply(state, { slot, slotEpoch, sessions, isLast }, entry) {
      const { retention } = state
      const { rows } = entry
      for (const id of sessions) reschedule(state, entry, state.sessions.get(rows, slot, id))
      const row = retention.ofSlot(rows, slot)
      if (isLast) retention.slots.touch(Object.assign(row, { scheduledIn: slotEpoch + 1 }))
      return done
    }
  }),

  /**
   * Expires messages in a session that was due at `dueMs`, under policy version `version`. `first`
   * is the oldest message to keep. It is 0 if nothing has expired, and the session is then
   * postponed by `pauseMs`.
   */
  expire: command({
    number: 100,
    isHousekeeping: true,
    layout: struct({
      ...owned,
      ...routing,
      session,
      dueMs: uint(),
      version: uint(),
      first: uint(),
      outcome: expiryOutcome,
      pauseMs: uint(),
      deduplicationMs: uint()
    }),
    apply(state, change, entry) {
      const { ownership, retention } = state
      const { rows, wallMs, space } = entry
      const { slot, session, first, outcome, targetSets } = change
      rows.delete(scheduleKey(change.dueMs, session))
      const { routingKey } = parseSession(session)
      if (ownership.refusal(rows, slot, change.slotEpoch, routingKey) !== undefined) {
        const home = ownership.loggedSlot(rows, slot, routingKey)
        const stays = ['owned', 'sealed'].includes(ownership.state(rows, home))
        if (stays) retention.putDue(rows, session, wallMs + retryMs)
        if (stays) state.listener.scheduled?.(wallMs + retryMs)
        return done
      }
      const row = state.sessions.get(rows, slot, session)
      const own = retention.ofSession(rows, row)
      const deletes =
        first > row.first &&
        own.version === change.version &&
        !state.members.leaving(rows, row, change.localMembers, space)
      if (deletes) {
        const body = encoded(expiry, { first, outcome })
        appendNotice(state, entry, row, { from: '', kind: messageKinds.expiry, body }, targetSets)
        if (own.sendersDueMs === 0) scheduleSenders(state, entry, row, change.deduplicationMs)
      }
      reschedule(state, entry, row, wallMs + (deletes ? 0 : change.pauseMs))
      return done
    }
  }),

  /** Deletes the deduplication rows of any of these senders that have been idle. */
  expireSenders: ownerCommand({
    number: 101,
    isHousekeeping: true,
    names: namesIn.session,
    layout: struct({
      ...owned,
      session,
      senders: list(text(hardLimits.rowKeyBytes)),
      isLast: bool(),
      deduplicationMs: uint()
    }),
    apply(state, { slot, session, senders, isLast, deduplicationMs }, entry) {
      const { rows, wallMs } = entry
      const row = state.sessions.get(rows, slot, session)
      const own = state.retention.ofSession(rows, row)
      if (own.sendersDueMs === 0 || own.sendersDueMs > wallMs) return done
      const isIdle = row.latest === own.sendersLatest
      for (const sender of senders) state.dedup.expire(rows, row, sender, own.sendersFirst, isIdle)
      if (!isLast) return done
      state.retention.sessions.touch(Object.assign(own, { sendersDueMs: 0 }))
      if (row.first > own.sendersFirst) scheduleSenders(state, entry, row, deduplicationMs)
      return done
    }
  }),

  /**
   * Sets the policy for a conversation's future messages. Existing messages keep their policy.
   * `uid` is empty for a back end.
   */
  sessionTimer: ownerCommand({
    number: 160,
    isHousekeeping: false,
    names: namesIn.session,
    layout: struct({ ...owned, targetSets: list(name), session, uid, version: uint(), ...limits }),
    apply(state, { slot, session, uid, version, targetSets, maxAgeMs, maxCount }, entry) {
      const { retention } = state
      const { rows } = entry
      const row = state.sessions.get(rows, slot, session)
      const refusal = rulesOf(session).policyRefusal(
        { groups: state.groups, rows, group: row },
        uid
      )
      if (refusal !== undefined) return commandError(refusal)
      const own = retention.ofSession(rows, row)
      if (version !== own.version) return done
      const policy = { maxAgeMs, maxCount }
      const before = retention.ownPolicy(rows, row)
      const isSame = before.maxAgeMs === maxAgeMs && before.maxCount === maxCount
      if (!isSame && isLimited(policy) && retention.runningTimers(rows, row).length >= timersMax) {
        return commandError('TOO_MANY_TIMERS')
      }
      // Start the version in the current era, because callers may have seen versions that were lost
      // with an earlier era.
      const next = Math.max(version, state.eras.get(rows, slot) * eraMessages) + 1
      retention.sessions.touch(Object.assign(own, { version: next }))
      retention.slots.touch(Object.assign(retention.ofSlot(rows, slot), { hasOwnPolicies: true }))
      if (isSame) return done
      const notice = {
        from: uid,
        kind: messageKinds.retention,
        body: encoded(retentionPolicy, policy)
      }
      const end = { last: row.latest, lastOrdinal: row.state.ordinal }
      const timers = retention.timers
        .of(rows, row)
        .map(timer => (timer.last === 0 ? { ...timer, ...end } : timer))
      appendNotice(state, entry, row, notice, targetSets)
      if (isLimited(policy)) timers.push(newTimer(policy, row.latest + 1, row.state.ordinal))
      retention.timers.put(rows, row, timers)
      reschedule(state, entry, row)
      return done
    }
  }),

  /** Advances a conversation's timer by one step, for messages that have expired by `atMs`. */
  disappear: ownerCommand({
    number: 161,
    isHousekeeping: true,
    names: namesIn.session,
    layout: struct({ ...owned, ...routing, session, atMs: uint() }),
    apply(state, { slot, session, atMs, localMembers, targetSets }, entry) {
      const { timers } = state.retention
      const { rows, space } = entry
      const row = state.sessions.get(rows, slot, session)
      const step = nextTimerStep(state, rows, row, atMs)
      if (step === undefined || state.members.leaving(rows, row, localMembers, space)) return done
      const { before, after, expired } = step
      const { first, next, emptyFrom } = after
      timers.put(
        rows,
        row,
        timers.of(rows, row).map(timer => (timer.first === first ? after : timer))
      )
      const files = new MessageAttachments(state, entry, row)
      for (const { msgid, header } of expired) if (header?.files) files.release(msgid)
      if (expired.length > 0) {
        const body = encoded(disappearance, {
          first,
          last: next - 1,
          stepFirst: before.next,
          emptyFrom
        })
        const notice = { from: '', kind: messageKinds.disappearance, body }
        appendNotice(state, entry, row, notice, targetSets)
      }
      reschedule(state, entry, row)
      return done
    }
  }),

  noteTime: command({
    number: 163,
    isHousekeeping: true,
    layout: struct({ wallMs: uint() }),
    apply({ retention: { clock } }, time, { rows }) {
      clock.touch(Object.assign(clock.ofGroup(rows), time))
      return done
    }
  }),

  journalLimits: command({
    number: 164,
    isHousekeeping: true,
    layout: struct({ keepMs: uint(), backlogMs: uint() }),
    apply({ retention: { journalLimits } }, times, { rows }) {
      journalLimits.touch(Object.assign(journalLimits.ofGroup(rows), times))
      return done
    }
  })
}

/** Fast-forwards a copy to another copy's base. Returns false if the copy is unchanged. */
export function takeBase(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  base: Buffer
): boolean {
  const home = state.ownership.state(entry.rows, row.slot)
  if (home === 'owned' || home === 'sealed') return false
  const last = firstAfter(base) - 1
  // A slot move may have stored messages that are not visible yet.
  if (!isGroup(row.session)) publishStored(state, entry, row, last)
  return row.latest < last && installBase(state, entry, row, base)
}

function appendNotice(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  message: { from: string; kind: number; body: Buffer },
  targetSets: readonly string[]
): void {
  beginEra(state, entry, row, targetSets)
  const fields = { ...message, clientMsgId: 0, type: messageTypes.bytes }
  appendOwnMessage(state, entry, row, fields, targetSets)
}

function scheduleSenders(
  { retention }: RouterState,
  { rows, wallMs }: AppliedEntry,
  row: SessionRow,
  afterMs: number
): void {
  if (!hasSenderRows(row.senders)) return
  const due = { sendersDueMs: wallMs + afterMs, sendersFirst: row.first, sendersLatest: row.latest }
  retention.sessions.touch(Object.assign(retention.ofSession(rows, row), due))
}

function encoded<T>(codec: Codec<T>, value: T): Buffer {
  const writer = new ByteWriter(32)
  codec.write(writer, value)
  return writer.finish()
}
