import { Bots } from '@ringset/sdk/internal/client'
import { expect } from 'vitest'
import { entryPointsOf } from '../../../src/operations/cli/im-session.ts'
import { BotReceiver } from '../bot-receiver.ts'
import { isLost, type Model, wholeHistory } from './life-model.ts'
import { type Site, withinMs } from './site.ts'

const group = 'ops'
const session = `group/${group}`
const bot = 'helper:bot'
const idleSeconds = 300
const patiently = { timeout: withinMs, interval: 250 }

/** A group with a bot, its webhook and its streams, an incoming webhook, and threads. */
export class LifeOfBots {
  readonly #receiver = new BotReceiver()
  readonly #now: () => { site: Site; model: Model }
  #names = 0

  /** @param now returns the production cluster and its model. */
  constructor(now: () => { site: Site; model: Model }) {
    this.#now = now
  }

  async start(): Promise<void> {
    const { api } = this.#now().site.cluster.cluster.control
    await this.#receiver.start()
    await api.createBot({ uid: bot, webhookUrl: this.#receiver.url })
    await api.createGroup({ group, owner: 'ann', members: [bot] })
    await this.#addWebhook()
    await this.#beginStream()
  }

  /** The stream that ends here began before the last event. */
  async chat(): Promise<void> {
    const { site, model } = this.#now()
    const { api } = site.cluster.cluster.control
    const { stream, idleAtMs, webhookPath, messages } = model.bots
    const piece = { from: bot, group, id: stream, index: 1, text: ' ends', last: true }
    const ended = await api.streamMessage(piece).catch(error => {
      // An event, or a restore, can take longer than a stream may be idle.
      if (error.code !== 'STREAM_ENDED' || Date.now() < idleAtMs) throw error
    })
    const root = await this.#note(`${stream} ${ended ? 'ends' : '[…]'}`, { isOfBot: true })

    const reply = this.#name('reply')
    const { msgid } = await (await site.client('ann')).send(session, { text: reply, thread: root })
    messages.push({ msgid, text: reply, thread: root })
    const answer = this.#name('answer')
    await api.streamMessage({ ...piece, id: answer, index: 0, text: answer, thread: root })
    await this.#note(answer, { thread: root, isOfBot: true })

    const [entry] = [await entryPointsOf(site.cluster.cluster.control)].flat()
    const alert = this.#name('alert')
    const body = JSON.stringify({ text: alert })
    expect(await (await fetch(entry + webhookPath, { method: 'POST', body })).text()).toBe('ok')
    await this.#note(alert)
    await this.#beginStream()
  }

  /** The bot has received all messages of others, and the history has each message once. */
  async check(): Promise<void> {
    const { site, model } = this.#now()
    const { messages } = model.bots
    const isReceived = ({ msgid, text, thread }: (typeof messages)[number]): boolean =>
      this.#receiver.events.some(
        ({ type, data }) =>
          (data.msgid === msgid && data.text === text && data.thread === thread) ||
          (type === 'conversation.interrupted' &&
            isLost(model, session, msgid) &&
            Number(data.after) < msgid &&
            msgid <= Number(data.msgid))
      )
    const missing = () => messages.filter(message => !message.isOfBot && !isReceived(message))
    await expect.poll(missing, patiently).toEqual([])
    const stored = await wholeHistory(await site.client('ann'), session)
    expect(
      stored.filter(({ type }) => type !== 'break').map(({ msgid, text }) => `${msgid} ${text}`)
    ).toEqual(
      messages
        .filter(({ msgid }) => !isLost(model, session, msgid))
        .map(({ msgid, text }) => `${msgid} ${text}`)
    )
  }

  /** The creator of the webhook leaves, and the bot is down until messages are archived. */
  async stopBot(): Promise<void> {
    const { site } = this.#now()
    this.#receiver.isDown = true
    await site.cluster.cluster.control.api.deactivateUser({ uid: await this.#addWebhook() })
    await this.#note(
      'The creator of the webhook "Alerts" has left, so it stops in 7 days. Replace it, or ask an administrator to take it over.'
    )
    await this.chat()
    const { msgid } = this.#now().model.bots.messages.at(-1)!
    await this.chat()
    const ann = await site.client('ann')
    // Pins work only on messages that are still on the routers.
    await expect
      .poll(() => ann.unpin(session, msgid).catch(error => error.code), patiently)
      .toBe('MESSAGE_NOT_FOUND')
    this.#receiver.isDown = false
  }

  close(): void {
    this.#receiver.close()
  }

  #name(kind: string): string {
    return `${kind}${this.#names++}`
  }

  /** Adds a message that was just stored to the model, and returns its msgid. */
  async #note(text: string, facts: { thread?: number; isOfBot?: true } = {}): Promise<number> {
    const { site, model } = this.#now()
    const { api } = site.cluster.cluster.control
    const { messages } = await api.listMessages({ uid: 'ann', group })
    const { msgid } = messages.find(message => message.text === text)!
    model.bots.messages.push({ msgid, text, ...facts })
    return msgid
  }

  /** Returns its creator. */
  async #addWebhook(): Promise<string> {
    const { site, model } = this.#now()
    const { api } = site.cluster.cluster.control
    const uid = this.#name('admin')
    const client = await site.client(uid)
    await api.addGroupMembers({ group, uids: [uid] })
    await api.setGroupRole({ group, uids: [uid], role: 'admin' })
    const { url } = await new Bots(client).createWebhook(group, 'Alerts')
    model.bots.webhookPath = new URL(url).pathname
    return uid
  }

  async #beginStream(): Promise<void> {
    const { site, model } = this.#now()
    const id = this.#name('stream')
    const piece = { from: bot, group, id, text: id, idleSeconds }
    model.bots.idleAtMs = Date.now() + idleSeconds * 1_000
    await site.cluster.cluster.control.api.streamMessage(piece)
    model.bots.stream = id
  }
}
