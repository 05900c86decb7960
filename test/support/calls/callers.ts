import type { Browser } from '@ringset/tools/playwright.ts'
import { expect, vi } from 'vitest'
import { type Person, visit } from '../page-person.ts'

/** A camera with a low frame rate, and a microphone that beeps. */
export const fakeDevices = [
  '--use-fake-device-for-media-stream=fps=4,device-count=3',
  '--use-fake-ui-for-media-stream'
]
export const patience = { timeout: 60_000, interval: 250 }

/** Records the page's connections. Noise suppression would remove the beeps. */
const probe = `globalThis.connections = []
  globalThis.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(options) { super(options); connections.push(this) }
  }
  const open = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices)
  const plain = { echoCancellation: false, noiseSuppression: false, autoGainControl: false }
  navigator.mediaDevices.getUserMedia = ({ audio, video }) =>
    open(audio ? { audio: { ...audio, ...plain } } : { video: { ...video, width: 320 } }); 0`

export async function caller(
  browser: Browser,
  entry: string,
  name: string,
  problems: string[],
  isPhone = false
): Promise<Person> {
  const person = await visit(browser, entry, problems, {
    isPhone,
    permissions: ['microphone', 'camera']
  })
  person.page.setDefaultTimeout(patience.timeout)
  await person.page.evaluate(probe)
  await person.signIn(name)
  return person
}

interface Received {
  readonly frames: number
  readonly energy: number
  readonly packets: number
  readonly isRelayed: boolean
}

/** Statistics for each connection that the page has opened. */
export function received({ page }: Person): Promise<Received[]> {
  return page.evaluate(`Promise.all(connections.map(async connection => {
    const stats = await connection.getStats()
    const all = [...stats.values()]
    const sum = name => all.reduce((sum, one) => sum + (one.type === 'inbound-rtp' && one[name] || 0), 0)
    const pair = stats.get(all.find(one => one.type === 'transport')?.selectedCandidatePairId)
    const isRelayed = [pair?.localCandidateId, pair?.remoteCandidateId].some(id => stats.get(id)?.candidateType === 'relay')
    return { frames: sum('framesDecoded'), energy: sum('totalAudioEnergy'), packets: sum('packetsReceived'), isRelayed }
  }))`)
}

/** Waits until the page has decoded more frames and played more audio from `count` sources. */
export async function expectMedia(person: Person, count: number, hasVideo = true): Promise<void> {
  const before = await received(person)
  const isNew = ({ frames, energy }: Received, i: number) =>
    (!hasVideo || frames > (before[i]?.frames ?? 0) + 2) &&
    energy > (before[i]?.energy ?? 0) + 0.001
  await vi.waitFor(async () => {
    const after = await received(person)
    expect(after.filter(isNew), JSON.stringify({ before, after })).toHaveLength(count)
  }, patience)
}
