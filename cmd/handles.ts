import { RingsetError } from '@ringset/base/errors.ts'
import type { ApiCalls } from '@ringset/net/rpc/api-calls.ts'
import type { Command } from 'commander'

/** An argument or an option that names users. */
interface UserValue {
  /** True for `--as`, which determines the tenant in which the other handles are resolved. */
  readonly isActor: boolean
  readonly value: unknown
  set(value: unknown): void
}

/**
 * Replaces `@handle` with the uid in each argument and option whose value is called `uid` or
 * `uids`. `@@name` is the uid `@name`. Rejects with USER_UNKNOWN.
 */
export async function resolveHandles(command: Command): Promise<void> {
  const values = userValuesOf(command).sort((a, b) => Number(b.isActor) - Number(a.isActor))
  const names = values.flatMap(({ value }) => value)
  const replaceAll = async (api: ApiCalls | undefined): Promise<void> => {
    let actor: string | undefined
    const uidOf = async (name: unknown): Promise<unknown> => {
      if (isHandle(name)) return await holderOf(api!, name, actor)
      return typeof name === 'string' ? name.replace(/^@@/, '@') : name
    }
    for (const { isActor, value, set } of values) {
      const uids = Array.isArray(value) ? await Promise.all(value.map(uidOf)) : await uidOf(value)
      if (isActor) actor = uids as string
      set(uids)
    }
  }
  if (!names.some(isHandle)) return await replaceAll(undefined)
  const { targetOf } = await import('@ringset/operations/cli/options.ts')
  const { withApi } = await import('@ringset/operations/cli/target.ts')
  await withApi(targetOf(command), replaceAll)
}

async function holderOf(api: ApiCalls, handle: string, actor: string | undefined): Promise<string> {
  const [found] = (await api.findProfiles({ uid: actor, handle })).profiles
  if (found !== undefined) return found.uid
  throw new RingsetError('USER_UNKNOWN', `no user has the handle ${handle}`)
}

function isHandle(name: unknown): name is string {
  return typeof name === 'string' && /^@[^@]/.test(name)
}

function userValuesOf(command: Command): UserValue[] {
  const ofOptions = command.options
    .filter(({ flags }) => /<uids?>/.test(flags))
    .map(option => option.attributeName())
    .map(name => ({
      isActor: name === 'as',
      value: command.getOptionValue(name),
      set: (value: unknown) => void command.setOptionValue(name, value)
    }))
  const { processedArgs } = command
  const ofArguments = command.registeredArguments.flatMap((argument, i) => {
    const set = (value: unknown) => void processedArgs.splice(i, 1, value)
    return argument.name() === 'uid' ? { isActor: false, value: processedArgs[i], set } : []
  })
  return [...ofOptions, ...ofArguments].filter(({ value }) => value !== undefined)
}
