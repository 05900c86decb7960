import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'

// A hash takes a third of a second on purpose. Only the tests with real nodes pay that cost.
const cheapScrypt = (
  password: string,
  salt: string,
  keyBytes: number,
  _options: unknown,
  done: (error: null, key: Buffer) => void
) => setImmediate(done, null, crypto.scryptSync(password, salt, keyBytes, { N: 16 }))

Object.assign(crypto, { scrypt: cheapScrypt })
syncBuiltinESMExports()
