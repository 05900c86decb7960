import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Prng } from '@ringset/base'
import type { ClusterConfigInput } from '@ringset/control/config'
import { Schedule } from '@ringset/sdk/client'
import { Files } from '@ringset/sdk/internal/client'
import { expect } from 'vitest'
import { PgBouncer, Postgres, WebhookReceiver } from '../receivers.ts'
import { LifeOfBots } from './life-bots.ts'
import { createCase, endCase, expectEnded } from './life-groups.ts'
import { importNext } from './life-imports.ts'
import { expectModel, isLost, type Model, type Sent, wholeHistory } from './life-model.ts'
import { Site, withinMs } from './site.ts'

/** The `Life` methods that make up a run. */
export const lifeEvents = [
  'backUp',
  'tryRestore',
  'takeOver',
  'rewindArchive',
  'emptyArchive',
  'stopSinks',
  'stopBot',
  'addSet',
  'removeSet',
  'tryTenant',
  'importExport',
  'eraseGuest',
  'offboard',
  'banInOutage',
  'deleteGroup',
  'removeMember',
  'kill'
] as const

const team = 'group/team'
const keptMessages = 3
const patiently = { timeout: withinMs, interval: 250 }

/** A cluster with an archive, a webhook, files and retention, and its lifecycle events. */
export class Life {
  readonly random: Prng
  readonly #folder = mkdtempSync(join(tmpdir(), 'ringset-life-'))
  readonly #filesFolder = join(this.#folder, 'files')
  readonly #postgres = new Postgres()
  readonly #webhook = new WebhookReceiver()
  readonly #bots = new LifeOfBots(() => ({ site: this.#site, model: this.#model }))
  /** The first site is production. */
  readonly #sites: Site[] = []
  #pooler: PgBouncer | undefined
  #model: Model = {
    sent: [],
    gaps: [],
    cases: [],
    guest: 'guest',
    ended: { erased: [], banned: [], keys: [] },
    sets: ['s1', 's2'],
    imported: { exports: 0, messages: [] },
    bots: { messages: [], stream: '', idleAtMs: 0, webhookPath: '' }
  }
  #backup!: { readonly directory: string; readonly model: Model }
  #archiveCopy!: { readonly putBack: () => void; readonly owner: Site }
  /** The site in which the scheduled message was written. */
  #scheduledAt!: Site
  #names = 0

  constructor(seed: number) {
    this.random = new Prng(seed, 'life')
  }

  get #site(): Site {
    return this.#sites[0]!
  }

  async start(): Promise<void> {
    mkdirSync(this.#filesFolder)
    await Promise.all([this.#postgres.start(), this.#webhook.start()])
    this.#pooler = await new PgBouncer(this.#postgres).start()
    await this.#addSite(this.#model.sets)
    await (await this.#site.client('ann')).group('team').create({ members: ['bob', 'guest'] })
    await this.#bots.start()
    const atMs = Date.now() + 86_400_000
    await new Schedule(await this.#site.client('ann')).send(team, 'tomorrow', { atMs })
    this.#scheduledAt = this.#site
    await this.#addCase()
    await this.chat()
    await this.importExport()
    await this.check()
    await this.backUp()
  }

  /** Messages in each conversation, a file, and amendments of messages of any age. */
  async chat(): Promise<void> {
    await this.#bots.chat()
    const { guest, sent } = this.#model
    const senders = {
      [team]: ['ann', 'bob', guest],
      'p2p/ann/bob': ['ann', 'bob'],
      'p2p/ann/cid': ['cid']
    }
    for (const [session, uids] of Object.entries(senders)) {
      for (let i = 0; i < 6; i++) await this.#send(session, this.#pick(uids), i === 0)
    }
    for (const recalls of [true, false, true]) {
      const target = this.#pick(
        sent.filter(sent => !sent.isRecalled && !isLost(this.#model, sent.session, sent.msgid))
      )
      const { session, msgid, from } = target
      const client = await this.#site.client(from)
      const text = `needle edit${this.#names++}`
      if (recalls) await client.recall(session, msgid)
      else if (target.file === undefined) {
        await client.edit(session, msgid, text)
        target.versions.push({ text, msgid: 0 })
      }
      target.isRecalled = recalls
    }
  }

  /** Reads everything back, after the old messages have left the routers. */
  async check(): Promise<void> {
    const { sent } = this.#model
    const received = (type: string, session: string) =>
      this.#webhook.events
        .filter(event => event.type === type && event.data.conversation === session)
        .map(({ data }) => data)
    const isReceived = ({ session, msgid, isRecalled, versions }: Sent): boolean =>
      received('message.created', session).some(
        data => data.msgid === msgid && (isRecalled || data.text === versions[0]!.text)
      ) &&
      (!isRecalled ||
        isLost(this.#model, session, msgid) ||
        received('message.recalled', session).some(({ target }) => target === msgid))
    await expect.poll(() => sent.filter(sent => !isReceived(sent)), patiently).toEqual([])
    for (const session of new Set(sent.map(sent => sent.session))) {
      const old = sent.filter(sent => sent.session === session).at(-2 * keptMessages)!
      await expect
        .poll(() => received('conversation.expired', session).at(-1)?.first ?? 0, patiently)
        .toBeGreaterThan(old.msgid)
    }
    await this.#site.sinksAreUpToDate()
    // The response to an edit has no msgid.
    for (const { session, versions } of sent.filter(sent => !sent.isRecalled)) {
      for (const version of versions) {
        version.msgid ||= Number(
          received('message.edited', session).find(({ text }) => text === version.text)!.msgid
        )
      }
    }
    await expectModel(this.#model, await this.#site.client('ann'))
    await this.#bots.check()
    await this.#checkEnded()
    for (const group of this.#model.cases)
      await expectEnded(this.#site, group, () => this.#stored())
    await this.#checkSchedule(this.#site)
    expect(JSON.stringify(this.#webhook.events)).not.toContain('stray')
    expect(
      await this.#postgres.query("SELECT text FROM ringset.messages WHERE text = 'stray'")
    ).toEqual([])
  }

  async backUp(): Promise<void> {
    this.#backup = { directory: await this.#createBackup(), model: structuredClone(this.#model) }
    this.#archiveCopy = { putBack: this.#postgres.copyArchive(), owner: this.#site }
  }

  /**
   * Checks that a trial restore shows the whole backup, and that its erasure and messages have no
   * outside effect.
   */
  async tryRestore(): Promise<void> {
    const trial = await this.#addSite(this.#model.sets, await this.#createBackup())
    const stored = () => readdirSync(this.#filesFolder, { recursive: true }).join()
    const ann = await trial.client('ann')
    await expectModel(this.#model, ann, true)
    await this.#checkSchedule(trial)
    await ann.send(team, 'stray')
    await trial.erase('bob')
    for (const { file, isRecalled } of this.#model.sent) {
      if (file !== undefined && !isRecalled) expect(stored()).toContain(file.id)
    }
    await this.#sites.pop()!.close()
  }

  /** Restores the last backup after a mistaken erasure, while the former cluster still runs. */
  async takeOver(): Promise<void> {
    const { directory, model } = this.#backup
    const former = this.#site
    await former.erase('bob')
    const site = await this.#addSite(model.sets, directory)
    await site.cluster.takeOver(directory)
    await site.cluster.open()
    await expect.poll(async () => (await former.cluster.status()).mode, patiently).toBe('replaced')
    await this.#sites.shift()!.close()
    this.#model = structuredClone(model)
    await this.#acceptGaps(true)
  }

  async rewindArchive(): Promise<void> {
    await this.#loseRows(async () => {
      this.#archiveCopy.putBack()
      if (this.#archiveCopy.owner !== this.#site)
        await this.#site.cli.json('restore', '--stores-only', '--yes')
    })
  }

  emptyArchive(): Promise<void> {
    return this.#loseRows(() => this.#postgres.emptyArchive())
  }

  async stopSinks(): Promise<void> {
    await this.#webhook.kill()
    await this.chat()
    await this.#postgres.kill()
    for (let i = 0; i < 3 * keptMessages; i++) await this.#send(team, 'bob', false)
    await Promise.all([this.#webhook.start(), this.#postgres.start()])
    await this.#site.sinksAreUpToDate()
  }

  stopBot(): Promise<void> {
    return this.#bots.stopBot()
  }

  async addSet(): Promise<void> {
    const id = `t${`${this.#names++}`.padStart(4, '0')}`
    await this.#site.cli.json('set', 'add', id)
    this.#model.sets.push(id)
  }

  /** Makes a user or the group a tenant in one set, and undoes that. */
  async tryTenant(): Promise<void> {
    const prefix = this.#pick(['ann', 'team'])
    const place = ['--set', this.#pick(this.#model.sets)]
    await this.#site.cli.json('tenant', 'add', prefix, '--prefix', prefix, ...place)
    await this.chat()
    await this.check()
    await this.#site.cli.json('tenant', 'remove', prefix)
  }

  async removeSet(): Promise<void> {
    if (this.#model.sets.length === 1) await this.addSet()
    await this.#site.cli.json('set', 'remove', '--yes', this.#model.sets.pop()!)
  }

  async importExport(): Promise<void> {
    const ann = await this.#site.client('ann')
    await importNext(this.#site, this.#model.imported, session => wholeHistory(ann, session))
  }

  async eraseGuest(): Promise<void> {
    const model = this.#model
    await this.#site.erase(model.guest)
    for (const sent of model.sent) sent.isRecalled ||= sent.from === model.guest
    model.ended.erased.push(model.guest)
    model.guest = `guest${this.#names++}`
    await (await this.#site.client('ann')).group('team').add([model.guest])
  }

  /** Deletes a group, which the last backup and the copy of the archive may still have. */
  async deleteGroup(): Promise<void> {
    await endCase(this.#site, this.#model.cases.at(-1)!, 'deleted')
    await this.#addCase()
  }

  /** Removes a member from a group whose former members keep nothing. */
  async removeMember(): Promise<void> {
    await endCase(this.#site, this.#model.cases.at(-1)!, 'removed')
    await this.#addCase()
  }

  /** Deactivates the user who is responsible for a key. */
  async offboard(): Promise<void> {
    const { cli } = this.#site
    const name = `leaver${this.#names++}`
    await cli.json('app', 'key', 'create', name, '--scope', 'messages:read')
    await cli.json('user', 'take-over', 'key', name, '--by', name)
    await cli.json('user', 'deactivate', name, '--yes', '--exact')
    this.#model.ended.keys.push(name)
  }

  /** Bans a user of another set while `s1` is down. */
  async banInOutage(): Promise<void> {
    if (this.#model.sets.length === 1) await this.addSet()
    const { cluster } = this.#site
    const setId = this.#model.sets.at(-1)!
    const [uid] = (await cluster.usersOf(setId, 1, `banned${this.#names++}-`)) as [string]
    await cluster.cluster.killNode('s1-a')
    const ban = await cluster.cluster.control.api.banUser({ uid, exact: true })
    expect(ban).toMatchObject({ changed: true, isPartial: true })
    await cluster.cluster.startNode('s1-a')
    this.#model.ended.banned.push(uid)
    await this.#site.sinksAreUpToDate()
  }

  /** Kills nodes while the last messages are in flight to the sinks. */
  async kill(): Promise<void> {
    await this.chat()
    const { cluster } = this.#site.cluster
    await cluster.killNode('s1-a')
    await cluster.startNode('s1-a')
    await this.#site.sinksAreUpToDate()
  }

  async close(): Promise<void> {
    this.#bots.close()
    for (const site of this.#sites) await site.close()
    await Promise.all([this.#pooler?.close(), this.#postgres.close(), this.#webhook.close()])
    rmSync(this.#folder, { recursive: true, force: true })
  }

  /** What has ended stays ended, in every set. */
  async #checkEnded(): Promise<void> {
    const { cli, cluster } = this.#site
    const { api } = cluster.cluster.control
    const { erased, banned, keys } = this.#model.ended
    for (const setId of erased.length > 0 ? this.#model.sets : []) {
      const [room] = (await cluster.usersOf(setId, 1, 'room')) as [string]
      for (const from of erased) {
        const sent = api.sendRoomMessage({ room, from, text: 'late' })
        await expect(sent, `${from} in ${setId}`).rejects.toMatchObject({ code: 'UID_RETIRED' })
      }
    }
    for (const uid of banned) {
      const again = () => api.banUser({ uid, exact: true })
      await expect.poll(again, patiently).toMatchObject({ changed: false, isPartial: false })
    }
    if (keys.length === 0) return
    const listed = await cli.json<{ keys: object[] }>('app', 'key', 'list')
    expect(listed.keys).toMatchObject(keys.map(name => ({ name, state: 'suspended' })))
  }

  /** The scheduled message survives each event. After a restore it needs a confirmation. */
  async #checkSchedule(site: Site): Promise<void> {
    const items = await new Schedule(await site.client('ann')).list()
    expect(items.map(({ content, error }) => [content.text, error])).toEqual([
      ['tomorrow', site === this.#scheduledAt ? undefined : 'SCHEDULE_RESTORED']
    ])
  }

  async #addCase(): Promise<void> {
    this.#model.cases.push(await createCase(this.#site, `case${this.#names++}x`))
  }

  /** The rows of the archive, and the names of the stored files. */
  async #stored(): Promise<string> {
    const rows = await this.#postgres.query(
      ['messages', 'abandoned_messages']
        .map(table => `SELECT encode(encoded, 'escape') FROM ringset.${table}`)
        .join(' UNION ')
    )
    return JSON.stringify([rows, readdirSync(this.#filesFolder, { recursive: true })])
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)]!
  }

  async #send(session: string, from: string, isSpecial: boolean): Promise<void> {
    const client = await this.#site.client(from)
    const text = `${isSpecial ? 'needle' : 'text'} n${this.#names++}`
    const file =
      isSpecial && session === team
        ? await new Files(client).upload(session, new Blob([text]))
        : undefined
    const { msgid } = await client.send(session, file ? { text, files: [file] } : text)
    this.#model.sent.push({
      session,
      msgid,
      from,
      file,
      versions: [{ msgid, text }],
      isRecalled: false
    })
  }

  async #createBackup(): Promise<string> {
    const directory = join(this.#folder, `backup-${this.#names++}`)
    await this.#site.cli.json('backup', 'create', directory)
    return directory
  }

  /**
   * A fresh backup restores everything. An older one leaves gaps, but not in the data that it
   * covers.
   */
  async #loseRows(lose: () => Promise<void>): Promise<void> {
    const isFresh = this.random.below(2) === 0
    const { directory, model } = isFresh
      ? { directory: await this.#createBackup(), model: structuredClone(this.#model) }
      : this.#backup
    await lose()
    const count = this.#model.sent.length
    for (let i = 0; i < 3 * keptMessages; i++) await this.#send(team, 'ann', false)
    await this.#site.cli.run('backup', 'archive', 'refill', directory)
    await this.#acceptGaps(false)
    const safe = [
      ...model.sent.filter(sent => !isLost(model, sent.session, sent.msgid)),
      ...this.#model.sent.slice(count)
    ]
    expect(safe.filter(sent => isLost(this.#model, sent.session, sent.msgid))).toEqual([])
  }

  async #acceptGaps(areKnown: boolean): Promise<void> {
    const { cli } = this.#site
    const before = { ...this.#model }
    const { code, stdout, stderr } = await cli.run('backup', 'archive', 'status', '--json')
    expect(stdout, stderr).not.toBe('')
    this.#model.gaps = JSON.parse(stdout).gaps
    if (code !== 0) await cli.json('backup', 'archive', 'accept-loss', '--yes')
    const isNewlyLost = ({ session, msgid }: Sent) =>
      isLost(this.#model, session, msgid) && !isLost(before, session, msgid)
    if (areKnown) expect(this.#model.sent.filter(isNewlyLost)).toEqual([])
  }

  async #addSite(sets: readonly string[], backup?: string): Promise<Site> {
    const { url, secretFile } = this.#webhook
    const settings: Partial<ClusterConfigInput> = {
      cluster: { name: 'life', slotCount: 16, isolateTenants: false },
      files: { folder: this.#filesFolder },
      retention: { maxCount: keptMessages, graceMs: 0 },
      events: {
        sinks: [
          { id: 'hook', type: 'webhook', url, secretFile },
          { id: 'archive', type: 'postgres', url: this.#pooler!.url }
        ]
      }
    }
    const site = await Site.start(this.#folder, settings, sets, backup)
    this.#sites.push(site)
    return site
  }
}
