import type { Random } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'

/** Type and body of a message. */
export interface MessageBody {
  readonly type: 'text' | 'bytes' | 'url'
  readonly body: Buffer
}

type Limits = Pick<ClusterConfig['limits'], 'bodyBytes' | 'sendBytesPerSecondPerUser'>

const smallBytes = 1_000
export const largestBytes = 48 * 1024
/** The largest fraction of a user's per-second quota that one message may use. */
const budgetShare = 1 / 4
/** Characters of one, two, three and four bytes. */
const words = ' é漢🙂'

/**
 * Creates bodies of all types, from one byte to tens of KB. Each begins with the number of its
 * message. The rest differs between messages, so that mixed-up bodies are detected.
 */
export class MessageBodies {
  readonly #random: Random
  readonly #largeShare: number
  readonly #largestBytes: number

  /** @param largeShare the fraction of messages with more than 1,000 bytes. */
  constructor(random: Random, largeShare: number, limits: Limits) {
    const { bodyBytes, sendBytesPerSecondPerUser: budget } = limits
    this.#random = random
    this.#largeShare = largeShare
    const affordable = budget === 0 ? largestBytes : Math.floor(budget * budgetShare)
    this.#largestBytes = Math.min(largestBytes, bodyBytes, affordable)
  }

  /** @param number the message number, of at most 15 digits. */
  next(number: number): MessageBody {
    const large = this.#random.float() < this.#largeShare
    const [least, most] = large ? [smallBytes, this.#largestBytes] : [1, smallBytes]
    // Logarithmic distribution: as many sizes between 10 and 100 bytes as between 100 and 1,000.
    const drawn = Math.round(least * (most / least) ** this.#random.float())
    const sizeBytes = Math.min(drawn, this.#largestBytes)
    const dice = this.#random.float()
    if (dice < 0.7) return { type: 'text', body: textOf(number, sizeBytes) }
    if (dice < 0.9) return { type: 'bytes', body: this.#bytesOf(number, sizeBytes) }
    const link = `${number} https://media.example/${number}?signature=`
    const url = Buffer.from(link.padEnd(sizeBytes, '0'))
    return { type: 'url', body: url.subarray(0, this.#largestBytes) }
  }

  #bytesOf(number: number, sizeBytes: number): Buffer {
    const start = Buffer.from(`${number} `)
    if (sizeBytes <= start.length) return start.subarray(0, -1)
    const body = Buffer.alloc(sizeBytes)
    start.copy(body)
    // A linear congruential generator. A call of `Random` for each byte would take ten times as
    // long.
    let state = Math.floor(this.#random.float() * 2 ** 32)
    for (let at = start.length; at < sizeBytes; at++) {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
      body[at] = state >>> 24
    }
    return body
  }
}

/** UTF-8 text of about this size that contains at least the number. */
function textOf(number: number, sizeBytes: number): Buffer {
  const unit = `${number}${words}`
  const text = Buffer.from(unit.repeat(Math.ceil(sizeBytes / unit.length)))
  const digits = String(number).length
  let end = Math.max(Math.min(sizeBytes, text.length), digits)
  // Do not end within a character: its continuation bytes begin with the bits 10.
  while (end < text.length && (text[end]! & 0xc0) === 0x80) end--
  return text.subarray(0, end)
}
