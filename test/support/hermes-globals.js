/*
 * The globals of React Native for the engine Hermes, which has none for timers or the network. Each
 * asks the test by a printed line, and the test answers by calling `fromHost`. Bytes are arrays.
 */
const listeners = new Map()
let lastId = 0

function callHost(name, given, listener) {
  const id = ++lastId
  if (listener) listeners.set(id, listener)
  print(`@@${JSON.stringify([name, id, given])}`)
  return id
}

const timer = name => (run, delayMs) => callHost(name, delayMs ?? 0, run)
function cancel(id) {
  if (listeners.delete(id)) callHost('cancel', id)
}

const toBytes = data => Array.from(typeof data === 'string' ? encode(data) : data)
const encode = text => Uint8Array.from(unescape(encodeURIComponent(text)), it => it.charCodeAt(0))

class NativeWebSocket {
  readyState = 0

  constructor(url, _, { headers }) {
    this.id = callHost('connect', { url, headers }, ({ event, bytes }) => {
      if (event !== 'message') this.readyState = event === 'open' ? 1 : 3
      this[`on${event}`]?.({ data: bytes && Uint8Array.from(bytes).buffer })
    })
  }

  send(bytes) {
    callHost('send', { id: this.id, bytes: toBytes(bytes) })
  }

  close() {
    callHost('cancel', this.id)
  }
}

function nativeFetch(url, { signal, body, ...init }) {
  return new Promise((resolve, reject) => {
    const id = callHost('fetch', { url, init, bytes: body ? toBytes(body) : undefined }, answer => {
      if (answer.error) return reject(new Error(answer.error))
      resolve({
        status: answer.status,
        ok: answer.status < 300,
        headers: { get: name => answer.headers[name] ?? null },
        text: async () => new TextDecoder().decode(Uint8Array.from(answer.bytes)),
        arrayBuffer: async () => Uint8Array.from(answer.bytes).buffer
      })
    })
    signal?.addEventListener('abort', () => callHost('cancel', id))
  })
}

/** It has no setters, and parses only addresses of HTTP. */
class NativeUrl {
  constructor(href) {
    const [, origin = '', pathname] = /^(https?:\/\/[^/]+)([^?#]*)/.exec(href) ?? []
    const protocol = /^\w+:/.exec(href)?.[0] ?? ''
    Object.assign(this, { href, origin, pathname: pathname || '/', protocol })
  }
}

const log = (...words) => callHost('log', words.join(' '))

Object.assign(globalThis, {
  fromHost: (id, value) => void listeners.get(id)?.(value),
  callHost,
  self: globalThis,
  window: globalThis,
  setTimeout: timer('setTimeout'),
  setInterval: timer('setInterval'),
  clearTimeout: cancel,
  clearInterval: cancel,
  queueMicrotask: run => void Promise.resolve().then(run),
  WebSocket: NativeWebSocket,
  fetch: nativeFetch,
  URL: NativeUrl,
  Blob: class {},
  TextEncoder: class {
    encode = encode

    encodeInto(text, target) {
      const bytes = encode(text)
      target.set(bytes)
      return { read: text.length, written: bytes.length }
    }
  },
  console: { log, warn: log, error: log, assert: (holds, ...words) => holds || log(...words) },
  performance: { now: () => Date.now() },
  crypto: {
    getRandomValues: array => array.set(array.map(() => Math.random() * 2 ** 32)) ?? array
  },
  navigator: { product: 'ReactNative' },
  process: { env: {} }
})

// The engine of today's React Native has these two, but not the one that npm offers.
for (const { prototype } of [Array, String, Uint8Array]) {
  Object.defineProperty(prototype, 'at', {
    value(index) {
      return this[index < 0 ? this.length + index : index]
    }
  })
}
Promise.allSettled = promises =>
  Promise.all(
    Array.from(promises, promise =>
      Promise.resolve(promise).then(
        value => ({ status: 'fulfilled', value }),
        reason => ({ status: 'rejected', reason })
      )
    )
  )
