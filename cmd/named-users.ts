import { RingsetError } from '@ringset/base'
import { readUser, type TypedUser, Unreadable } from '@ringset/base/input'
import type { ApiCalls } from '@ringset/net/rpc'
import { clean, note, withoutSecrets } from '@ringset/operations/terminal'
import type { Argument, Command, Option } from 'commander'

/** An argument or an option that names users. */
interface UserValue {
  /** True for `--as`, which determines the tenant in which the other handles are resolved. */
  readonly isActor: boolean
  readonly users: readonly TypedUser[]
  /** Whether the cluster is asked if this user is a mistake for another one. */
  needsCheck(user: TypedUser): boolean
  set(uids: string[]): void
}

export const isUserOption = ({ flags }: Option): boolean => /<uids?>|^--admin /.test(flags)

/** The `name` of a `ringset user` command is an account's, which the cluster reads in any case. */
export const isUserArgument = (argument: Argument, { parent }: Command): boolean =>
  argument.name() === 'uid' || (argument.name() === 'name' && parent?.name() === 'user')

/**
 * Replaces each user on the command line with a uid, before the command runs. Most changes succeed
 * for any uid, so a mistyped one would leave the intended user untouched without a word. Rejects
 * with USAGE and USER_UNKNOWN.
 */
export async function resolveUsers(command: Command): Promise<void> {
  const values = userValuesOf(command).sort((a, b) => Number(b.isActor) - Number(a.isActor))
  const typed = values.flatMap(({ users }) => users)
  for (const { users, set } of values) set(users.map(({ name }) => name))
  const hasHandles = typed.some(({ kind }) => kind === 'handle')
  const doubtful = values.flatMap(({ users, needsCheck }) => users.filter(needsCheck))
  if (!hasHandles && doubtful.length === 0) return
  const { targetOf } = await import('@ringset/operations/cli')
  const { withApi } = await import('@ringset/operations/cli')
  const resolve = async (api: ApiCalls): Promise<void> => {
    let actor: string | undefined
    for (const { isActor, users, set } of values) {
      const uids = await Promise.all(users.map(user => uidOf(api, user, actor)))
      if (isActor) actor = uids[0]
      set(uids)
    }
    await Promise.all(
      doubtful.map(({ name }) => refuseMistake(api, name, hasExact(command), isChange(command)))
    )
  }
  await withApi(targetOf(command), resolve).catch((error: RingsetError) => {
    // If the cluster cannot be reached, the command reports that itself, or does not need it.
    if (hasHandles || error.code === 'USER_UNKNOWN') throw error
  })
}

async function uidOf(api: ApiCalls, { name, kind }: TypedUser, actor?: string): Promise<string> {
  if (kind !== 'handle') return name
  const [found] = (await api.findProfiles({ uid: actor, handle: `@${name}` })).profiles
  if (found !== undefined) return found.uid
  throw new RingsetError('USER_UNKNOWN', `no user has the handle @${name}`)
}

async function refuseMistake(
  api: ApiCalls,
  uid: string,
  hasExact: boolean,
  isChange: boolean
): Promise<void> {
  const found = await api.checkUser({ uid }).catch(() => undefined)
  if (!found?.unknown) return
  const text = `${clean(uid)} has no account and no profile`
  const way = hasExact ? 'add --exact' : `write '"${clean(uid)}"'`
  if (found.similarUid !== undefined) {
    const advice = `did you mean ${clean(found.similarUid)}? If not, ${way}`
    throw new RingsetError('USER_UNKNOWN', `${text}; ${advice}`)
  }
  if (isChange)
    throw new RingsetError('USER_UNKNOWN', `${withoutSecrets(text)}; to use it anyway, ${way}`)
  if (hasExact) note(`warning: ${withoutSecrets(text)}; see \`ringset user list\``)
}

/** With `--as`, these commands use a gateway, so the server API cannot refuse an unknown user. */
const isChange = (command: Command): boolean => command.parent?.name() === 'group'

const hasExact = ({ options }: Command): boolean => options.some(({ long }) => long === '--exact')

function userValuesOf(command: Command): UserValue[] {
  const userValue = (label: string, value: unknown, set: (value: unknown) => void): UserValue[] => {
    if (value === undefined) return []
    const isList = Array.isArray(value)
    const isAccount = label === '<name>' || label === '--admin'
    return [
      {
        isActor: label === '--as',
        users: [value as string | TypedUser].flat().map(one => read(label, one, isList)),
        // The cluster itself refuses an unknown sender or recipient, so a plain one needs no call.
        needsCheck: ({ name, kind }) =>
          kind === 'uid' &&
          !isAccount &&
          !command.opts().exact &&
          (isList || hasExact(command) || /[^ -@[-~]/.test(name)),
        set: uids => set(isList ? uids : uids[0])
      }
    ]
  }
  const { options, registeredArguments, processedArgs } = command
  const ofOptions = options.filter(isUserOption).flatMap(option => {
    const name = option.attributeName()
    return userValue(option.long!, command.getOptionValue(name), value =>
      command.setOptionValue(name, value)
    )
  })
  const ofArguments = registeredArguments.flatMap((argument, i) => {
    if (!isUserArgument(argument, command)) return []
    return userValue(`<${argument.name()}>`, processedArgs[i], value => {
      processedArgs[i] = value
    })
  })
  return [...ofOptions, ...ofArguments]
}

function read(label: string, given: string | TypedUser, isList: boolean): TypedUser {
  try {
    return typeof given === 'string' ? readUser(given) : given
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error
    const remedy = isList ? 'Separate several users with spaces.' : undefined
    throw new RingsetError('USAGE', `${label} is invalid: ${error.message}`, { remedy })
  }
}
