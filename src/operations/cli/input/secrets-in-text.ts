/* People paste secrets where a name belongs, and errors end up in tickets and CI logs. */

import { existsSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import type { Command } from 'commander'

/** Secrets that have a recognisable form. The first group of each pattern is not secret. */
const secrets = [
  /(AGE-SECRET-KEY-)[\w-]{16,}/gi,
  /\b(rsk_|rsb_|whsec_|xox[a-z]-)[\w+/=.-]{16,}/g,
  /\b(eyJ)[\w-]{8,}\.[\w-]+\.[\w-]+/g,
  /(-----BEGIN [A-Z ]*PRIVATE KEY-----)(?:\\n|[\s\w+/=])*/g,
  /(:\/\/[^\s/:@'"]*:)(?!PASSWORD@)[^\s'"]+(?=@)/g,
  /([?&#](?:password|secret|token|key|invitation)=)[^\s&'"\\]+/gi
]

/** Replaces the secrets in a text, which may also be JSON. */
export const withoutSecrets = (text: string): string =>
  secrets.reduce((rest, pattern) => rest.replace(pattern, '$1***'), text)

/** A long run of letters and digits that is not a path, or the form `ID:SECRET`. */
const random = /^(?![./~])(?=.*\d)(?=.*[a-z])[\w+/=:\s-]{24,}$|^\w+:\S+$/i

/**
 * Throws USAGE if an option for a file with a secret has the secret itself, which the error about
 * the missing file would repeat.
 */
export function refusePastedSecrets(command: Command): void {
  for (const option of command.options) {
    if (!/(key|credentials?) <file/.test(option.flags)) continue
    const values: string[] = [command.getOptionValue(option.attributeName()) ?? []].flat()
    const isSecret = (value: string): boolean =>
      random.test(value) && !existsSync(value.split('/')[0]!)
    if (values.some(isSecret))
      throw new RingsetError('USAGE', `${option.long} must name a file that contains the secret`)
  }
}
