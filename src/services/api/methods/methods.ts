import type { DescMethod } from '@bufbuild/protobuf'
import { assert, RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { uncharged } from '../../foundation/budgets/call-work.ts'
import type { ServiceContext } from '../../foundation/context/context.ts'
import type { AnyMethod, ApiExtension, Call, Methods, SendText } from '../method.ts'
import { accountMethods } from './account-methods.ts'
import { conversationMethods } from './conversation-methods.ts'
import { creationMethods } from './creation-methods.ts'
import { groupMethods } from './group-methods.ts'
import { guestMethods } from './guest-methods.ts'
import { invitationMethods } from './invitation-methods.ts'
import { messageMethods } from './message-methods.ts'
import { personalMethods } from './personal-methods.ts'
import { profileMethods } from './profile-methods.ts'
import { roomMethods } from './room-methods.ts'
import { syncMethods } from './sync-methods.ts'
import { tenantMethods } from './tenant-methods.ts'
import { userMethods } from './user-methods.ts'

const coreMethods: Partial<Methods> = {
  ...userMethods,
  ...accountMethods,
  ...creationMethods,
  ...guestMethods,
  ...invitationMethods,
  ...messageMethods,
  ...conversationMethods,
  ...syncMethods,
  ...groupMethods,
  ...personalMethods,
  ...profileMethods,
  ...roomMethods,
  ...tenantMethods
}

/** The core and feature methods, and the features' per-node state. */
export class MethodTable {
  readonly #methods = new Map<string, AnyMethod>()
  readonly #extensions: readonly ApiExtension[]
  readonly #states = new Map<ApiExtension, unknown>()

  constructor(extensions: readonly ApiExtension[]) {
    this.#extensions = extensions
    const all = [coreMethods, ...extensions.map(({ methods }) => methods)]
    for (const [name, method] of all.flatMap(methods => Object.entries(methods))) {
      assert(!this.#methods.has(name), `${name} has one implementation`)
      const isOpen = method.callers.some(caller => caller !== 'administrator')
      assert(!isOpen || method.reveals !== 'anything', `${name} filters what it shows to users`)
      this.#methods.set(name, method as AnyMethod)
    }
  }

  /** Undefined for a method of api.proto that no feature implements. */
  find({ localName }: DescMethod): AnyMethod | undefined {
    return this.#methods.get(localName)
  }

  /** Like `find`, but throws UNSUPPORTED. */
  get(method: DescMethod): AnyMethod {
    const found = this.find(method)
    if (found !== undefined) return found
    throw new RingsetError('UNSUPPORTED', `this build does not implement ${method.name}`)
  }

  /** Returns the state to pass as the last argument of the method's `run`. */
  stateFor({ localName }: DescMethod, context: ServiceContext): unknown {
    const extension = this.#extensions.find(({ methods }) => localName in methods)
    return extension && this.#stateOf(extension, context)
  }

  /** See `Call.textSender`. */
  textSender(phone: string, call: Call, context: ServiceContext): SendText {
    const extension = this.#extensions.find(one => one.textSender)
    if (extension === undefined)
      throw new RingsetError('UNSUPPORTED', 'this build cannot send text messages')
    return extension.textSender!(phone, call, this.#stateOf(extension, context))
  }

  /** Stops the background work of the features' methods. */
  close(): void {
    for (const [extension, state] of this.#states) extension.close?.(state)
    this.#states.clear()
  }

  #stateOf(extension: ApiExtension, context: ServiceContext): unknown {
    return getOrInsert(this.#states, extension, () => uncharged(() => extension.open?.(context)))
  }
}

/** Imports the methods of these features. */
export async function loadMethods(
  features: readonly { api?(): Promise<ApiExtension> }[]
): Promise<MethodTable> {
  return new MethodTable(await Promise.all(features.flatMap(feature => feature.api?.() ?? [])))
}
