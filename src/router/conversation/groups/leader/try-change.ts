import type { ErrorCode } from '@ringset/base'
import {
  blankChange,
  groupLimits,
  type Packet,
  type PayloadOf,
  triedChange
} from '@ringset/protocol/packets'
import type { Term } from '#conversation/term.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { decide } from '../state/group-rules.ts'
import { prepareChange } from './prepare-change.ts'

type Verdict = PayloadOf<'GROUP_CHANGE_OK'> | ErrorCode

/** Answers a `trial` by the rules of a real change, without proposing anything. */
export function tryChange(
  term: Term,
  request: Packet<'GROUP_CHANGE'>,
  done: (verdict: Verdict) => void
): void {
  function* answer(): Steps {
    done(yield* verdictOf(term, request))
    term.env.flushIn(0)
  }
  term.tasks.start(answer(), { onDamage: ({ code }) => done(code) })
}

function* verdictOf(term: Term, request: Packet<'GROUP_CHANGE'>): Steps<Verdict> {
  const { env, machine, rows } = term
  const { uid, session, trial } = request.payload
  const unchanged = { msgid: 0, changed: false, added: 0 }
  // A new group has no state that could refuse a member.
  if (trial!.isNew) return unchanged
  const leave = trial!.isLeave && ({ ...blankChange, action: 'leave' } as const)
  const payload = { ...request.payload, change: leave || triedChange(request.payload) }
  // The caller's kind matters only for a creation.
  const change = yield* prepareChange(term, { ...request, payload }, 'user')
  if (typeof change === 'string') return change
  const at = { groups: machine.groups, rows, group: { slot: request.slot, session } }
  const membersMax = groupLimits.members - trial!.added
  const event = decide(at, { uid, change, wallMs: env.wallMs(), membersMax })
  if (typeof event === 'string') return event
  // An outsider's leave has no event, or only withdraws a request, and must reveal nothing.
  if (leave) return event?.action === 'leave' ? { ...unchanged, owner: event.owner } : unchanged
  return { ...unchanged, added: event?.action === 'add' ? event.uids.length : 0 }
}
