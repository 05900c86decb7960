import type { Group } from '@ringset/sdk/internal/client'
import type { CallOptions } from '../../src/sdk/client/message-api.ts'

type Waiting = (...given: never[]) => Promise<unknown> | AsyncIterable<unknown>

/**
 * Arguments for each asynchronous method of an object, without the options. A new method does not
 * compile until it has a sample.
 */
export type CallSamples<T> = {
  readonly [K in keyof T & string as T[K] extends Waiting ? K : never]: readonly unknown[]
}

export const groupSamples: CallSamples<Group> = {
  create: [{}],
  info: [],
  members: [],
  memberPage: [],
  update: [{ title: 'T' }],
  add: [['bob']],
  remove: [['bob']],
  join: [],
  leave: [],
  decline: [['bob']],
  setRole: [['bob'], 'admin'],
  setOwner: ['bob'],
  mute: [['bob']],
  unmute: [['bob']],
  invite: [],
  revokeInvitation: [],
  dissolve: [],
  readBy: [1],
  receipts: []
}

/** For each sample, its name and a call that resolves with the code of its error, or with `OK`. */
export function sampleCalls(
  samples: Readonly<Record<string, readonly unknown[]>>,
  target: () => object,
  prefix = ''
) {
  return Object.entries(samples).map(([method, given]) => {
    const run = async (options: CallOptions): Promise<void> => {
      const object = target()
      const result = Reflect.get(object, method).call(object, ...given, options)
      if (Symbol.asyncIterator in result)
        for await (const { error } of result) if (error) throw error
      for (const item of [await result].flat()) if (item?.error) throw item.error
    }
    const call = (options: CallOptions): Promise<string> =>
      run(options).then(
        () => 'OK',
        error => error.code ?? `${error}`
      )
    return [prefix + method, call] as const
  })
}
