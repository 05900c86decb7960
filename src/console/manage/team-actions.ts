import { RingsetError } from '../../base/errors.ts'
import { accountUid } from '../../services/foundation/accounts/accounts.ts'
import type { TeamAction } from '../api/console-api.ts'
import type { Of, Preparation, Scene } from '../scene.ts'

const roleEffects = {
  administrator: 'The user can change the whole cluster, and can obtain access to all messages.',
  viewer: 'The user can see the console, and change nothing.',
  none: 'The user can no longer use the console.'
}

/** Groups that the result of a deactivation names. */
const namedGroups = 5

/** The last administrator could otherwise lose access. Throws FORBIDDEN. */
export function refuseOwn(scene: Scene, uid: string): void {
  if (scene.uid === undefined || ![uid, accountUid(uid)].includes(scene.uid)) return
  throw new RingsetError('FORBIDDEN', 'only another administrator can do this to your account')
}

export async function prepareTeamAction(scene: Scene, action: TeamAction): Preparation {
  switch (action.do) {
    case 'deactivate':
      return deactivate(scene, action.uid)
    case 'reactivate':
      return {
        title: `Reactivate ${action.uid}`,
        effects: ['The user can sign in and get messages again. Groups keep their new owners.'],
        run: async ({ api }) => {
          const { banned, isComplete } = await api.reactivateUser({ uid: action.uid })
          return `${banned ? 'The user still has a ban.' : 'The user is active.'}${restText(isComplete)}`
        }
      }
    case 'role':
      refuseOwn(scene, action.uid)
      return {
        title: `Give ${action.uid} the role ${action.role}`,
        effects: [roleEffects[action.role]],
        run: ({ api }) => api.setAccountRole(action).then(() => 'The role applies within seconds.')
      }
    case 'revoke-link':
      return {
        title: `Revoke the team link ${action.id}`,
        effects: ['It creates no further accounts. The existing ones stay.'],
        run: ({ api }) => api.revokeTeamLink(action).then(() => 'The link has ended.')
      }
    case 'archive':
      return archive(action)
    case 'transfer':
      return {
        title: `Make ${action.uid} the owner of group ${action.group}`,
        effects: ['The present owner becomes an admin of the group.'],
        run: ({ api }) =>
          api
            .setGroupRole({ group: action.group, uids: [action.uid], role: 'owner' })
            .then(() => 'The group is transferred.')
      }
  }
}

const restText = (isComplete: boolean): string =>
  isComplete ? '' : ' A set is down. The rest follows when it is back.'

async function deactivate(scene: Scene, uid: string): Preparation {
  refuseOwn(scene, uid)
  return {
    title: `Deactivate ${uid}`,
    effects: [
      'Signs all devices out, and refuses new sign-ins and new messages to the user.',
      'Groups that the user owns pass to an active member.',
      'Messages and files stay. You can reactivate the user later.'
    ],
    run: async ({ api }) => {
      const { groups, isComplete } = await api.deactivateUser({ uid })
      const owners = groups
        .slice(0, namedGroups)
        .map(({ group, owner }) =>
          owner === uid ? ` ${group} has no other active member.` : ` ${owner} now owns ${group}.`
        )
      const more = groups.length > namedGroups ? ` The user owned ${groups.length} groups.` : ''
      return `The user is deactivated.${owners.join('')}${more}${restText(isComplete)}`
    }
  }
}

async function archive({ group, on }: Of<'archive'>): Preparation {
  const status = on ? 'archived' : 'active'
  return {
    title: `${on ? 'Archive' : 'Restore'} group ${group}`,
    effects: [
      on
        ? 'Its members can read it, but not write. You can restore it later.'
        : 'Its members can write again.'
    ],
    run: ({ api }) =>
      api.updateGroup({ group, settings: { status } }).then(() => `The group is ${status}.`)
  }
}
