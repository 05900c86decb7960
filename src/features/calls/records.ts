import { callKinds, callLimits, endReasons } from '@ringset/protocol/features'
import { collection } from '@ringset/protocol/records'
import { z } from 'zod'

export const mediaState = z.object({
  isMuted: z.boolean(),
  video: z.enum(['off', 'camera', 'screen']),
  feed: z.int().min(0).max(9_999)
})

const member = mediaState.extend({
  uid: z.string(),
  leg: z.string(),
  seenAtMs: z.number(),
  /** The sign-in of the device's last request. The device is removed when this sign-in ends. */
  signInId: z.number()
})
export type StoredMember = z.output<typeof member>

const end = z.object({
  reason: z.enum(endReasons),
  atMs: z.number(),
  /** The status with which the trunk has refused a call to a phone. */
  sipStatus: z.number().optional()
})

const telephone = z.object({
  number: z.string(),
  /** The handles of the phone at the media server. They are missing until the number is dialed. */
  handles: z.object({ phone: z.number(), mixer: z.number() }).optional(),
  answeredAtMs: z.number().optional(),
  /** How many times the trunk has refused the session timer as too short. */
  timerRefusals: z.number().optional(),
  /** Whether the phone's audio has reached the mixer. */
  isMixed: z.boolean().optional(),
  end: end.optional()
})
export type Telephone = z.output<typeof telephone>

const dialOut = z.object({
  telephones: z.array(telephone),
  /** The phones' answer and hang-up events, in the order of their notices. */
  steps: z.array(z.object({ leg: z.number(), step: z.enum(['answered', 'ended']) })),
  ringsUntilMs: z.number(),
  /** The deadline by which all phones are disconnected. */
  limitAtMs: z.number(),
  /** The media server hangs up this long after the last request for a phone. */
  linkTimeoutMs: z.number(),
  /**
   * The id of the loop that holds the lease for polling the media server. It renews `checkedAtMs`.
   */
  poller: z.string()
})

const call = z.object({
  id: z.string(),
  place: z.string(),
  kind: z.enum(callKinds),
  from: z.string(),
  hasVideo: z.boolean(),
  startedAtMs: z.number(),
  answeredAtMs: z.number().optional(),
  end: end.optional(),
  members: z.array(member),
  /**
   * The legs that left most recently. They are kept so that a delayed request cannot re-add them.
   */
  formerLegs: z.array(z.string()),
  /** Legs that have left, and may still have connections to the media server. */
  unrevoked: z.array(z.string()),
  /** How many of the call's notices have been posted to the conversation. */
  announced: z.number(),
  /** When the call's task last ran, and when the cluster's last outage ended. */
  checkedAtMs: z.number(),
  resumedAtMs: z.number(),
  /** If true, the callee's devices do not ring, because of a block or a privacy setting. */
  isSilent: z.boolean().optional(),
  /** The id of the media server. */
  server: z.string().optional(),
  generation: z.number(),
  /** The group version at which all members were last checked. */
  groupVersion: z.number().optional(),
  /** Whether the stream comes from an encoder, over SRTP. */
  hasEncoder: z.boolean().optional(),
  number: z.string().optional(),
  isDialed: z.boolean().optional(),
  /** Set for a phone conference, which has no members. */
  dialOut: dialOut.optional()
})
export type StoredCall = z.output<typeof call>

const passing = { erasure: 'kept', export: 'operational' } as const

/** The record collections for calls. The first two expire within minutes after their call. */
export const callRecords = {
  /** The newest call of each place, stored in the place's home set. */
  call: collection({
    name: 'local-call',
    schema: call,
    holds: 'numbers',
    grantsAccess: false,
    hasTasks: true,
    ...passing
  }),
  /** A signalling chunk, stored under the same owner until the receiver acknowledges it. */
  chunk: collection({
    name: 'call-piece',
    schema: z.object({ leg: z.string(), number: z.number(), text: z.string() }),
    holds: 'content',
    grantsAccess: false,
    ...passing
  }),
  /**
   * A single record listing the calls that a user has joined. An entry is valid only while the
   * call's own record agrees.
   */
  active: collection({
    name: 'call-line',
    schema: z.array(z.object({ place: z.string(), leg: z.string(), atMs: z.number() })),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'owner',
    export: 'operational'
  }),
  /**
   * The time of the trunk's last refusal, keyed by SIP status. Each record expires after an hour.
   */
  trunkRefusal: collection({
    name: 'trunk-refusal',
    schema: z.number(),
    holds: 'internal',
    grantsAccess: false,
    ...passing
  }),
  /** A dial-out of the last day, without its numbers. The quota limits them: see `DialOuts`. */
  counted: collection({
    name: 'dial-receipt',
    schema: z.object({ id: z.string(), limitAtMs: z.number(), contentId: z.string() }),
    holds: 'numbers',
    grantsAccess: false,
    quota: callLimits.dialOutsPerDay,
    erasure: 'owner',
    export: 'operational'
  })
}
