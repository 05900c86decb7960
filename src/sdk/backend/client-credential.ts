import { RingsetError } from '@ringset/core/base/errors.ts'
import type { Log } from '@ringset/core/base/ports.ts'
import { type Current, constant, Reloaded } from '@ringset/net/reloaded.ts'
import { type Credential, parseCredential, refuseExpired } from '@ringset/net/tls/credential.ts'

interface Given {
  readonly credential: string | undefined
  readonly credentialFile: string | undefined
  readonly log: Log
}

/** The credential of a logic client. Throws INVALID_ARGUMENT, CONFIG_INVALID and BAD_CREDENTIAL. */
export function clientCredential(given: Given): Current<Credential> & { close?(): void } {
  const { credential, credentialFile, log } = given
  if ((credential === undefined) === (credentialFile === undefined)) {
    const text = 'LogicClient needs either `credential` or `credentialFile`'
    throw new RingsetError('INVALID_ARGUMENT', text, { argument: 'LogicClient.credential' })
  }
  const parse = ([text = '']: readonly (string | undefined)[]): Credential => {
    const parsed = parseCredential(text, credentialFile)
    refuseExpired(parsed, Date.now())
    return parsed
  }
  if (credentialFile === undefined) return constant(parse([credential]))
  return new Reloaded({ name: 'credential', paths: [credentialFile], parse, log })
}
