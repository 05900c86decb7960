import { RingsetError } from '@ringset/base'
import type { EndReason } from '@ringset/protocol/features'
import type {
  MediaLink,
  MediaServer,
  PhoneProgress
} from '../../../src/features/calls/media/media-server.ts'

type Mixing = 'check' | 'checkMixer' | 'dialIntoMixer' | 'progress' | 'mix' | 'areMixed'

interface Line {
  readonly number: string
  usedAtMs: number
  unread: PhoneProgress
  isMixed: boolean
  hasHungUp: boolean
}

const linkTimeoutMs = 60_000
/** Janus looks for expired sessions at this interval. */
const watchdogMs = 2_000

/**
 * A fake of a media server's mixer and its phones. phone-mixer.test.ts verifies that Janus behaves
 * this way.
 */
export class MemoryMixer implements Pick<MediaServer, Mixing | 'close' | 'closeMixer'> {
  /** The phone number in each INVITE. */
  readonly dialed: string[] = []
  readonly rooms = new Set<string>()
  isDown = false
  /** If set, new dials wait for this promise. */
  dialing: Promise<void> | undefined
  readonly #lines = new Map<string, Line>()

  /** The telephones that ring or have answered. */
  connected(): string[] {
    const lines = [...this.#lines.keys()].flatMap(name => this.#lineOf(name) ?? [])
    return lines.filter(({ hasHungUp }) => !hasHungUp).map(({ number }) => number)
  }

  answer(number: string): void {
    this.#lineTo(number).unread = { isPickedUp: true, sdp: 'answer' }
  }

  hangUp(number: string, end: EndReason = 'completed', sipStatus?: number): void {
    Object.assign(this.#lineTo(number), {
      unread: { end, sipStatus },
      isMixed: false,
      hasHungUp: true
    })
  }

  async check(): Promise<void> {
    if (this.isDown) throw new RingsetError('MEDIA_FAILED')
  }

  async checkMixer() {
    await this.check()
    return { linkTimeoutMs }
  }

  async dialIntoMixer({ name, room }: MediaLink, _: unknown, number: string) {
    await this.dialing
    await this.check()
    this.dialed.push(number)
    this.rooms.add(room)
    const line = { number, usedAtMs: Date.now(), unread: {}, isMixed: false, hasHungUp: false }
    this.#lines.set(name, line)
    return { phone: 2 ** 53 - 1, mixer: 2 ** 53 - 2 }
  }

  async progress({ name }: MediaLink): Promise<PhoneProgress> {
    await this.check()
    const line = this.#lineOf(name)
    if (line === undefined) return { end: 'lost' }
    const { unread } = line
    Object.assign(line, { unread: {}, usedAtMs: Date.now() })
    return unread
  }

  async mix({ name }: MediaLink): Promise<void> {
    Object.assign(this.#lineOf(name)!, { isMixed: true, usedAtMs: Date.now() })
  }

  async areMixed(links: readonly MediaLink[]) {
    await this.check()
    if (!this.rooms.has(links[0]!.room)) return undefined
    return links.map(({ name }) => this.#lineOf(name)?.isMixed === true)
  }

  async close({ name }: MediaLink): Promise<void> {
    await this.check()
    this.#lines.delete(name)
  }

  async closeMixer(room: string): Promise<void> {
    await this.check()
    this.rooms.delete(room)
  }

  #lineOf(name: string): Line | undefined {
    const line = this.#lines.get(name)
    return line && Date.now() - line.usedAtMs < linkTimeoutMs + watchdogMs ? line : undefined
  }

  #lineTo(number: string): Line {
    return [...this.#lines.values()].findLast(line => line.number === number)!
  }
}
