/*
 * SHA-256 (FIPS 180-4), to derive ids from idempotency keys. Web Crypto is asynchronous, and a
 * library with its tables would add 3 kB to a browser's first download.
 */

const primes: number[] = []
for (let n = 2; primes.length < 64; n++) if (primes.every(prime => n % prime > 0)) primes.push(n)

/**
 * The first 32 bits of a root's fraction. A double has 17 bits more, so engines that round the
 * root differently still agree.
 */
const fractionOf = (root: number): number => ((root % 1) * 2 ** 32) | 0
const initialState = primes.slice(0, 8).map(prime => fractionOf(Math.sqrt(prime)))
const roundConstants = primes.map(prime => fractionOf(Math.cbrt(prime)))

const rotate = (word: number, bits: number): number => (word >>> bits) | (word << (32 - bits))

type State = [number, number, number, number, number, number, number, number]

export function sha256(message: Uint8Array): Uint8Array {
  const padded = new Uint8Array(Math.ceil((message.length + 9) / 64) * 64)
  const view = new DataView(padded.buffer)
  padded.set(message)
  padded[message.length] = 0x80
  view.setUint32(padded.length - 8, message.length / 2 ** 29)
  view.setUint32(padded.length - 4, message.length * 8)
  let state = initialState as State
  for (let at = 0; at < padded.length; at += 64) state = compress(state, view, at)
  for (const [i, word] of state.entries()) view.setInt32(4 * i, word)
  return padded.subarray(0, 32)
}

function compress(state: State, blocks: DataView, at: number): State {
  const words: number[] = []
  let [a, b, c, d, e, f, g, h] = state
  for (let i = 0; i < 64; i++) {
    if (i < 16) words[i] = blocks.getInt32(at + 4 * i)
    else {
      const x = words[i - 15]!
      const y = words[i - 2]!
      const sigma0 = rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3)
      const sigma1 = rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10)
      words[i] = (words[i - 16]! + sigma0 + words[i - 7]! + sigma1) | 0
    }
    const sum1 = rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)
    const t1 = h + sum1 + ((e & f) ^ (~e & g)) + roundConstants[i]! + words[i]!
    const t2 = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))
    h = g
    g = f
    f = e
    e = (d + t1) | 0
    d = c
    c = b
    b = a
    a = (t1 + t2) | 0
  }
  return [a, b, c, d, e, f, g, h].map((word, i) => (word + state[i]!) | 0) as State
}
