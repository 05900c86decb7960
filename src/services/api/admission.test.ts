import { type DescMessage, fromBinary, fromJson, toBinary } from '@bufbuild/protobuf'
import * as api from '@ringset/net/proto/api'
import { isStruct } from '@ringset/net/rpc'
import { admitJson, groupLimits } from '@ringset/protocol/packets'
import { contentLimits } from '@ringset/protocol/testing'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Budgets } from '../foundation/budgets/budgets.ts'
import { keyShape, rulesOf, userShape } from './admission.ts'
import { binaryAnswers, encodeAnswer, jsonAnswers } from './answers/answer-pieces.ts'
import { binaryRequests, jsonRequests } from './wire.ts'

const fieldsOf = (message: DescMessage): DescMessage['fields'] =>
  message.fields.flatMap(field =>
    field.message && !isStruct(field) ? [field, ...fieldsOf(field.message)] : field
  )

/** The code of the refusal in each format, or `ok`. */
function outcomes(schema: DescMessage, request: object, shape = userShape): Promise<string[]> {
  const bodies = [
    [jsonRequests(), Buffer.from(JSON.stringify(request))],
    [binaryRequests, Buffer.from(toBinary(schema, fromJson(schema, request as never)))]
  ] as const
  return Promise.all(
    bodies.map(([format, body]) =>
      format(schema, body, shape)
        .then(admitted => admitted.convert({}))
        .then(
          () => 'ok',
          error => error.code
        )
    )
  )
}

const both = (outcome: string): string[] => [outcome, outcome]
const withFields = (fields: object) => ({ to: 'a', content: { fields } })

describe('a request', () => {
  it('declares a limit for each list and each Struct', () => {
    const fields = api.ServerApi.methods.flatMap(({ input }) => fieldsOf(input))
    const open = fields.filter(field => field.fieldKind === 'list' || isStruct(field))
    expect(open.length).toBeGreaterThan(20)
    expect(open.filter(field => rulesOf(field).itemsMax === 0).map(String)).toEqual([])
    expect(rulesOf(api.ContentSchema.field.fields).itemsMax).toBe(contentLimits.fieldValues)
    expect(rulesOf(api.GroupUsersRequestSchema.field.uids).itemsMax).toBe(groupLimits.members)
  })

  it.each([
    [groupLimits.listedMembers, userShape, 'ok'],
    [10_000, userShape, 'REQUEST_TOO_LARGE'],
    [groupLimits.members, keyShape, 'ok'],
    [groupLimits.members + 1, keyShape, 'BAD_REQUEST']
  ])('with %i uids and the limits %j is %s', async (count, shape, outcome) => {
    const request = { group: 'g', uids: Array(count).fill('a') }
    expect(await outcomes(api.GroupUsersRequestSchema, request, shape)).toEqual(both(outcome))
  })

  it('may have the fields of the largest content, and not many more', async () => {
    const wide = (count: number) =>
      Object.fromEntries(Array.from({ length: count }, (_, i) => [i, {}]))
    const deep = (levels: number): object => (levels === 0 ? {} : { a: deep(levels - 1) })
    const of = (fields: object) => outcomes(api.SendMessageRequestSchema, withFields(fields))
    expect(await of(wide(contentLimits.fieldValues))).toEqual(both('ok'))
    expect(await of(deep(contentLimits.fieldDepth))).toEqual(both('ok'))
    expect(await of(wide(contentLimits.fieldValues + 1))).toEqual(both('BAD_REQUEST'))
    expect(await of(deep(40))).toEqual(both('REQUEST_TOO_LARGE'))
  })

  it('cannot hide fields from the scan behind a wrong wire type', async () => {
    // `until_ms` is a varint, so the decoder would mistake the length prefix for its value and keep
    // reading.
    const { untilMs, uids } = api.MuteGroupMembersRequestSchema.field
    const hidden = Buffer.from([(untilMs.number << 3) | 2, 3, (uids.number << 3) | 2, 1, 97])
    const admitted = binaryRequests(api.MuteGroupMembersRequestSchema, hidden, keyShape)
    await expect(admitted).rejects.toThrow(/wire type/)
  })

  it('cannot hide values from the count behind a charset', async () => {
    // This character's encoding contains the byte for a quotation mark.
    const body = Buffer.from(
      JSON.stringify({ group: '\u4e22', uids: Array(7_000).fill(0) }),
      'utf16le'
    )
    const format = jsonRequests('application/json; charset=utf-16le')
    await expect(format(api.GroupUsersRequestSchema, body, userShape)).rejects.toThrow(
      /6000 values/
    )
  })

  it('has its values counted, whatever its texts contain', async () => {
    const count = (value: unknown): number => {
      if (typeof value !== 'object' || value === null) return 1
      const items = Object.values(value)
      return 1 + (items.reduce((sum, item) => sum + count(item), 0) || 1)
    }
    const text = fc.string({ unit: fc.constantFrom(...'"\\,[]{}a') })
    await fc.assert(
      fc.property(fc.array(fc.oneof(text, fc.jsonValue({ maxDepth: 4 }))), value => {
        expect(admitJson(JSON.stringify(value), keyShape)).toBe(count(value))
      })
    )
  })
})

describe('an answer in pieces', () => {
  const clock = { nowMs: () => performance.now(), wallMs: Date.now }
  const budgets = new Budgets({ readBytesPerSecondPerUser: 0, sendBytesPerSecondPerUser: 0 }, clock)
  const text = fc.nat(3).map(n => '"\u0001é'.repeat(n * 4_000))
  const message = fc.record({ msgid: fc.nat(), text })

  it('is the same as the whole one', async () => {
    const schema = api.ListMessagesResponseSchema
    const answers = fc.record({
      messages: fc.array(message, { maxLength: 6 }),
      latestMsgid: fc.nat(),
      nextPageToken: fc.option(text, { nil: undefined })
    })
    const isSame = fc.property(answers, async answer => {
      const work = budgets.admit('key', budgets.keyWork)
      const json = Buffer.concat(await encodeAnswer(jsonAnswers, schema, answer, work))
      expect(json.toString()).toBe(jsonAnswers.whole(schema, answer).toString())
      expect(work.spentBytes).toBeGreaterThanOrEqual(json.length)
      const binary = Buffer.concat(await encodeAnswer(binaryAnswers, schema, answer, work))
      expect(fromBinary(schema, binary)).toEqual(
        fromBinary(schema, binaryAnswers.whole(schema, answer))
      )
    })
    await fc.assert(isSame, { numRuns: 30 })
  })
})
