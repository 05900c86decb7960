import { type Log, RingsetError } from '@ringset/base'
import {
  type Credential,
  type Current,
  constant,
  type KeyCredential,
  keyCredential,
  parseCredential,
  Reloaded,
  refuseExpired
} from '@ringset/net'

interface Given {
  readonly credential: string | undefined
  readonly credentialFile: string | undefined
  readonly key: string | undefined
  readonly ca: string | undefined
  readonly caFile: string | undefined
  readonly log: Log
}

/** The credential of a logic client. Throws INVALID_ARGUMENT, CONFIG_INVALID and BAD_CREDENTIAL. */
export function clientCredential(
  given: Given
): Current<Credential | KeyCredential> & { close?(): void } {
  const { credential, credentialFile, key, ca, caFile, log } = given
  const sources = [credential, credentialFile, ca, caFile].filter(one => one !== undefined)
  if (sources.length !== 1 || (key === undefined) !== ((ca ?? caFile) === undefined)) {
    const text =
      'LogicClient needs either `credential` or `credentialFile`, or `key` with `ca` or `caFile`'
    throw new RingsetError('INVALID_ARGUMENT', text, { argument: 'LogicClient.credential' })
  }
  const file = credentialFile ?? caFile
  const parse = ([text = '']: readonly (string | undefined)[]): Credential | KeyCredential => {
    if (key !== undefined) return keyCredential(key, text, file)
    const parsed = parseCredential(text, file)
    refuseExpired(parsed, Date.now())
    return parsed
  }
  if (file === undefined) return constant(parse(sources))
  return new Reloaded({ name: 'credential', paths: [file], parse, log })
}
