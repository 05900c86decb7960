/* Writes each kind of data, with a marker in each item. */

import { ignoring, timeUnits } from '@ringset/base'
import type { GroupSettings } from '@ringset/protocol'
import type { CallUpdate } from '@ringset/protocol/features'
import {
  type BasicClient,
  Bots,
  connect,
  Directory,
  Files,
  Onboarding,
  Personal,
  Push,
  Schedule
} from '@ringset/sdk/client'
import { expect, vi } from 'vitest'
import { post } from '../entry-harness.ts'
import { RawMqtt } from '../mqtt.ts'
import { pngOf } from '../pictures.ts'
import type { Era, Item, Place } from './rules.ts'
import {
  type Caller,
  erasedMember,
  friend,
  isActive,
  victim,
  victimBot,
  type World
} from './world.ts'

/** Each text contains this word, so a search needs no marker. */
export const commonWord = 'confidential'
export const commonEmoji = '👍'
export const victimLeg = 'a'.repeat(12)
export const victimDevice = 'laptop'
/** A guest whom the keys may change, and a group without any data of the victim. */
export const spareGuest = 'acme.gwen'
const otherGroup = 'acme.visitors'

export class Filler {
  readonly #world: World
  readonly #friend: BasicClient
  /** The markers of the victim's scheduled messages, and where they will be sent. */
  readonly #scheduled = new Map<string, Place>()
  readonly #guestUntilMs = Date.now() + timeUnits.h / 2
  #victim!: BasicClient
  #era: Era = 'early'

  constructor(world: World) {
    this.#world = world
    this.#friend = world.test.client(friend, { entry: world.entry })
  }

  get #api() {
    return this.#world.test.cluster.control.api
  }

  /** Writes the early data, while the former members still have their permissions. */
  async fill(): Promise<void> {
    const { groups, pair, people } = this.#world
    await this.#addVictim()
    await this.#addOutsiders()
    const { left, removed, banned, deactivated, blocked, demoted } = people
    await this.#api.inviteAccount({ uid: demoted.uid })
    await this.#addPerson(demoted)
    const formerMembers = [left, removed, banned, deactivated, demoted].map(({ uid }) => uid)
    formerMembers.push((await this.#api.inviteAccount({ uid: erasedMember })).uid)
    await Promise.all(groups.map(group => this.#createGroup(group, formerMembers)))
    await this.#addGuests()
    await this.#addContacts()
    await this.#addSchedule()
    await this.#addForeignReferences()
    await this.#api.sendMessage({ from: blocked.uid, to: victim, text: 'hello' })
    await Promise.all([pair, ...groups].map(place => this.#writeMessages(place)))
    await this.#scheduleAsFormerMembers()
    await this.#reuseName()
  }

  /** Removes, bans and blocks the outsiders, lets a guest expire, and writes the late data. */
  async endPermissions(): Promise<void> {
    const { clock, groups, guestPlaces, pair, people, room } = this.#world
    const { left, removed, banned, deactivated, blocked, removedGuest } = people
    for (const place of guestPlaces) {
      await this.#api.removeGroupMembers({ group: place.name, uids: [removedGuest.uid] })
      removedGuest.former.add(place)
    }
    await this.#api.demoteMember({ uid: people.demoted.uid, groups: [otherGroup] })
    const ban = [removed.uid, `acme.${this.#mark('roomBan', 'ban', room)}`]
    await this.#api.updateRoom({ room: room.name, keep: 50, ban, exact: true })
    await this.#victim.block(blocked.uid)
    for (const { name: group } of groups) {
      await this.#api.leaveGroup({ group, uid: left.uid })
      await this.#api.removeGroupMembers({ group, uids: [removed.uid] })
    }
    await this.#api.banUser({ uid: banned.uid })
    await this.#api.deactivateUser({ uid: deactivated.uid })
    await clock.advanceTo(this.#guestUntilMs)
    this.#era = 'late'
    await Promise.all([pair, ...groups].map(place => this.#writeLate(place)))
    await this.#writeToRoom()
    await Promise.all(groups.map(group => this.#settle(group)))
    await this.#call()
  }

  /** Writes to each place that is still active, while the outsiders are connected. */
  async writeLast(): Promise<void> {
    this.#era = 'last'
    const { pair, groups } = this.#world
    for (const place of [pair, ...groups.filter(isActive)]) {
      await this.#victim.send(place.session, this.#text('text', place))
      // A new member gets the reaction, and `Sync` then reads its older target for that member.
      await this.#victim.react(place.session, place.targets[0]!.msgid, '🔔')
    }
    await this.#writeToRoom()
  }

  /** From now on, the readers of a conversation may see the victim's scheduled message to it. */
  releaseScheduled(): Item[] {
    return [...this.#scheduled].map(([marker, place]) => {
      const item = { kind: 'message', label: 'sent scheduled message', place, era: 'last' } as const
      this.#world.markers.items.set(marker, item)
      return item
    })
  }

  async close(): Promise<void> {
    await Promise.all([this.#victim?.close(), this.#friend.close()])
  }

  #mark(kind: Item['kind'], label: string, place?: Place): string {
    return this.#world.markers.mark({ kind, label, place, era: this.#era })
  }

  #adopt(secret: string, label: string, kind: Item['kind'] = 'secret', place?: Place): void {
    this.#world.markers.adopt(secret, { kind, label, place, era: this.#era })
  }

  #text(label: string, place: Place): string {
    return `${commonWord} ${this.#mark('message', label, place)}`
  }

  async #addVictim(): Promise<void> {
    const { entry, owner, ids, push } = this.#world
    const password = `nine herons ${this.#mark('secret', 'password')}`
    const account = { uid: victim, name: `Vera ${this.#mark('account', 'account name')}` }
    const { code } = await this.#api.inviteAccount(account)
    const signIn = await new Onboarding(entry).accept(code, password)
    this.#adopt(signIn.renewal, 'renewal secret')
    this.#victim = await connect({
      entry,
      ...signIn,
      deviceId: this.#mark('deviceId', 'device id')
    })
    await this.#friend.connect()
    owner.secret = this.#world.token(victim)
    const deviceName = this.#mark('personal', 'device name')
    const { body } = await post(`${entry}/v1/login`, { user: victim, password, deviceName })
    this.#adopt(body.token, 'token')
    const { devices } = await this.#victim.request<{ devices: { id: number }[] }>('GET', 'devices')
    ids.signIn = devices.at(-1)!.id

    const picture = pngOf(64)
    picture.write(this.#mark('profile', 'picture'), 40)
    await new Directory(this.#victim).update({ status: this.#mark('profile', 'status'), picture })
    const name = `Finn ${this.#mark('profile', 'name')}`
    await this.#api.updateProfile({ uid: friend, name, handle: this.#mark('profile', 'handle') })
    const subscriber = { deviceId: victimDevice, request: this.#victim.request.bind(this.#victim) }
    const subscription = push.subscription(this.#mark('secret', 'push address'))
    await new Push(subscriber).subscribe(subscription)
    await this.#addMqttSession()

    const invited = await this.#api.inviteAccount({ uid: 'acme.ivy' })
    this.#adopt(invited.code, 'personal link')
    const link = await this.#api.createTeamLink({ limit: 5, prefix: 'acme.' })
    this.#adopt(link.code!, 'team link')
    ids.teamLink = link.id
    const bot = await this.#api.createBot({ uid: victimBot, name: this.#mark('profile', 'bot') })
    this.#adopt(bot.key!, 'key of a bot')
    const commands = [{ name: 'ask', description: this.#mark('profile', 'command') }]
    await this.#api.setBotCommands({ uid: victimBot, commands })
    const webhookUrl = `http://127.0.0.1:1/${this.#mark('botAddress', 'address of a bot')}`
    await this.#api.createBot({ uid: 'acme.idle:bot', webhookUrl })
  }

  async #addContacts(): Promise<void> {
    const contact = `acme.${this.#mark('contact', 'contact')}`
    const sent = await this.#victim.send({ to: contact }, 'hello')
    await new Personal(this.#victim).save({ session: sent.session, msgid: sent.msgid })
    await this.#victim.updateSettings(sent.session, { muted: true })
    const blocked = `acme.${this.#mark('contact', 'blocked user')}`
    await this.#api.sendMessage({ from: blocked, to: victim, text: 'hello' })
    await this.#victim.block(blocked)
  }

  /** The generated requests change or cancel the two items without a marker. */
  async #addSchedule(): Promise<void> {
    const { pair, guestPlaces, ids } = this.#world
    const schedule = new Schedule(this.#victim)
    const time = { atMs: Date.now() + 86_400_000 }
    for (const place of [pair, ...guestPlaces]) {
      const text = this.#mark('scheduled', 'scheduled message')
      await schedule.send(place.session, text, time)
      this.#scheduled.set(text, place)
    }
    const about = {
      session: `p2p/${victim}/acme.${this.#mark('scheduled', 'reminded peer')}`,
      msgid: 1
    }
    await schedule.remind({ text: this.#mark('scheduled', 'reminder'), about }, time)
    ids.changed = (await schedule.send(pair.session, 'a', time)).id
    ids.cancelled = (await schedule.remind({ text: 'a' }, time)).id
  }

  /** These messages are accepted now, and must be refused when they are due. */
  async #scheduleAsFormerMembers(): Promise<void> {
    const { entry, groups, markers, people, test } = this.#world
    const { left, removed, banned, deactivated, removedGuest, expiredGuest, blocked } = people
    for (const writer of [
      left,
      removed,
      banned,
      deactivated,
      removedGuest,
      expiredGuest,
      people.demoted,
      blocked
    ]) {
      const label = `scheduled message of ${writer.name}`
      const text = markers.mark({ kind: 'unsent', label, era: this.#era, writer })
      const schedule = new Schedule(test.client(writer.uid, { entry }))
      const direct = [blocked, removedGuest].includes(writer) ? [{ to: victim }] : []
      for (const target of writer === blocked ? direct : [groups[0]!.session, ...direct]) {
        await schedule.send(target, text, { atMs: Date.now() + timeUnits.d })
      }
    }
  }

  /** The victim's edit and scheduled message are meant for the erased member, not for the guest. */
  async #reuseName(): Promise<void> {
    const { namesake } = this.#world.people
    const uid = erasedMember
    const text = (label: string) => this.#mark('scheduled', `${label} for an erased member`)
    const { session, msgid } = await this.#victim.send({ to: uid }, 'draft')
    await new Schedule(this.#victim).send(session, text('message'), {
      atMs: Date.now() + timeUnits.d
    })
    await this.#api.eraseUser({ uid })
    const isGone = async () => (await this.#api.checkUser({ uid })).unknown
    await vi.waitUntil(isGone, { timeout: 60_000, interval: 200 })
    // This must be refused, or the guest would get the old uid.
    await this.#api.unbanUser({ uid }).catch(ignoring('UID_RETIRED'))
    const invited = await this.#api.inviteAccount({ uid })
    Object.assign(namesake, { uid: invited.uid })
    await this.#api.demoteMember({ uid: namesake.uid, groups: [otherGroup] })
    await this.#addPerson(namesake)
    expect((await this.#api.getProfiles({ uids: [namesake.uid] })).profiles).toMatchObject([
      { handle: uid }
    ])
    await this.#victim.edit(session, msgid, `${commonWord} ${text('edit')}`)
  }

  /** The group does not exist, because the key of its own tenant could list it. */
  async #addForeignReferences(): Promise<void> {
    const session = `group/beta.${this.#mark('foreign', 'group of another tenant')}`
    const msgid = 1
    await new Personal(this.#victim).save({ session, msgid })
    const text = this.#mark('foreign', 'reminder about another tenant')
    const time = { atMs: Date.now() + 86_400_000 }
    await new Schedule(this.#victim).remind({ text, about: { session, msgid } }, time)
  }

  async #addMqttSession(): Promise<void> {
    const world = this.#world
    const client = new RawMqtt((await world.gatewayOf(victim)).mqttPort, {
      username: victim,
      password: Buffer.from(world.owner.secret),
      clientId: victimDevice,
      clean: false,
      properties: { sessionExpiryInterval: 3_600 }
    })
    await client.subscribe(`inbox/users/${this.#mark('secret', 'MQTT subscription')}/messages`)
    client.send({ cmd: 'disconnect' })
    await client.closed
  }

  async #addOutsiders(): Promise<void> {
    const { people } = this.#world
    for (const caller of Object.values(people)) {
      const { uid, relation } = caller
      if (relation === 'bot') caller.secret = (await this.#api.createBot({ uid })).key!
      else if (relation !== 'guest' && caller !== people.expiredGuest) await this.#addPerson(caller)
    }
  }

  async #addPerson(caller: Caller): Promise<void> {
    const { test, entry, push } = this.#world
    const { uid } = caller
    await this.#api.updateProfile({ uid, name: uid })
    caller.secret = this.#world.token(uid)
    const client = test.client(uid, { entry })
    const subscriber = { deviceId: 'phone', request: client.request.bind(client) }
    await new Push(subscriber).subscribe(push.subscription(uid))
  }

  async #addGuests(): Promise<void> {
    const { guestPlaces, people } = this.#world
    const { guest, otherGuest, removedGuest, expiredGuest } = people
    for (const place of guestPlaces) guest.joined.add(place)
    await this.#api.createGroup({ group: otherGroup, owner: 'acme.host', exact: true })
    const names = guestPlaces.map(({ name }) => name)
    const groupsOf = {
      [guest.uid]: names,
      [removedGuest.uid]: names,
      [expiredGuest.uid]: names,
      [otherGuest.uid]: [otherGroup],
      [spareGuest]: [otherGroup]
    }
    for (const [uid, groups] of Object.entries(groupsOf)) {
      const untilMs = uid === expiredGuest.uid ? this.#guestUntilMs : 0
      this.#adopt((await this.#api.inviteGuest({ uid, groups, untilMs })).code, 'link of a guest')
    }
    for (const caller of [guest, otherGuest, removedGuest, expiredGuest])
      await this.#addPerson(caller)
  }

  async #createGroup(place: Place, formerMembers: readonly string[]): Promise<void> {
    const members = [friend, victimBot, ...formerMembers, this.#newMember(place)]
    // The group needs these two values until it is filled.
    const settings = { ...place.settings, status: 'active', posting: 'members' } as GroupSettings
    const group = this.#victim.group(place.name)
    await group.create({ ...settings, ...this.#description(place), slowMode: 'off', members })
    await this.#setData(place)
  }

  async #setData(place: Place): Promise<void> {
    const data = { order: this.#mark('groupData', 'data', place) }
    const labels = [commonWord, this.#mark('label', 'label', place)]
    await this.#api.updateGroup({ group: place.name, settings: { data }, labels })
  }

  #newMember(place: Place): string {
    return `acme.${this.#mark('member', 'member', place)}`
  }

  #description(place: Place) {
    return {
      title: `${commonWord} ${this.#mark('description', 'title', place)}`,
      description: this.#mark('description', 'description', place)
    }
  }

  async #writeMessages(place: Place): Promise<void> {
    const { session } = place
    const mark = (label: string): string => this.#mark('message', label, place)
    const bytes = new Blob([mark('file content')], { type: 'text/plain' })
    const file = await new Files(this.#victim).upload(session, bytes, { name: mark('file name') })
    const { msgid } = await this.#victim.send(session, {
      text: this.#text('text', place),
      files: [file],
      mentions: [friend],
      fields: { note: mark('field') },
      preview: { url: 'https://example.org/', title: mark('preview'), description: '' }
    })
    place.targets.unshift({ msgid, fileId: file.id })
    await this.#victim.pin(session, msgid)
    await this.#friend.react(session, msgid, commonEmoji)
    await this.#friend.react(session, msgid, mark('reaction'))
    await this.#friend.send(session, { text: this.#text('reply', place), thread: msgid })
    await this.#friend.send(session, Buffer.from(mark('bytes')))
    const draft = await this.#friend.send(session, 'draft')
    await this.#friend.edit(session, draft.msgid, this.#text('edit', place))
    await new Personal(this.#victim).save({ session, msgid })
  }

  async #writeLate(place: Place): Promise<void> {
    const { session, name } = place
    const earlyMsgid = place.targets[0]!.msgid
    await this.#friend.send(session, { text: this.#text('reply', place), thread: earlyMsgid })
    await this.#friend.react(session, earlyMsgid, this.#mark('lateReaction', 'reaction', place))
    if (place.type !== 'group') return await this.#writeMessages(place)
    const group = this.#victim.group(name)
    const member = this.#newMember(place)
    await group.add([member])
    await this.#writeMessages(place)
    const { msgid } = place.targets[0]!
    await this.#api.addReaction({ uid: member, session, msgid, emoji: commonEmoji })
    await this.#api.sendMessage({
      from: member,
      session,
      content: { text: 'a', thread: msgid, mentions: [], files: [] }
    })
    await this.#api.markRead({ uid: member, session, msgid: msgid + 100, thread: msgid })
    await this.#victim.send(session, { text: 'a', mentions: [member] })
    await group.update(this.#description(place))
    await this.#setData(place)
    this.#adopt((await group.invite()).code, 'invitation', 'invitation', place)
    const text = this.#mark('stream', 'stream', place)
    await this.#api.streamMessage({ from: victimBot, session, id: name, text, idleSeconds: 300 })
    if (!this.#world.fewPlaces.includes(place)) return
    const hook = await new Bots(this.#victim).createWebhook(name, this.#mark('personal', 'webhook'))
    this.#adopt(hook.url, 'address of a webhook')
    place.webhookId = hook.id
  }

  async #settle({ name, settings, isDissolved }: Place): Promise<void> {
    const group = this.#victim.group(name)
    await group.update(settings!)
    if (isDissolved) await group.dissolve()
  }

  async #writeToRoom(): Promise<void> {
    const { room } = this.#world
    const text = this.#mark('roomMessage', 'message', room)
    await this.#api.sendRoomMessage({ room: room.name, from: victim, text })
  }

  async #call(): Promise<void> {
    const { pair } = this.#world
    const friendLeg = 'b'.repeat(12)
    const send = (client: BasicClient, route: string, fields: object) =>
      client.request<CallUpdate>('POST', `calls/${route}`, {
        body: {
          place: pair.session,
          leg: client === this.#victim ? victimLeg : friendLeg,
          ...fields
        }
      })
    const { id } = (await send(this.#victim, 'start', { hasVideo: false })).call
    await send(this.#friend, 'answer', { id })
    const pieces = [{ leg: victimLeg, number: 1, text: this.#mark('personal', 'call signal') }]
    await send(this.#friend, 'sync', {
      id,
      pieces,
      media: { isMuted: false, video: 'off', feed: 0 }
    })
    pair.callId = id
  }
}
