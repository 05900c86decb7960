import { type Clock, Prng, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { flag, integer } from '@ringset/protocol/arguments'
import type { PayloadOf } from '@ringset/protocol/packets'
import type * as api from './api.ts'
import type { CallAnswer, CallKind } from './calls.ts'
import {
  type CheckedOptions,
  callOptions,
  clientOptions,
  historyRange,
  isHttpMethod,
  sendArguments,
  sessionOf,
  signalArguments,
  watchArguments
} from './client-arguments.ts'
import { ClientCore } from './client-core.ts'
import { aborted, asRingsetError, connectTimeout, notSent } from './client-ended.ts'
import { dispatch, type EventSources, listen } from './client-events.ts'
import { AddressBook } from './connection/address-book.ts'
import { EntryApi } from './connection/entry-api.ts'
import { isRevocation, replacedBy } from './connection/final-errors.ts'
import type { Attempt, AttemptWindow } from './connection/handler-requests.ts'
import { Outage } from './connection/outage.ts'
import { RelayChoice } from './connection/relay-choice.ts'
import { SignIn } from './connection/sign-in.ts'
import { callOn, waitFor } from './connection/timed-calls.ts'
import { ConversationClient, type ConversationParts } from './conversation-calls.ts'
import { Conversations } from './conversations/conversations.ts'
import type { PlacedPage } from './conversations/inbox-page.ts'
import type { ReadPage } from './conversations/page-before.ts'
import { Presence } from './conversations/presence.ts'
import { ThreadList } from './conversations/thread-list.ts'
import type { ClientState, CoreEnv, DialEvents } from './core-env.ts'
import { Emitter } from './emitter.ts'
import { ShownGroups } from './groups/shown-groups.ts'
import { inOrder, loadedExtras, withExtras } from './lazy.ts'
import type { InboxOptions, LiveInbox } from './live/inbox-api.ts'
import { LiveConversations } from './live/live-conversation.ts'
import { InboxView } from './live/live-inbox.ts'
import type { InboxEnv } from './live/open-inbox.ts'
import type { DeviceEnv, Network, Platform } from './platform.ts'
import { onAbort, unlessAborted, withTimeout } from './promises.ts'
import type { MessageLoop } from './receiving/message-loop.ts'
import { Receiver } from './receiving/receiver.ts'
import type { Room } from './rooms/room-api.ts'
import { Rooms } from './rooms/rooms.ts'
import { Sender, sendAll } from './sending/sender.ts'
import { storedUnsentIds } from './sending/unsent.ts'
import { Device, DeviceStart } from './store/device.ts'
import type { MessageStore } from './store/message-store.ts'
import { NoMessageStore } from './store/no-message-store.ts'
import { SavedState } from './store/saved-state.ts'
import type { ClientStore } from './store/store.ts'
import { StoreGuard } from './store/store-guard.ts'
import { clientTicker } from './ticker.ts'

/** How often the client looks for messages whose timers have expired. */
const expiryIntervalMs = 1_000

/** Time that a failed `connect` waits for its store to close, so that another client can use it. */
const storeTimeoutMs = 200

/** The delay before a client that is connecting fetches the extras again. */
const refetchMs = 2_000

/** The state of the core as the application sees it. */
const shownStates: Readonly<Record<ClientState, api.ConnectionState>> = {
  connecting: 'connecting',
  waiting: 'connecting',
  connected: 'connected',
  kicked: 'closed',
  failed: 'closed',
  closed: 'closed'
}

/** See `Client`. */
export class MessengerClient extends ConversationClient implements api.BasicClient {
  readonly fetch: api.Fetch | undefined
  protected readonly parts: ConversationParts
  readonly #options: CheckedOptions
  readonly #clock: Clock = { nowMs: () => performance.now(), wallMs: () => Date.now() }
  readonly #random = new Prng(crypto.getRandomValues(new Uint32Array(1))[0]!)
  readonly #place: DeviceEnv
  readonly #network: Network
  readonly #saved: SavedState | undefined
  readonly #guard: StoreGuard
  readonly #book: AddressBook
  readonly #relays: RelayChoice
  readonly #signIn: SignIn
  readonly #outage: Outage
  readonly #device: Device
  readonly #sender: Sender
  readonly #receiver: Receiver
  readonly #events: Emitter<api.ClientEvents>
  readonly #conversations: Conversations
  readonly #noStore: NoMessageStore
  readonly #start: DeviceStart
  readonly #presence: Presence
  readonly #sources: EventSources
  readonly #rooms = new Rooms({
    ...this.#clock,
    random: this.#random,
    core: () => this.#core,
    call: (kind, request, call) => this.#call(kind, request, call),
    closeError: () => this.#closeError,
    log: () => this.#options.log
  })
  readonly #shown = new ShownGroups(() => this.#options.passive && this.#core?.shownChanged())
  #store: MessageStore | undefined
  #handlerWindow: AttemptWindow | undefined
  #expiryDueMs = 0
  #core: ClientCore | undefined
  #heartbeatTimer: ReturnType<typeof setTimeout> | undefined
  #firstConnection: Promise<void> | undefined
  #restored: Promise<void> | undefined
  #status: api.ConnectionStatus = { state: 'connecting', error: undefined }
  #closeError: RingsetError | undefined

  /** Throws INVALID_ARGUMENT, BAD_UID. */
  constructor(given: api.ClientOptions, platform: Platform) {
    super()
    const options = clientOptions(given, platform)
    const { user, uid, entry, store, log } = options
    const owner = `${(entry && (options.movedFrom[0] ?? entry[0])) ?? ''} ${user ?? uid}`
    const clock = this.#clock
    this.#options = options
    const onSignOut = (): void => {
      this.#signOut(new RingsetError('SIGNED_OUT')).catch(error => this.#onStoreError(error))
    }
    const place = platform.open(store, owner, onSignOut, options.polling)
    this.#place = place
    this.#network = place.network
    this.#guard = new StoreGuard(options)
    const saved = place.store && this.#newSavedState(place.store, place.database !== undefined)
    this.#saved = saved
    this.#book = new AddressBook(options.addresses, this.#random, platform.selectAddresses)
    this.#relays = new RelayChoice(this.#book, options.relays, clock)
    const room = (): string | undefined => options.room ?? this.#rooms.first
    this.fetch = platform.fetch
    const entryApi = entry && new EntryApi(entry, platform.schemes, room, this.fetch)
    this.#signIn = new SignIn({
      ...options,
      entry: entryApi,
      book: this.#book,
      clock,
      claim: id => this.#device.claim(id),
      database: place.database
    })
    this.#outage = new Outage(entryApi, clock)
    this.#events = new Emitter(this.#onListenerFailure)
    this.#sender = new Sender({
      clock,
      hasNewDevice: options.deviceId === undefined && saved === undefined,
      hasRandomIds: place.database !== undefined || (options.keepUnsent && saved !== undefined),
      saved: options.keepUnsent ? saved : undefined,
      onAdded: () => this.#pump(),
      onSent: session => this.#conversations.sent(session),
      onChange: session => this.parts.live.unsentChanged(session),
      isShown: session => this.parts.live.isOpen(session),
      events: this.#events
    })
    this.#device = new Device(options, this.#sender.outbox, saved)
    this.#receiver = new Receiver(log, clock, saved, (session, message, isFormer) => {
      dispatch(this.#sources, session, message, isFormer)
    })
    this.#conversations = new Conversations({
      uid: () => this.uid,
      saved,
      events: this.#events,
      clock,
      call: (kind, request, call) => this.#call(kind, request, call),
      isConnected: () => this.#core?.state === 'connected',
      shown: options.passive ? this.#shown : undefined,
      newestMsgid: session => this.#receiver.inbox.newestMsgid(session)
    })
    this.#noStore = new NoMessageStore(saved, this.#network, this.#events)
    this.#createStore()
    this.#start = new DeviceStart({
      device: this.#device,
      receiver: this.#receiver,
      conversations: this.#conversations,
      events: this.#events,
      log,
      connSeq: () => this.#core!.connSeq
    })
    this.#presence = new Presence({
      uid: () => this.uid,
      events: this.#events,
      show: (request, call) => this.#call('VISIBILITY', request, call)
    })
    this.parts = this.#newParts()
    this.#sources = this.#newSources()
  }

  get uid(): string {
    return this.#signIn.uid
  }

  get deviceId(): string {
    return this.#device.id
  }

  get status(): api.ConnectionStatus {
    return this.#status
  }

  get entry(): string | undefined {
    return this.#signIn.entryUrl
  }

  get gateway(): string | undefined {
    return this.#core?.address
  }

  get relay(): string | undefined {
    return this.gateway && this.#relays.current
  }

  get isPolling(): boolean {
    return this.#core?.isPolling ?? false
  }

  get bodyLimitBytes(): number {
    return this.#sender.outbox.bodyLimitBytes
  }

  get editWindowMs(): number | undefined {
    return this.#core?.editWindowMs
  }

  get unsentCounts(): api.BasicClient['unsentCounts'] {
    return this.#sender.items.counts
  }

  get outgoing(): readonly api.OutgoingMessage[] {
    return this.#sender.outgoing
  }

  get failed(): readonly api.OutgoingMessage[] {
    return this.#sender.failed
  }

  get storeError(): RingsetError | undefined {
    return this.#saved?.error
  }

  get storeDamage(): api.StoreDamage | undefined {
    return this.#guard.damage
  }

  connect(options: api.CallOptions = {}): Promise<void> {
    const { connectTimeoutMs } = this.#signIn
    const { signal, timeoutMs = connectTimeoutMs } = callOptions(options, 'connect.options')
    if (this.#closeError) return Promise.reject(notSent(this.#closeError))
    if (signal?.aborted) return Promise.reject(aborted(signal))
    if (this.#firstConnection !== undefined) return this.#firstConnection
    const late = (): RingsetError => connectTimeout(this.#status.error)
    // Only the default timeout waits for a device that is still finding its start positions.
    const progress = (): number => (options.timeoutMs ? 0 : this.#receiver.inbox.moves)
    this.#firstConnection = withTimeout(this.#connect(), timeoutMs, late, progress)
      .catch(async error => {
        const reason = asRingsetError(error)
        this.#end(reason, reason)
        await withTimeout(Promise.resolve(this.#saved?.close()), storeTimeoutMs).catch(() => {})
        throw error
      })
      .finally(onAbort(signal, error => this.#end(error, error)))
    return this.#firstConnection
  }

  reconnect(): void {
    this.#core?.wake()
  }

  on<E extends keyof api.ClientEvents>(
    event: E,
    given: (value: api.ClientEvents[E]) => unknown,
    options: { readonly signal?: AbortSignal | undefined } = {}
  ): () => void {
    const remove = listen(this.#sources, event, given)
    onAbort(options.signal, remove)
    return remove
  }

  messages(options: { readonly signal?: AbortSignal | undefined } = {}): MessageLoop {
    const loop = this.#receiver.loop()
    onAbort(options.signal, () => void loop.return())
    return loop
  }

  send(to: api.ConversationId, body: api.Body, options?: api.SendOptions): Promise<api.Sent> {
    // This method is not `async`, because that would allocate two more promises per message.
    try {
      return this.#sender.send(sendArguments(this.uid, to, body, options))
    } catch (error) {
      return Promise.reject(error)
    }
  }

  sendAll(
    drafts: Iterable<api.Draft> | AsyncIterable<api.Draft>,
    options: api.CallOptions = {}
  ): AsyncIterableIterator<api.DraftResult> {
    return sendAll(this, drafts, options)
  }

  discard(clientMsgId: number): boolean {
    return this.#sender.discard(clientMsgId)
  }

  async countUnsent(): Promise<number> {
    const { database } = this.#place
    if (database) return this.#sender.countUnsent(await database.unsentIds())
    await this.#openForReading()
    return this.#sender.countUnsent(this.#restored ? [] : await storedUnsentIds(this.#saved))
  }

  async history(
    to: api.ConversationId,
    range: api.HistoryRange = { newest: 100 },
    options: api.CallOptions = {}
  ): Promise<api.History> {
    const session = sessionOf(this.uid, to, 'history.to')
    const read: ReadPage = (from, limit) => this.#call('HISTORY', { session, from, limit }, options)
    const checked = historyRange(range)
    return await withExtras(({ readHistory }) => readHistory(session, read, checked), options)
  }

  async conversations(
    range: api.ConversationRange = {},
    options: api.CallOptions = {}
  ): Promise<api.ConversationPage> {
    return (await this.#list(range, options)).page
  }

  inbox(options: InboxOptions = {}): LiveInbox {
    const env: InboxEnv = {
      list: (range, call) => this.#list(range, call),
      stored: async () => (this.#keepsMessages ? (await this.stored()).conversations : []),
      watch: watcher => {
        const stops = [this.#conversations.watch(watcher), this.#receiver.add(() => {})]
        return () => {
          for (const stop of stops) stop()
        }
      },
      onListenerFailure: this.#onListenerFailure
    }
    return new InboxView(env, options)
  }

  async stored(): Promise<api.StoredState> {
    await this.#openForReading()
    this.#expire()
    return await this.#anyStore.state()
  }

  markRead(to: api.ConversationId, msgid: number): void {
    const readTo = integer(0)(msgid, 'markRead.msgid')
    this.#conversations.markRead(sessionOf(this.uid, to, 'markRead.to'), readTo)
  }

  flushReads(options: api.CallOptions = {}): Promise<void> {
    return waitFor(this.#conversations.flushReads(), options)
  }

  sendSignal(to: api.ConversationId, name: string): void {
    this.#core?.signal(signalArguments(this.uid, to, name))
  }

  room(name: string): Room {
    return this.#rooms.get(name)
  }

  watchPresence(uids: readonly string[], options?: unknown): void {
    this.#presence.watch(...watchArguments(uids, options))
  }

  async showPresence(visible: boolean, options: api.CallOptions = {}): Promise<void> {
    await this.#presence.show(flag(visible, 'showPresence.visible'), options)
  }

  async request<T>(
    name: string,
    data?: unknown,
    options: api.RequestOptions & api.HandlerRequestOptions = {}
  ): Promise<T> {
    if (isHttpMethod(name)) {
      await this.#waitForSession()
      const answer = this.#signIn.request<T>(name, data as string, options)
      return await unlessAborted(answer, options.signal)
    }
    const answer = withExtras(({ AttemptWindow, requestHandler }) => {
      this.#handlerWindow ??= new AttemptWindow()
      const attempt: Attempt = request =>
        this.#handlerWindow!.run(request, options.signal, sent =>
          this.#call('REQUEST', sent, { signal: options.signal, timeoutMs: sent.timeoutMs })
        )
      return requestHandler(attempt, name, data, options)
    }, options)
    return (await answer) as T
  }

  async close(): Promise<void> {
    await this.#receiver.close()
    this.#end(new RingsetError('CANCELLED', 'the client was closed'))
    this.#signIn.cancel()
    // Save again, because the listener may have finished more messages after a kick.
    this.#receiver.saveCursors()
    await this.#saved?.close()
  }

  async forget(): Promise<void> {
    if (!this.#guard.hasDecided) {
      this.#end(new RingsetError('SIGNED_OUT'))
      await this.#guard.inspect(this.#saved, this.#place.database)
    }
    const { refusal } = this.#guard
    if (refusal) return await this.close().then(() => Promise.reject(refusal))
    await Promise.all([this.#signOut(), this.#place.signOutEverywhere?.()])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  /** Called by the shared timer of the process; not for applications. */
  tick(nowMs: number): void {
    if (!this.#core) {
      // Messages that were sent before `connect` also have deadlines.
      const { outbox } = this.#sender
      outbox.tick(nowMs)
      if (this.#restored && this.#store?.isEnabled) this.#tickStore(nowMs)
      else if (outbox.unacked + outbox.queued === 0) clientTicker.remove(this)
      return
    }
    this.#core.tick(nowMs)
    this.#presence.tick(nowMs, this.#core)
    this.#rooms.tick()
    this.#receiver.tick()
    this.#conversations.tick()
    this.#device.tick(this.#core.connSeq, this.#pump)
    this.#tickStore(nowMs)
  }

  #tickStore(nowMs: number): void {
    if (nowMs >= this.#expiryDueMs) this.#expire()
    this.#store?.tick(this.#core?.state === 'connected' && !this.#device.starting)
    this.#saved?.tick(nowMs)
  }

  /** Expires messages locally. A connected client defers to the cluster's reliable clock. */
  #expire(): void {
    const wallMs = this.#clock.wallMs()
    this.#expiryDueMs = this.#clock.nowMs() + expiryIntervalMs
    this.#store?.expire(wallMs)
    if (this.#core?.state === 'connected') return
    this.#conversations.expire(wallMs)
    this.parts.live.expire(wallMs)
  }

  #eraseAfterRevocation(): void {
    this.#anyStore.erase()
    const erased = this.#saved?.erase(this.#guard.isRevocable, this.#place.database)
    erased?.catch(error => this.#onStoreError(error))
  }

  #newSavedState(store: ClientStore, isOptional: boolean): SavedState {
    const onError = (error: RingsetError | undefined): void => this.#onStoreError(error)
    const { admit } = this.#guard
    return new SavedState(store, { clock: this.#clock, isOptional, onError, admit })
  }

  get #keepsMessages(): boolean {
    return this.#options.messageStoreBytes > 0 && this.#saved !== undefined
  }

  get #anyStore(): MessageStore | NoMessageStore {
    return this.#store ?? this.#noStore
  }

  /** Whether the message store is still to be created, because it is among the extras. */
  get #awaitsStore(): boolean {
    return this.#keepsMessages && !this.#store && !this.#closeError
  }

  /** Rejects with UNREACHABLE. */
  async #fetchStore(): Promise<void> {
    await withExtras(() => this.#createStore())
  }

  #createStore(): void {
    const extras = loadedExtras()
    if (!extras || !this.#awaitsStore) return
    this.#store = new extras.MessageStore({
      limitBytes: this.#options.messageStoreBytes,
      saved: this.#saved!,
      place: this.#place,
      clock: this.#clock,
      events: this.#events,
      conversations: this.#conversations,
      call: (kind, request, options) => this.#call(kind, request, options),
      uid: () => this.uid,
      cursorOf: session => this.#receiver.inbox.cursor(session)
    })
  }

  #newParts(): ConversationParts {
    const parts = { sender: this.#sender, conversations: this.#conversations }
    const store = (): MessageStore | undefined => {
      this.#createStore()
      return this.#store
    }
    const live = new LiveConversations({
      ...parts,
      client: this,
      unsent: this.#sender.items,
      get store() {
        return store()
      },
      uid: () => this.uid,
      deviceId: () => this.deviceId,
      call: async (kind, request, options) => {
        await this.#waitForStart(options)
        return await this.#call(kind, request, options)
      },
      sendSignal: (session, name) => this.sendSignal(session, name),
      restoredFrom: () => this.#start.restoredFrom,
      consume: () => this.#receiver.add(() => {}),
      show: session => this.#shown.open(session),
      onListenerFailure: this.#onListenerFailure
    })
    this.#events.on('reset', () => live.reset())
    return { ...parts, live, call: (kind, request, options) => this.#call(kind, request, options) }
  }

  #newSources(): EventSources {
    return {
      events: this.#events,
      receiver: this.#receiver,
      conversations: this.#conversations,
      presence: this.#presence,
      live: this.parts.live,
      store: () => this.#store,
      threads: new ThreadList(this.parts.call, () => this.uid, this.#events),
      uid: () => this.uid,
      call: this.parts.call,
      start: this.#start,
      notifies: () => this.#network.primary
    }
  }

  async #list(range: api.ConversationRange, options: api.CallOptions): Promise<PlacedPage> {
    await this.#waitForStart(options)
    return await this.#conversations.list(range, options)
  }

  /** A device that starts at the newest messages would miss those between a read and its start. */
  async #waitForStart(options: api.CallOptions): Promise<void> {
    if (this.#device.starting && !this.#closeError) await waitFor(this.#start.done, options)
  }

  /** @param reason the error to report; undefined if the application called `forget` itself. */
  async #signOut(reason?: RingsetError): Promise<void> {
    void this.#receiver.close(reason)
    this.#anyStore.erase()
    this.#end(new RingsetError('SIGNED_OUT'), reason)
    const ended = this.#signIn.end()
    await this.#saved?.clear()
    await this.#saved?.close()
    await ended
  }

  /** Waits for `connect` to open the store, which holds the sign-in from an earlier run. */
  async #waitForSession(): Promise<void> {
    if (this.#options.user !== undefined) {
      if (this.#restored === undefined) throw new RingsetError('NOT_CONNECTED')
      await this.#restored
    }
    if (this.#closeError) throw notSent(this.#closeError)
  }

  /** Opens the store. If `connect` has been called, store errors are reported there instead. */
  async #openForReading(): Promise<void> {
    if (this.#awaitsStore) await this.#fetchStore()
    if (this.#closeError) return
    this.#restored ??= this.#restore()
    await Promise.race([this.#restored, this.#anyStore.ready]).catch(error => {
      if (!this.#firstConnection) throw error
    })
  }

  async #restore(): Promise<void> {
    const values = (await this.#saved?.load()) ?? new Map<string, string>()
    if (this.#saved !== undefined) this.#signIn.restore(values, this.#saved)
    const progress = await this.#device.start(values, this.uid)
    while (this.#awaitsStore) {
      await this.#fetchStore().catch(async error => {
        if (!this.#closeError) this.#setStatus('connecting', error)
        await pause(refetchMs)
      })
    }
    if (this.#closeError) throw this.#closeError
    this.#receiver.start(progress)
    this.#sender.restore(values)
    this.#conversations.restore(values)
    this.#anyStore.restore(values, this.#device.starting)
    this.#expire()
    clientTicker.add(this)
  }

  async #connect(): Promise<void> {
    this.#network.activate?.()
    this.#restored ??= this.#restore()
    await this.#restored
    if (this.#closeError) throw this.#closeError
    this.#events.on('reset', () => this.#rooms.reset())
    const core = this.#newCore()
    this.#core = core
    clientTicker.add(this)
    this.#network.start({
      wake: () => core.wake(),
      setVisible: isVisible => core.setVisible(isVisible),
      ticksRarely: rarely => {
        core.ticksRarely(rarely)
        // Flush when the page is hidden, because it may then unload without another event.
        if (rarely) this.#receiver.flush().catch(() => {})
      },
      adopt: unsent => this.#sender.restore(unsent)
    })
    await this.#startCore(core)
  }

  /**
   * Resolves when the core is connected and the device has started. The device may have to start
   * over after connecting, if its stored positions belong to another cluster.
   */
  #startCore(core: ClientCore): Promise<void> {
    return new Promise((resolve, reject) => {
      const stop = this.#events.on('state', ({ state, error }) => {
        if (state === 'connecting') return
        if (state === 'connected') this.#start.done.then(resolve, reject).finally(stop)
        else {
          stop()
          reject(error ?? new RingsetError('CANCELLED'))
        }
      })
      core.start()
    })
  }

  #newCore(): ClientCore {
    const env: CoreEnv = {
      ...this.#clock,
      random: this.#random,
      dial: (address, events) => this.#dial(address, events),
      token: (done, newer) => void this.#token(newer).then(done, why => done(asRingsetError(why))),
      onState: (state, error) => this.#onState(state, error),
      onNotice: received => {
        this.#rooms.received(received)
        if (received.kind === 'PRESENCE') this.#presence.received(received.payload.online)
        if (received.kind !== 'NOTICE') return
        for (const state of received.payload.reads) {
          this.#conversations.update(state)
          this.#sources.threads.stated(state)
        }
        this.parts.live.noticed(received.payload)
        for (const signal of received.payload.signals) this.#events.emit('signal', signal)
        for (const receipt of received.payload.receipts ?? []) this.#events.emit('read', receipt)
      },
      tickIn: delayMs => {
        clearTimeout(this.#heartbeatTimer)
        const tick = () => this.#closeError || this.tick(this.#clock.nowMs())
        this.#heartbeatTimer = setTimeout(tick, delayMs)
      },
      onChangesUnknown: () => {
        this.#conversations.refresh()
        this.#sources.threads.refresh()
      },
      shown: this.#options.passive ? () => this.#shown.sessions : undefined,
      onCluster: cluster => {
        const refusal = this.#guard.checkCluster(cluster.clusterId, this.#saved)
        return refusal ? void this.#end(refusal, refusal) : this.#start.onCluster(cluster)
      },
      ...this.#start.begin()
    }
    const options = {
      deviceId: this.#device.id,
      class: this.#options.class,
      connSeq: this.#device.connSeq,
      freshTokens: this.#signIn.renews
    }
    return new ClientCore(env, options, this.#book, this.#receiver.inbox, this.#sender.outbox)
  }

  #dial(address: string, events: DialEvents): void {
    const others = this.#outage.isBlind ? [] : [this.#book.later(1), this.#book.later(2)]
    const routes = this.#relays.routes([...new Set([address, ...others])])
    this.#network.dial(routes, this.#relays.observe(events))
  }

  async #token(newer: boolean): Promise<string> {
    if (!newer) await this.#outage.check()
    return await this.#signIn.token(newer)
  }

  async #call<K extends CallKind>(
    kind: K,
    payload: PayloadOf<K>,
    options: api.CallOptions
  ): Promise<CallAnswer<K>> {
    const checked = callOptions(options, 'options')
    if (this.#closeError) throw notSent(this.#closeError)
    // Before the first sign-in, a request cannot name its user.
    if (!this.#core || (payload as { uid?: string }).uid === '')
      throw new RingsetError('NOT_CONNECTED')
    return await inOrder(() => callOn(this.#core!, kind, payload, checked), checked)
  }

  #onState(state: ClientState, error: RingsetError | undefined): void {
    this.#options.log.info('client_state', { uid: this.uid, state, code: error?.code })
    if (state === 'connected') {
      this.#outage.connected()
      this.#device.connected(this.#core!.connSeq, this.#pump)
      this.#conversations.connected()
      this.#store?.connected()
      this.#presence.connected()
      this.parts.live.connected()
      this.#sources.threads.update()
    }
    if (state === 'kicked' || state === 'failed' || state === 'closed') {
      this.#closeError ??= error ?? new RingsetError('CANCELLED')
      const isOwn = this.#signIn.ownsStore && this.#guard.isServerKnown
      const isRevoked = isOwn && error !== undefined && isRevocation(error)
      this.#sender.end(this.#closeError, !isRevoked)
      if (isRevoked) this.#eraseAfterRevocation()
      this.#receiver.saveCursors()
      // Release the network, so that another client on this page can connect.
      this.#network.close()
      clientTicker.remove(this)
    }
    this.#rooms.onConnection(state === 'connected', error)
    this.#setStatus(shownStates[state], error)
  }

  #onStoreError(error: RingsetError | undefined): void {
    if (error !== undefined) this.#options.log.warn('client_store_failed', { error: `${error}` })
    this.#events.emit('storage', { error })
  }

  #setStatus(state: api.ConnectionState, error: RingsetError | undefined): void {
    // Keep the previous attempt's error until the next attempt.
    if (state === this.#status.state && error === undefined) return
    this.#status = { state, error, replacedBy: replacedBy(error) }
    if (state === 'closed') {
      this.#receiver.endLoops(error)
      this.parts.live.end()
      this.#conversations.end()
      this.#anyStore.end()
      this.#sources.threads.end()
    }
    // Log the error if there is no listener, or the application would not notice that it has
    // stopped receiving.
    const isUnseen = state === 'closed' && error && this.#core && !this.#events.hasListener('state')
    if (isUnseen) this.#options.log.warn('client_closed', { uid: this.uid, error: `${error}` })
    this.#events.emit('state', this.#status)
  }

  /** @param reason the error to report; undefined if the application called `close` itself. */
  #end(error: RingsetError, reason?: RingsetError): void {
    this.#closeError ??= error
    this.#sender.end(error, error.code !== 'SIGNED_OUT')
    this.#rooms.onConnection(false, error)
    if (this.#status.state !== 'closed') this.#setStatus('closed', reason)
    this.#core?.close()
    this.#network.close()
    clientTicker.remove(this)
    this.#sender.outbox.cancelAll(error)
  }

  readonly #onListenerFailure = (event: string, error: unknown): void => {
    this.#options.log.warn('client_listener_failed', { event, error: `${error}` })
  }

  readonly #pump = (): void => {
    if (this.#core) this.#core.pump()
    else clientTicker.add(this)
  }
}
