import type { BasicClient, Conversation, Directory, Profile } from '@ringset/sdk/client'
import { bestMatches } from '../../text/completion.ts'

/** The search covers this many people, starting with the smallest groups. */
const searchedMax = 1_000
const foundMax = 20

/** Cached member uids, keyed by the group object, which is replaced on every change. */
const rosters = new WeakMap<object, readonly string[]>()

/** Finds members of the user's groups by name or handle, best match first. */
export async function searchMembers(
  client: BasicClient,
  directory: Directory,
  conversations: readonly Conversation[],
  text: string
): Promise<Profile[]> {
  const groups = conversations
    .flatMap(({ group }) => (group?.state === 'member' && !group.dissolved ? group : []))
    .sort((a, b) => a.memberCount - b.memberCount)
  const uids = new Set<string>()
  for (const group of groups) {
    if (uids.size >= searchedMax || group.memberCount > searchedMax) break
    const roster =
      rosters.get(group) ?? (await client.group(group.name).members()).map(({ uid }) => uid)
    rosters.set(group, roster)
    for (const uid of roster) uids.add(uid)
  }
  const profiles = await Promise.all([...uids].map(uid => directory.profile(uid)))
  const active = profiles.flatMap(profile =>
    profile && profile.state !== 'deactivated' ? profile : []
  )
  return bestMatches(active, ({ name, handle }) => [name, handle, `@${handle}`], text).slice(
    0,
    foundMax
  )
}
