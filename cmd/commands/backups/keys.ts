import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError, shellWord } from '@ringset/base'
import { type JsonOptions, withExample, withFoundData, withJson } from '@ringset/operations/cli'
import {
  addRecoveryKey,
  bundleName,
  deriveSigningKeys,
  installedSigningKeys,
  installSigningKeys,
  keepKeyText,
  signingKeysFile
} from '@ringset/operations/deploy'
import { secretsFolder } from '@ringset/operations/launch'
import { isDeployment } from '@ringset/operations/machines'
import { note, print, printJson, printText } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { type RepositoryOptions, readRecoveryKey, settingsOf } from './repository.ts'

/**
 * Adds the `ringset backup` subcommands for keys.
 * @json backup keygen: `{file, recipient}`
 * @json backup signing-key: `{file, recipients}`
 */
export function addKeyCommands(command: Command): void {
  const keygen = command
    .command('keygen')
    .argument('<file>', 'a new file for the private key')
    .description('create a recovery key, and print its public key')
  withExample(withJson(keygen), 'ringset backup keygen recovery-key.txt').action(makeKey)
  const signing = command
    .command('signing-key')
    .argument('<file>', 'the recovery key; - for stdin')
    .description('derive the key that signs backups, and add it to the secrets')
    .option('-c, --config <file>', 'configuration (default: that of the data directory)')
  withExample(
    withJson(withFoundData(signing)),
    'ringset backup signing-key recovery-key.txt'
  ).action(addSigningKey)
}

async function makeKey(file: string, { json }: JsonOptions): Promise<void> {
  if (existsSync(file))
    throw new RingsetError('USAGE', `${file} already exists and will not be overwritten`)
  const recipient = await addRecoveryKey(file)
  if (json) return printJson({ file, recipient })
  note(
    `${keepKeyText(file)}\nAdd this public key to \`backup.recipients\`, and then run \`ringset backup signing-key ${shellWord(file)}\`:`
  )
  print(recipient)
}

async function addSigningKey(keyFile: string, options: RepositoryOptions): Promise<void> {
  const { root } = secretsFolder(options.data)
  if (existsSync(join(root, 'pki', bundleName))) {
    const text = "this is a machine of a deployment: specify the deployment's folder with --data"
    throw new RingsetError('USAGE', text)
  }
  const derived = await deriveSigningKeys(readRecoveryKey(keyFile))
  const keys = derived.filter(({ retiredAtMs }) => retiredAtMs === undefined)
  const { config, settings } = settingsOf(options)
  // A folder of secrets for Kubernetes has no configuration.
  const wanted = config
    ? settings.recipients
    : [...new Set([...installedSigningKeys(root), ...keys].map(({ recipient }) => recipient))]
  const recipients = wanted.filter(one => keys.some(({ recipient }) => recipient === one))
  if (recipients.length === 0) {
    const text = `${keyFile} has no current recovery key that is listed in \`backup.recipients\``
    throw new RingsetError('BACKUP_KEY_MISSING', text)
  }
  await installSigningKeys(root, wanted, keys)
  const file = signingKeysFile(root)
  if (options.json) return printJson({ file, recipients })
  const install = isDeployment(root)
    ? 'Run `ringset deploy install`'
    : 'Copy it to any other machine that makes backups'
  printText(`Wrote ${file}. ${install}, and then run \`ringset backup run\`.`)
}
