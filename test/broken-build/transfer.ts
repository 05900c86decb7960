import { Transfer as Whole } from '@ringset/core/roles/transfer'
import { siteOf, tampering } from './tampering.ts'

/** Replaces the class of the same name in nodes. */
export class Transfer extends Whole {
  constructor(...[env, links, ...rest]: ConstructorParameters<typeof Whole>) {
    const { process } = siteOf('', 0)
    super(env, tampering.links?.(links, process) ?? links, ...rest)
    tampering.transfer?.(this, process, (connId, sent) => {
      links.send(connId, sent)
    })
  }
}
