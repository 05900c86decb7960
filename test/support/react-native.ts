import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createContext, runInContext } from 'node:vm'
import { endHandshake } from '@ringset/net'
import { WebSocket } from 'ws'
import { reactNativeBundle } from '../../cmd/packaging/build-react-native.ts'
import type { KeyValueStorage } from '../../src/sdk/client/react-native/key-value-store.ts'

type Sdk = typeof import('../../src/sdk/client/react-native/react-native.ts')

/** Like `AsyncStorage` on Android: it stores UTF-8, and no large values. */
export class MemoryStorage implements KeyValueStorage {
  readonly values = new Map<string, string>()
  writesLeft = Number.POSITIVE_INFINITY

  async getItem(key: string) {
    return this.values.get(key) ?? null
  }

  async setItem(key: string, value: string) {
    if (this.writesLeft-- <= 0 || Buffer.byteLength(value) > 2e6) throw new Error('write failed')
    this.values.set(key, value.toWellFormed())
  }

  async removeItem(key: string) {
    if (this.writesLeft-- <= 0) throw new Error('write failed')
    this.values.delete(key)
  }
}

export class AppState extends EventEmitter {
  addEventListener(type: 'change', listener: (state: string) => void) {
    this.on(type, listener)
    return { remove: () => void this.off(type, listener) }
  }
}

class NativeWebSocket extends WebSocket {
  override readonly bufferedAmount = undefined as never
  constructor(url: string, _: undefined, { headers }: { headers: object }) {
    super(url, {
      headers: { origin: new URL(url).origin.replace('ws', 'http'), ...headers },
      finishRequest: endHandshake
    })
    this.on('error', () => {})
  }
}

/** Like React Native's URL, it has no setters and parses only HTTP URLs. */
class NativeUrl {
  constructor(href: string) {
    const { origin, pathname } = /^https?:/.test(href)
      ? new URL(href)
      : { origin: '', pathname: '/' }
    Object.assign(this, { href, origin, pathname, protocol: /^\w+:/.exec(href)?.[0] ?? '' })
  }
}

/** Like React Native's fetch, its responses have no body stream. */
async function nativeFetch(url: string, { signal, ...init }: RequestInit) {
  const controller = new AbortController()
  if (signal?.aborted) controller.abort()
  signal?.addEventListener('abort', () => controller.abort())
  const response = await fetch(url, { ...init, signal: controller.signal })
  const { ok, status, headers } = response
  const bytes = await response.arrayBuffer()
  const text = async () => Buffer.from(bytes).toString()
  return { ok, status, headers, text, arrayBuffer: async () => bytes }
}

/** The part of `XMLHttpRequest` that uploads a file. */
class NativeRequest {
  status = 0
  responseText = ''
  readonly upload = {}
  onloadend = (): void => {}
  readonly #request = { method: '', url: '', headers: new Headers() }
  readonly #controller = new AbortController()
  #responseHeaders = new Headers()

  open(method: string, url: string): void {
    Object.assign(this.#request, { method, url })
  }

  setRequestHeader(name: string, value: string): void {
    this.#request.headers.set(name, value)
  }

  getResponseHeader(name: string): string | null {
    return this.#responseHeaders.get(name)
  }

  abort(): void {
    this.#controller.abort()
  }

  async send(body: Blob): Promise<void> {
    const request = { ...this.#request, body, signal: this.#controller.signal }
    const response = await nativeFetch(request.url, request).catch(() => undefined)
    if (response !== undefined) {
      this.#responseHeaders = response.headers
      Object.assign(this, { status: response.status, responseText: await response.text() })
    }
    this.onloadend()
  }
}

/** Standard features of V8 that some versions of Hermes lack. */
const absent = `WebAssembly SharedArrayBuffer Atomics FinalizationRegistry Iterator Intl.Segmenter
  String.prototype.isWellFormed String.prototype.toWellFormed Array.prototype.toSorted Array.fromAsync
  Object.groupBy Set.prototype.union`.split(/\s+/)

/** The method cannot be deleted: the class is that of this process, whose `fetch` needs it. */
const OlderPromise = new Proxy(Promise, {
  get: (target, name) => (name === 'withResolvers' ? undefined : Reflect.get(target, name))
})

let loaded: Promise<{ sdk: Sdk; AbortController: typeof AbortController }> | undefined

/**
 * Runs the bundle in a context with only the globals of React Native, and `crypto.getRandomValues`
 * of the application. `AbortController` is the library that React Native uses.
 */
export function loadReactNative(bundle: () => Promise<{ code: string }> = reactNativeBundle) {
  loaded ??= bundle().then(({ code }) => {
    const timers = { setTimeout, clearTimeout, setInterval, clearInterval, queueMicrotask }
    const network = {
      WebSocket: NativeWebSocket,
      URL: NativeUrl,
      fetch: nativeFetch,
      XMLHttpRequest: NativeRequest,
      Blob
    }
    // The values of the test must be instances of the classes of the context.
    const values = {
      Map,
      Promise: OlderPromise,
      Error,
      ArrayBuffer,
      Uint8Array,
      TextEncoder,
      atob,
      btoa
    }
    const others = {
      console,
      performance: { now: () => performance.now() },
      crypto: { getRandomValues: crypto.getRandomValues.bind(crypto) },
      navigator: { product: 'ReactNative' },
      process: { env: {} }
    }
    const context = createContext({ ...timers, ...network, ...values, ...others })
    runInContext(`window = self = global = globalThis; delete ${absent.join('; delete ')}`, context)
    const library = createRequire(import.meta.url).resolve(
      'abort-controller/dist/abort-controller.umd.js'
    )
    runInContext(readFileSync(library, 'utf8'), context)
    const module = { exports: {} as Sdk }
    runInContext(`module => {${code}\n}`, context)(module)
    return { sdk: module.exports, AbortController: context.AbortController }
  })
  return loaded
}
