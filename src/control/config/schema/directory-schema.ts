import { z } from 'zod'
import { line, listOf, word, yesNoOrAuto } from './fields.ts'

export const directory = z.strictObject({
  teamName: line(64, {
    about: 'The name of the team, which the chat page shows to users who are signed in.',
    tradeOff: 'All tenants see the same name.'
  }),
  search: yesNoOrAuto({
    about:
      'Whether users can find each other by name or handle prefix, and browse the open groups. `auto` leaves it to the action `find` in `permissions.default`, and `true` grants that action.',
    tradeOff:
      'Any user can list everyone in their tenant. `false` does not prevent lookups by exact handle.'
  }),
  presence: word(['auto', 'contacts', 'team'], 'auto', {
    about:
      'Whose presence a user can see: only people who have messaged them, or everyone in their tenant. `auto` acts as `contacts`, and becomes `team` when a team name is first entered on the chat page.',
    tradeOff:
      'With `team`, any user can observe when the others are online, unless they hide their presence or block that user. A change applies when a client next connects or changes its presence subscriptions.'
  }),
  defaultGroups: listOf(z.string().min(1).max(64), 50, {
    about: 'A group that users in the same tenant join automatically at their first sign-in.',
    tradeOff: 'New users are added even if the group is closed. Existing users are not added.'
  }),
  unknownUsers: word(['auto', 'refuse', 'allow'], 'auto', {
    about:
      'Whether users may message a uid without a [profile](../use/account.md#your-profile), or add it to a group. `auto` refuses with OpenID Connect and built-in accounts, and allows with the other sign-in methods.',
    tradeOff:
      'With `allow`, a message to a misspelled uid is stored and never read. With `refuse`, you must create profiles for bots and for users who have never signed in.'
  })
})

interface DirectoryConfig {
  readonly directory: z.output<typeof directory>
  readonly entry: { readonly signIn: string }
}

/** The sign-in methods under which a user may hold a token without having a profile. */
const openMethods = ['none', 'demo', 'jwt', 'webhook']

/**
 * Whether unknown users are refused, according to `directory.unknownUsers` and the sign-in method.
 */
export function refusesUnknownUsers(config: DirectoryConfig): boolean {
  const { unknownUsers } = config.directory
  if (unknownUsers === 'auto') return !openMethods.includes(config.entry.signIn)
  return unknownUsers === 'refuse'
}
