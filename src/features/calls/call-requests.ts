import { callLimits } from '@ringset/protocol/features'
import { hardLimits } from '@ringset/protocol/packets'
import { z } from 'zod'
import { mediaState } from './records.ts'

/** A phone number in E.164 format. */
export const phoneNumber = /^\+[1-9]\d{6,14}$/

const place = z.string().max(hardLimits.sessionBytes).describe('A session, or `room/NAME`.')
const leg = z
  .string()
  .regex(/^[\da-f]{12}$/)
  .describe('A random value, generated each time a device joins.')
const inCall = z.object({ place, leg, id: z.string().max(32) })
const number = z.int().min(0)
const chunk = z.object({
  leg,
  number: number.min(1),
  text: z
    .string()
    .max(callLimits.pieceLength)
    .regex(/^[ !#-[\]-~]*$/)
    .describe('Printable ASCII without quotes and backslashes.')
})

/** Request schemas for the call routes. */
export const callRequests = {
  status: z.object({ place }),
  start: z.object({
    place,
    leg,
    hasVideo: z.boolean(),
    number: z.string().regex(phoneNumber).optional().describe('Only for a phone participant.'),
    hasEncoder: z.boolean().optional().describe('The stream is sent over SRTP.')
  }),
  answer: inCall,
  leave: inCall.extend({ hasFailed: z.boolean().default(false) }),
  sync: inCall.extend({
    media: mediaState,
    pieces: z.array(chunk).max(8).default([]),
    received: z
      .record(z.string().max(12), number)
      .default({})
      .describe('By sender: the last chunk without a gap.')
  }),
  media: inCall.extend({
    action: z.enum([
      'publish',
      'ingest',
      'subscribe',
      'accept',
      'keep',
      'dial',
      'progress',
      'redirect'
    ]),
    generation: number,
    source: leg.optional().describe('The leg that this link receives.'),
    feed: mediaState.shape.feed.default(0),
    handle: number.default(0),
    sdp: z.string().max(24_000).default('')
  })
}

export type CallRequest<Name extends keyof typeof callRequests> = z.output<
  (typeof callRequests)[Name]
>
