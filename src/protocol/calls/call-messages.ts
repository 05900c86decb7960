import { platformBytes } from '@ringset/base/encoding'
import { messageTypes } from '../content/message-check.ts'
import type { Message } from '../packets/layouts.ts'
import { stringAtKey } from '../search/pack-tokens.ts'

/** A call notice's `customType` is this prefix followed by the step name. */
export const callTypePrefix = 'ringset.call.'
/**
 * The steps of a call. `missed` replaces `ended` if the callee should be notified. The `leg.*`
 * steps refer to a dialed telephone.
 */
const steps = ['started', 'answered', 'ended', 'missed', 'leg.answered', 'leg.ended'] as const
export type CallStep = (typeof steps)[number]

/**
 * Returns the step of a call notice, or undefined for other messages. Users cannot send notices, so
 * they cannot forge a step.
 */
export function callStepOf({
  type,
  header,
  body
}: Pick<Message, 'type' | 'header' | 'body'>): CallStep | undefined {
  const bytes =
    header?.notice && type === messageTypes.structured && stringAtKey(body, 'customType')
  if (!bytes) return undefined
  const customType = platformBytes.decode(platformBytes.view(bytes))
  return steps.find(step => callTypePrefix + step === customType)
}
