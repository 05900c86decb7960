import { checkUid, isGroup, p2pSession } from '@ringset/protocol'
import type { Packet, PayloadOf } from '@ringset/protocol/packets'
import {
  announceBlock,
  checkedKey,
  privacyCommand,
  restrictCommand,
  settingsCommand
} from '#conversation/inbox/leader/settings-requests.ts'
import { ArchivedTargets } from '#conversation/retention/leader/archived-targets.ts'
import type { StorageQuota } from '#conversation/retention/leader/storage-quota.ts'
import type { Term } from '#conversation/term.ts'
import { atAllUsers, atHome, atKey, atMemberOrHome, atUser } from '#kernel/leader/requests/admit.ts'
import type { Answer, HandlerTable } from '#kernel/leader/requests/handler.ts'
import type { ArchivedTarget } from '#kernel/state/commands/append-layout.ts'
import { commandError } from '#kernel/state/commands/command.ts'
import { checkAppend } from './append-check.ts'
import { findAddRefusals, readPins, readReactions } from './conversation-reads.ts'
import { guestScope } from './guest-scope.ts'
import type { Quotas } from './quotas.ts'
import { privacyOf, readStateFor } from './user-views.ts'

interface Ports extends Term {
  readonly quotas: Quotas
  readonly storage: StorageQuota
}

/** The requests about amendments, settings and privacy, and the checks before a message. */
export function conversationHandlers(term: Ports) {
  const { limits, admission } = term
  const targets = new ArchivedTargets(term)
  return {
    SETTINGS: {
      admit: request => atKey(term, request, checkedKey(request)),
      command: request => admission.room() ?? settingsCommand(term, request),
      answer: ({ payload }) => readStateFor(term, payload.uid, payload.session) ?? 'MOVED'
    },
    RESTRICT: {
      admit: request => atKey(term, request, checkedKey(request)),
      command: request => admission.room() ?? restrictCommand(request),
      answer({ payload }) {
        if (!isGroup(payload.session)) announceBlock(term, payload)
        return {}
      }
    },
    PRIVACY: {
      reading: {
        admit: request => atUser(term, request),
        read: ({ payload }) => privacyOf(term, payload.uid)
      },
      writing: {
        admit: request => atUser(term, request),
        command: request => admission.room() ?? privacyCommand(term, request),
        answer: ({ payload }) => privacyOf(term, payload.uid)
      }
    },
    PINS: {
      admit: request => atMemberOrHome(term, request),
      read: ({ payload }) => readPins(term, payload, limits.pageBytes)
    },
    REACTIONS: {
      admit: request => atMemberOrHome(term, request),
      readLater: ({ payload }, done) => readReactions(term, payload, done)
    },
    QUOTA: {
      admit(request) {
        const { uid, session, newPeers = [] } = request.payload
        term.routes.forUser(session, uid)
        for (const other of newPeers) checkUid(other)
        return atKey(term, request, uid)
      },
      execute: ({ payload }, _from, settle) => settle(takeQuota(term, payload))
    },
    MAY_ADD: {
      admit(request) {
        checkUid(request.payload.by)
        return atAllUsers(term, request, request.payload.uids)
      },
      read: ({ payload }) => findAddRefusals(term, limits, payload)
    },
    APPEND_CHECK: {
      admit: request => atHome(term, request),
      readLater: (request, done) => checkMessage(term, targets, request, done)
    },
    GUEST_SCOPE: {
      admit: request => atUser(term, request),
      steps: ({ payload }) => guestScope(term, payload)
    }
  } satisfies Partial<HandlerTable>
}

function takeQuota({ quotas }: Ports, { uid, session, newPeers }: PayloadOf<'QUOTA'>): object {
  const refusal = quotas.take(uid, newPeers?.map(other => p2pSession(uid, other)) ?? [session])
  return refusal === undefined ? {} : commandError(refusal)
}

/** Answers APPEND_CHECK. The target of an amendment may have to be fetched from the archive. */
function checkMessage(
  term: Ports,
  targets: ArchivedTargets,
  { payload }: Packet<'APPEND_CHECK'>,
  done: (answer: Answer<'APPEND_CHECK'>) => void
): void {
  const { limits, routes, storage } = term
  const route = routes.route(payload.session)
  const check = (archived?: ArchivedTarget) =>
    checkAppend(term, route, payload, limits.editWindowMs, archived)
  const result = check()
  const { uid, header, body } = payload
  const isNew = typeof result !== 'string' && result.stored === undefined && body.length > 0
  if (isNew && storage.isExceeded(header?.onBehalfOf ?? uid, body.length, { counts: false })) {
    done('STORAGE_QUOTA_EXCEEDED')
    return
  }
  if (result !== 'MESSAGE_NOT_FOUND' || !targets.isNeededFor(payload)) done(result)
  else targets.fetch(payload, found => done(typeof found === 'string' ? found : check(found)))
}
