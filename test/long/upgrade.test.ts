import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import { version } from '@ringset/base'
import type { ClusterStatus } from '@ringset/control/status'
import { freePorts, wholeClusterConfig } from '@ringset/operations/launch'
import type { CallUpdate } from '@ringset/protocol/features'
import { highestLevel } from '@ringset/routing-table'
import type { BasicClient, BegunSignIn, Message } from '@ringset/sdk/client'
import * as sdk from '@ringset/sdk/client'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { benchmark } from '../support/benchmark.ts'
import { builtSdk } from '../support/built-sdk.ts'
import { CommandLine } from '../support/command-line.ts'
import { previousRelease } from '../support/previous-release.ts'
import { Postgres, WebhookReceiver } from '../support/receivers.ts'
import { teamPassword as password } from '../support/team.ts'

const previous = await previousRelease()
const timeout = 600_000
const patiently = { timeout: 120_000, interval: 500 }
const team = 'group/team'
const keptMessages = 10
const names = ['ann', 'bob', 'cid', 'dan', 'eve', 'fay']
const uids = names.map(name => `${name}@example.com`)

describe('an upgrade with accounts, files and an archive', { timeout }, () => {
  let folder: string
  let cli: CommandLine
  let postgres: Postgres
  let webhook: WebhookReceiver
  let oldSdk: typeof sdk
  let entry: string[]
  /** Clients from the previous release, which stay connected. */
  const clients: BasicClient[] = []
  const signIns: BegunSignIn[] = []
  const sent: { session: string; msgid: number; from: string; text: string }[] = []
  const delivered = new Map<string, Message[]>(uids.map(uid => [uid, []]))
  /** A client that falls behind by more than `keptMessages` must read those from the archive. */
  const gaps: { uid: string; session: string; first: number; last: number }[] = []
  const sentIn = (session: string) =>
    sent.filter(one => one.session === session).sort((a, b) => a.msgid - b.msgid)
  const sessionsOf = (uid: string) =>
    new Set(sent.map(one => one.session).filter(one => one === team || one.includes(uid)))

  async function oldCli(...words: string[]) {
    const program = resolve(previous, 'dist/bin/ringset.js')
    const all = [program, ...words, '--data', join(folder, 'data'), '--json']
    return JSON.parse((await promisify(execFile)(process.execPath, all)).stdout)
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'ringset-upgrade-'))
    cli = new CommandLine(folder, join(folder, 'data'), timeout)
    oldSdk = builtSdk(previous, 'ringset/client')
    ;[postgres, webhook] = await Promise.all([
      new Postgres().start(),
      new WebhookReceiver().start()
    ])
    const [layout, ports] = await Promise.all([wholeClusterConfig(['s1', 's2']), freePorts(3)])
    entry = ports.map((httpPort, i) => {
      const { roles } = layout.nodes.find(({ id }) => id === `a${i + 1}`)!
      roles.push({ role: 'entry', id: `e${i + 1}`, httpPort })
      return `http://127.0.0.1:${httpPort}`
    })
    const sinks = [
      { id: 'hook', type: 'webhook', url: webhook.url, secretFile: webhook.secretFile },
      { id: 'archive', type: 'postgres', url: postgres.url }
    ]
    const config = {
      ...layout,
      entry: { signIn: 'accounts', requestsPerMinutePerAddress: 10_000 },
      retention: { maxCount: keptMessages },
      events: { sinks }
    }
    writeFileSync(join(folder, 'cluster.yaml'), JSON.stringify(config))
    await oldCli('up', '--detach', '--config', join(folder, 'cluster.yaml'))
    for (const user of uids) {
      const { link } = await oldCli('user', 'invite', user, '--name', `Dr Søren ${user[0]}`)
      signIns.push(await new oldSdk.Onboarding(entry).accept(link.split('=')[1], password))
      const client = await oldSdk.connect({ entry, user, password })
      client.on('message', message => delivered.get(user)!.push(message))
      client.on('gap', gap => gaps.push({ ...gap, uid: user }))
      clients.push(client)
    }
    await clients[0]!.group('team').create({ members: uids.slice(1), joining: 'open' })
  }, timeout)

  afterAll(async () => {
    await Promise.all(clients.map(client => client.close()))
    await cli.run('down')
    await Promise.all([postgres.close(), webhook.close()])
    rmSync(folder, { recursive: true })
  })

  /**
   * Sends one message. Every tenth call also attaches a file with the text, and reads the archive.
   */
  async function act(i: number, turn: number): Promise<void> {
    const client = clients[i]!
    const session = turn % 3 === 0 ? team : sdk.p2pSession(uids[i]!, uids.at(i - 1)!)
    const text = `${turn === 0 ? 'earliest' : 'message'} ${i} ${turn}`
    const files = new oldSdk.Files(client)
    const file = turn % 10 === 0 && (await files.upload(session, new Blob([text])))
    const { msgid } = await client.send(session, file ? { text, files: [file] } : text)
    sent.push({ session, msgid, from: client.uid, text })
    if (!file) return
    expect(await (await files.download(session, file)).text()).toBe(text)
    const { messages } = await client.history(team, { from: 1, limit: 5 })
    expect(messages.map(message => message.text).join()).toContain('earliest')
  }

  const hasExpired = (msgid: number, session = team) =>
    webhook.events.some(({ data }) => data.conversation === session && Number(data.first) > msgid)

  it('is not noticed by clients of the previous release, and neither is its rollback', async () => {
    const errors: unknown[] = []
    let isOver = false
    const traffic = clients.map(async (_, i) => {
      for (let turn = 0; !isOver; turn++) {
        await act(i, turn).catch(error => errors.push(error))
        // A fixed rate would take all the CPU time that a busy machine has left for the nodes.
        await pause(500)
      }
    })
    const status = () => cli.status<ClusterStatus>()
    try {
      await expect.poll(() => hasExpired(3 * keptMessages), patiently).toBe(true)
      expect((await status()).level).toBeLessThan(highestLevel)
      const { clusterVersion, nodes } = await status()
      const unharmed = { left: [], lost: 0, duplicated: 0, errors: 0, clusterVersion }
      const changeTo = async (version: string, ...words: string[]) => {
        const before = sent.length
        const report = await cli.json('upgrade', ...words, '--rate', '20')
        expect(report).toMatchObject({ ...unharmed, nodes: Array(9).fill({ version }) })
        console.log(
          `  to ${version}: ${sent.length - before} messages in ${report.seconds} s; longest gap ${report.longestGapMs} ms`
        )
      }
      const rollback = ['--rollback', resolve(previous, 'dist/bin/ringset.js')]
      expect((await cli.run('node', 'restart')).stderr).toContain('only restarts')
      await changeTo(version)
      await changeTo(nodes[0]!.version, ...rollback)
      await changeTo(version)
      expect(await cli.json('upgrade')).toMatchObject({ nodes: [], clusterVersion })
      await cli.json('upgrade', '--finalize')
      expect((await status()).level).toBe(highestLevel)
      expect((await cli.run('upgrade', ...rollback)).stderr).toContain('cannot roll back')
      const { msgid } = sentIn(team).at(-1)!
      await expect.poll(() => hasExpired(msgid), patiently).toBe(true)
      // Both versions have written the same rows.
      expect(await cli.run('set', 'replica', 'compare')).toMatchObject({ code: 0 })
    } finally {
      isOver = true
      await Promise.all(traffic)
    }
    expect(errors).toEqual([])
    for (const [uid, messages] of delivered) {
      for (const session of sessionsOf(uid)) {
        const texts = (all: typeof sent) =>
          all.flatMap(one => (one.session === session && one.from !== uid && one.text) || [])
        await vi.waitFor(() => {
          const own = gaps.filter(gap => gap.uid === uid && gap.session === session)
          const due = sentIn(session).filter(
            ({ msgid }) => !own.some(({ first, last }) => first <= msgid && msgid <= last)
          )
          expect(texts(messages)).toEqual(texts(due))
        }, patiently)
      }
    }
    await expect
      .poll(() => gaps.filter(({ last, session }) => !hasExpired(last, session)), patiently)
      .toEqual([])
    benchmark('times that a client fell behind the retention', gaps.length, 1)
  })

  it('keeps all sign-ins, messages, files and events', async () => {
    for (const signIn of signIns) {
      await using client = await sdk.connect({ entry, ...signIn })
      for (const session of sessionsOf(client.uid)) {
        const read: Message[] = []
        for (let after = 0; after < sentIn(session).at(-1)!.msgid; after = read.at(-1)!.msgid)
          read.push(...(await client.history(session, { from: after + 1, limit: 200 })).messages)
        expect(read.filter(message => message.text !== '')).toMatchObject(sentIn(session))
        for (const { text, content } of read.filter(({ from }) => from === client.uid)) {
          for (const file of content.files ?? [])
            expect(await (await new sdk.Files(client).download(session, file)).text()).toBe(text)
        }
      }
    }
    const unreported = () => {
      const texts = new Set(webhook.events.map(({ data }) => data.text))
      return sent.filter(({ text }) => !texts.has(text))
    }
    await expect.poll(unreported, patiently).toEqual([])
    expect(await cli.json('backup', 'archive', 'status')).toMatchObject({ gaps: [] })
    await cli.json('backup', 'create', join(folder, 'backup'))
    const { code, stdout } = await cli.run('doctor')
    expect(code, stdout).toBe(0)
  })

  it('applies the new features to the old data', async () => {
    await using ann = await sdk.connect({ entry, user: uids[0]!, password })
    await expect
      .poll(async () => (await ann.search('earli')).messages, patiently)
      .toHaveLength(uids.length)
    await expect
      .poll(
        async () => (await new sdk.Directory(ann).search('soren')).map(profile => profile.uid),
        patiently
      )
      .toEqual(expect.arrayContaining(uids.slice(1)))
    await expect
      .poll(() => cli.json('group', 'find', 'team', '--as', ann.uid), patiently)
      .toMatchObject([{ name: 'team' }])
    const archived = sentIn(team).find(({ from }) => from === ann.uid)!.msgid
    await ann.send(team, { text: 'reply', thread: archived })
    expect((await ann.threadHistory(team, archived)).at(-1)!.text).toBe('reply')
    await ann.recall(team, archived)
    await ann.request<CallUpdate>('POST', 'calls/start', {
      body: { place: sdk.p2pSession(ann.uid, uids[1]!), leg: 'a'.repeat(12), hasVideo: false }
    })
    await expect
      .poll(() => delivered.get(uids[1]!)!.map(message => message.text), patiently)
      .toEqual(expect.arrayContaining(['reply', 'Voice call']))
  })
})
