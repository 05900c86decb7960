import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'
import { checkUid, isGroup, p2pSession } from '@ringset/protocol/session.ts'
import { atAllUsers, atHome, atKey, atMemberOrHome, atUser } from '#leader/requests/admit.ts'
import type { Answer, HandlerTable } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { commandError } from '#state/commands/command.ts'
import { ArchivedTargets } from '../../retention/leader/archived-targets.ts'
import type { StorageQuota } from '../../retention/leader/storage-quota.ts'
import type { ArchivedTarget } from '../state/amendment-rules.ts'
import { checkAppend } from './append-check.ts'
import { findAddRefusals, readPins, readReactions } from './conversation-reads.ts'
import { guestScope } from './guest-scope.ts'
import type { Quotas } from './quotas.ts'
import {
  announceBlock,
  checkedKey,
  privacyCommand,
  restrictCommand,
  settingsCommand
} from './settings-requests.ts'
import { privacyOf, readStateFor } from './user-views.ts'

interface Ports extends SharedPorts {
  readonly quotas: Quotas
  readonly storage: StorageQuota
}

/** The requests about amendments, settings and privacy, and the checks before a message. */
export function conversationHandlers(ports: Ports) {
  const { parts, limits, admission } = ports
  const targets = new ArchivedTargets(parts)
  return {
    SETTINGS: {
      admit: request => atKey(ports, request, checkedKey(request)),
      command: request => admission.room() ?? settingsCommand(parts, request),
      answer: ({ payload }) => readStateFor(parts, payload.uid, payload.session) ?? 'MOVED'
    },
    RESTRICT: {
      admit: request => atKey(ports, request, checkedKey(request)),
      command: request => admission.room() ?? restrictCommand(request),
      answer({ payload }) {
        if (!isGroup(payload.session)) announceBlock(parts, payload)
        return {}
      }
    },
    PRIVACY: {
      reading: {
        admit: request => atUser(ports, request),
        read: ({ payload }) => privacyOf(parts, payload.uid)
      },
      writing: {
        admit: request => atUser(ports, request),
        command: request => admission.room() ?? privacyCommand(parts, request),
        answer: ({ payload }) => privacyOf(parts, payload.uid)
      }
    },
    PINS: {
      admit: request => atMemberOrHome(ports, request),
      read: ({ payload }) => readPins(parts, payload, limits.pageBytes)
    },
    REACTIONS: {
      admit: request => atMemberOrHome(ports, request),
      readLater: ({ payload }, done) => readReactions(parts, payload, done)
    },
    QUOTA: {
      admit(request) {
        const { uid, session, newPeers = [] } = request.payload
        ports.routes.forUser(session, uid)
        for (const other of newPeers) checkUid(other)
        return atKey(ports, request, uid)
      },
      execute: ({ payload }, _from, settle) => settle(takeQuota(ports, payload))
    },
    MAY_ADD: {
      admit(request) {
        checkUid(request.payload.by)
        return atAllUsers(ports, request, request.payload.uids)
      },
      read: ({ payload }) => findAddRefusals(parts, limits, payload)
    },
    APPEND_CHECK: {
      admit: request => atHome(ports, request),
      readLater: (request, done) => checkMessage(ports, targets, request, done)
    },
    GUEST_SCOPE: {
      admit: request => atUser(ports, request),
      steps: ({ payload }) => guestScope(parts, payload)
    }
  } satisfies Partial<HandlerTable>
}

function takeQuota({ quotas }: Ports, { uid, session, newPeers }: PayloadOf<'QUOTA'>): object {
  const refusal = quotas.take(uid, newPeers?.map(other => p2pSession(uid, other)) ?? [session])
  return refusal === undefined ? {} : commandError(refusal)
}

/** Answers APPEND_CHECK. The target of an amendment may have to be fetched from the archive. */
function checkMessage(
  { parts, limits, routes, storage }: Ports,
  targets: ArchivedTargets,
  { payload }: Packet<'APPEND_CHECK'>,
  done: (answer: Answer<'APPEND_CHECK'>) => void
): void {
  const route = routes.route(payload.session)
  const check = (archived?: ArchivedTarget) =>
    checkAppend(parts, route, payload, limits.editWindowMs, archived)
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
