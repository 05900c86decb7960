import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { hostPort } from '@ringset/base'
import { installed, readKeyFile } from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { hostOfUrl, pathsOf, write } from './deploy-folder.ts'
import { render } from './templates.ts'

export const turnPort = 3478

const secretPath = (directory: string): string => join(pathsOf(directory).otherSecrets, 'turn')

/**
 * Returns `calls.turn` for a deployment that runs coturn on every machine behind the public name.
 */
export function turnFields(publicUrl: string) {
  const url = `turn:${hostPort(hostOfUrl(publicUrl), turnPort)}`
  return { urls: [url, `${url}?transport=tcp`], secretFile: `${installed.secrets}/turn` }
}

export function createTurnSecret(directory: string): void {
  write(secretPath(directory), `${randomBytes(32).toString('hex')}\n`)
}

/** The configuration for one machine, followed by the operator's lines in `turn/HOST.conf`. */
export function turnFiles(directory: string, publicUrl: string, host: string) {
  const values = {
    port: turnPort,
    realm: hostOfUrl(publicUrl),
    secret: readKeyFile(secretPath(directory))
  }
  const own = textOf(join(directory, 'turn', `${host}.conf`)) ?? ''
  return {
    'turn/turnserver.conf': render('turnserver.conf', values) + own,
    'turn/turn.nft': render('turn.nft', values)
  }
}
