import { Transfer as Whole } from '@ringset/transfer'
import { logHook, siteOf, tampering } from './tampering.ts'

export * from '@ringset/transfer'

/** Replaces the class of the same name in nodes. */
export class Transfer extends Whole {
  constructor(...[env, links, ...rest]: ConstructorParameters<typeof Whole>) {
    const { process } = siteOf('', 0)
    super(env, tampering.links?.(links, process) ?? links, ...rest)
    logHook('transfer')
    tampering.transfer?.(this, process, (connId, sent) => {
      links.send(connId, sent)
    })
  }
}
