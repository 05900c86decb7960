import { readFile } from 'node:fs/promises'
import { RingsetError, reasonOf } from '@ringset/core/base/errors.ts'
import type { ApiResponse } from '@ringset/net/rpc/api-calls.ts'
import { listPages } from '@ringset/operations/cli/list-pages.ts'
import { type ClusterOptions, withCluster, withExample } from '@ringset/operations/cli/options.ts'
import { withApi } from '@ringset/operations/cli/target.ts'
import { clean, print, printJson, tableLines } from '@ringset/operations/cli/terminal.ts'
import type { Command } from 'commander'

type Profile = ApiResponse<'getProfiles'>['profiles'][number]

interface SetOptions extends ClusterOptions {
  readonly name?: string
  readonly handle?: string
  readonly status?: string
  /** False removes it. */
  readonly picture?: string | false
  readonly listed?: boolean
}

export function configureProfile(command: Command): void {
  withExample(command, 'ringset profile set ann --name "Ann Lee"', 'ringset profile search lee')
  const showing = command.command('show <uid>').description('show the profile of a user')
  withCluster(showing, 'ringset profile show @ann').action(show)
  const setting = command
    .command('set <uid>')
    .description('create or change the profile of a user')
    .option('--name <text>', 'display name')
    .option('--handle <name>', 'unique name, for @name')
    .option('--status <text>', 'status text')
    .option('--picture <file>', 'PNG, JPEG or WebP of at most 32 KiB')
    .option('--no-picture', 'remove the picture')
    .option('--listed', 'let a search find the user')
    .option('--no-listed', 'hide the user from searches')
  withCluster(setting, 'ringset profile set ann --name "Ann Lee" --handle lee').action(set)
  const searching = command
    .command('search [text]')
    .description('find people by the beginning of a name or handle, or list all')
    .option('--as <uid>', 'search the tenant of this user')
  withCluster(searching, 'ringset profile search lee').action(search)
}

async function show(uid: string, options: ClusterOptions): Promise<void> {
  const [profile] = (await withApi(options, api => api.getProfiles({ uids: [uid] }))).profiles
  if (profile === undefined) throw new RingsetError('USER_UNKNOWN', `${clean(uid)} has no profile`)
  printProfile(profile, options)
}

async function set(uid: string, options: SetOptions): Promise<void> {
  const { name, handle, status, listed: isListed, picture: file } = options
  const picture = file === undefined ? undefined : await readPicture(file)
  const change = { name, handle, status, isListed, picture }
  const { profile } = await withApi(options, api => api.updateProfile({ uid, ...change }))
  printProfile(profile!, options)
}

async function readPicture(file: string | false): Promise<Buffer> {
  if (file === false) return Buffer.alloc(0)
  return await readFile(file).catch(cause => {
    throw new RingsetError('USAGE', `cannot read ${file}: ${reasonOf(cause)}`)
  })
}

async function search(
  text: string | undefined,
  options: ClusterOptions & { as?: string }
): Promise<void> {
  const profiles: Profile[] = []
  await withApi(options, async api => {
    const pages = listPages(page => api.findProfiles({ ...page, uid: options.as, text }))
    for await (const page of pages) profiles.push(...page.profiles)
  })
  if (options.json) return printJson(profiles)
  if (profiles.length === 0) return print('no listed user matches')
  const rows = profiles.map(({ handle, name, uid }) =>
    [`@${handle}`, name, uid].map(one => clean(one))
  )
  for (const line of tableLines(['handle', 'name', 'uid'], rows)) print(line)
}

function printProfile(profile: Profile, { json }: ClusterOptions): void {
  const { uid, name, handle, status, pictureId, isListed } = profile
  if (json) printJson(profile)
  else {
    print(`${clean(name)} @${handle}`)
    if (status !== '') print(clean(status))
    const facts = [pictureId ? 'has a picture' : 'no picture', isListed ? 'listed' : 'not listed']
    print(`uid ${clean(uid)}, ${facts.join(', ')}`)
  }
}
