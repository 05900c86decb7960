import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { HttpClient } from '@ringset/net/http'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { Janus } from '../../src/features/calls/media/janus.ts'
import type { PhoneProgress } from '../../src/features/calls/media/media-server.ts'
import { startJanus } from '../support/calls/janus.ts'
import { startTrunk, tones } from '../support/calls/telephones.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-mixer-'))
const http = new HttpClient()
const trunk = startTrunk(folder, 5072)
const account = { host: '127.0.0.1:5072', user: 'office', password: undefined }
const invite = 'INVITE 90;refresher=uas'
let server: Awaited<ReturnType<typeof startJanus>>
let janus: Janus

beforeAll(async () => {
  server = await startJanus(folder, 'j1', 3)
  janus = new Janus(server.config.url, () => 'secret-of-j1', http)
  expect(await janus.checkMixer()).toEqual({ linkTimeoutMs: 3_000 })
})
afterAll(() => {
  server?.kill()
  trunk.close()
  http.close()
  rmSync(folder, { recursive: true })
})

async function dial(room: string, ...kind: Parameters<typeof trunk.telephone>) {
  const telephone = await trunk.telephone(...kind)
  const link = { room, name: telephone.number }
  const { phone, mixer } = await janus.dialIntoMixer(link, account, telephone.number, {
    codec: 'pcma',
    sessionSeconds: 90
  })
  const poll = async (): Promise<PhoneProgress> => {
    const progress = await janus.progress(link, phone)
    if (progress.sdp) await janus.mix(link, mixer, progress.sdp)
    return progress
  }
  return { ...telephone, link, poll, isMixed: async () => (await janus.areMixed([link]))?.[0] }
}

it('a busy telephone is reported, and one that rings is cancelled', async () => {
  const [busy, away] = await Promise.all([dial('none', 'busy'), dial('none', 'away')])
  await expect.poll(busy.poll).toEqual({ end: 'busy', sipStatus: 486 })
  expect(await away.isMixed()).toBe(false)
  await janus.close(away.link)
  await expect.poll(away.requests).toEqual([invite, 'CANCEL'])
  await janus.closeMixer('none')
  expect(await away.isMixed()).toBeUndefined()
})

it('three telephones hear only the others, and Janus hangs up when it is not polled', async () => {
  const legs = await Promise.all(tones.map(tone => dial('three', 'answers', tone)))
  const heard = async () => {
    await Promise.all(legs.map(leg => leg.poll()))
    return legs.map(leg => leg.hears())
  }
  await expect.poll(heard).toEqual(tones.map(own => tones.filter(tone => tone !== own)))
  for (const leg of legs) expect(await leg.isMixed()).toBe(true)
  // Querying the mixer does not keep the links alive.
  for (const leg of legs) await expect.poll(leg.isMixed).toBe(false)
  for (const leg of legs) await expect.poll(leg.requests).toEqual([invite, 'BYE'])
  expect(await legs[0]!.poll()).toEqual({ end: 'lost' })
})

it('the mixer shows that a telephone has hung up, without a poll of its link', async () => {
  const leg = await dial('one', 'controlled')
  await expect.poll(() => leg.poll().then(leg.isMixed)).toBe(true)
  leg.hangUp()
  const stillMixed = () => janus.keep(leg.link).then(leg.isMixed)
  await expect.poll(stillMixed).toBe(false)
  expect(await leg.poll()).toEqual({ end: 'completed' })
})

it.each([0, 61])('a session timeout of %i s cannot enforce a limit', async seconds => {
  const other = await startJanus(folder, `t${seconds}`, seconds)
  onTestFinished(() => void other.kill())
  const checked = new Janus(other.config.url, () => `secret-of-t${seconds}`, http).checkMixer()
  await expect(checked).rejects.toThrow('`session_timeout` in Janus must be from 1 to 60')
})
