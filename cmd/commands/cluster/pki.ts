import { X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { relative } from 'node:path'
import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { acceptedKeys, entry, loadConfig, readSecret } from '@ringset/control/config'
import {
  defaultDays,
  hasKeys,
  hostsOf,
  keyIds,
  loadCredential,
  nextStep,
  Pki,
  type RotatedKey,
  type RotationStep,
  rotate,
  rotatedKeys,
  rotationSteps,
  type StoredCredential
} from '@ringset/control/pki'
import { authorityId, type CredentialRole, credentialRoles } from '@ringset/net'
import {
  type ClusterOptions,
  type DataOptions,
  type JsonOptions,
  matching,
  wholeTime,
  withCluster,
  withControl,
  withData,
  withExample,
  withFoundData,
  withJson,
  wordList
} from '@ringset/operations/cli'
import { note, print, printJson, tableLines, withProgram } from '@ringset/operations/terminal'
import { clientScopes } from '@ringset/protocol/server'
import { Argument, type Command, InvalidArgumentError } from 'commander'

type PkiOptions = DataOptions & JsonOptions
type IssueOptions = PkiOptions & {
  readonly days?: number
  readonly host?: readonly string[]
  readonly tenant?: string
  readonly scope?: readonly string[]
}
type RotateOptions = ClusterOptions & { readonly force?: true }

/** How long to wait for all nodes to reload changed files. */
const reloadWaitMs = 6_000

/**
 * @command deploy pki: manage certificates and the cluster secret
 * @order 40
 * @json deploy pki init: as `deploy pki show`
 * @json deploy pki issue, deploy pki renew: `{ credentials }`
 * @json deploy pki show: `{ ca, secret, credentials: [{ role, name, file, hosts, issuer, trusts,
 * expires }] }`; a confined back end also has `tenant` and `scopes`
 * @json deploy pki rotate: `{ key, step, current, next, previous, files }`
 */
export function configurePki(command: Command): void {
  withExample(command, 'ringset deploy pki show', 'ringset deploy pki issue backend orders')
  const add = (usage: string, summary: string, ...examples: string[]): Command => {
    const added = command.command(usage).description(summary)
    const withFolder = usage === 'init' ? withData : withFoundData
    return withExample(withJson(withFolder(added)), ...examples)
  }
  const days = wholeTime('d', 1, 3_650)

  add(
    'init',
    'create the certificate authority and the cluster secret',
    'ringset deploy pki init -c cluster.yaml'
  )
    .option('-c, --config <file>', 'also issue a certificate for each node in this file')
    .action(init)
  add('issue', 'issue a credential', 'ringset deploy pki issue node m4 --host 10.0.0.4')
    .addArgument(new Argument('<role>', 'what its holder may do').choices(credentialRoles))
    .argument('<name>', 'id of the node, or a name for the logs', subjectName)
    .option('--host <host...>', 'names and addresses of a node, for standard gRPC tools', host)
    .option('--days <n>', `lifetime (default: ${defaultDays})`, days)
    .option(
      '--tenant <id>',
      'confine a back end to the users, groups and rooms of a tenant',
      tenantId
    )
    .option('--scope <scopes>', `confine a back end to some of: ${clientScopes.join(', ')}`, scopes)
    .action(issue)
  add(
    'renew [name...]',
    'replace keys and certificates; default: all',
    'ringset deploy pki renew m1'
  )
    .option('--days <n>', 'lifetime (default: as before)', days)
    .action(renew)
  add(
    'show [file]',
    'list the authority, the secret and the credentials',
    'ringset deploy pki show'
  ).action(show)
  withCluster(command.command('rotate'), 'ringset deploy pki rotate ca begin')
    .description('rotate the CA or the cluster secret online, in three steps')
    .addArgument(new Argument('<key>', 'what to replace').choices(rotatedKeys))
    .addArgument(new Argument('<step>', 'in this order').choices(rotationSteps))
    .option('--force', 'do not check the nodes, and do not wait for sign-ins to expire')
    .action(rotateStep)
}

const subjectName = matching(/^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$/, '1 to 63 letters, digits, - or _')

const tenantId = matching(/^[\w.-]{1,64}$/, 'the id of a tenant')

function scopes(text: string, before: readonly string[] = []): string[] {
  const given = wordList(text).flatMap(scope => (scope === 'all' ? clientScopes : scope))
  if (given.length > 0 && given.every(scope => clientScopes.some(one => one === scope)))
    return [...new Set([...before, ...given])]
  throw new InvalidArgumentError(`It must be all, or some of: ${clientScopes.join(', ')}.`)
}

function host(text: string, before: readonly string[] = []): string[] {
  if (/^[A-Za-z0-9._:-]{1,240}$/.test(text)) return [...before, text]
  throw new InvalidArgumentError('It must be a host name or an IP address.')
}

async function init(options: PkiOptions & { readonly config?: string }): Promise<void> {
  const nodes = options.config === undefined ? [] : loadConfig(options.config).nodes
  const pki = new Pki(options.data)
  if (!pki.isEmpty) {
    const text = `${pki.folder.pkiFolder} exists; to replace its authority, use \`ringset deploy pki rotate ca begin\``
    throw new RingsetError('USAGE', text)
  }
  pki.createSecret()
  await pki.createAuthority()
  for (const { id, host } of nodes) await pki.issue({ role: 'node', name: id, hosts: [host] })
  show(undefined, options)
  if (!options.json) note(`Keep ${pki.folder.authorityFile} safe. Nodes do not need it.`)
}

async function issue(role: CredentialRole, name: string, options: IssueOptions): Promise<void> {
  const { tenant, scope } = options
  const isConfined = (tenant ?? scope) !== undefined
  if (isConfined && role !== 'backend')
    throw new RingsetError('USAGE', '--tenant and --scope apply only to the role backend')
  const confinement = isConfined
    ? { tenant: tenant ?? '', scopes: scope ?? clientScopes }
    : undefined
  const subject = { role, name, hosts: options.host ?? [], confinement }
  printCredentials([await new Pki(options.data).issue(subject, options.days)], options)
}

async function renew(names: readonly string[], options: IssueOptions): Promise<void> {
  const pki = new Pki(options.data)
  pki.authorities()
  const all = pki.credentials()
  const unknown = names.find(name => !all.some(credential => credential.name === name))
  if (unknown !== undefined) {
    throw new RingsetError('USAGE', `${pki.folder.root} has no credential for ${unknown}`)
  }
  const chosen = all.filter(({ name }) => names.length === 0 || names.includes(name))
  const renewed: StoredCredential[] = []
  for (const credential of chosen) renewed.push(await pki.renew(credential, options.days))
  printCredentials(renewed, options)
  if (!options.json) note('Copy the files to the machines that use them. Nodes need no restart.')
}

function show(file: string | undefined, options: PkiOptions): void {
  if (file !== undefined) {
    printCredentials([loadCredential(file)], options)
    return
  }
  const pki = new Pki(options.data)
  const secret = keyIds(pki, 'secret')
  const ca = pki.canIssue ? keyIds(pki, 'ca') : undefined
  const end = ca && new X509Certificate(pki.authorities().current.certificate).validTo
  const expires = end && new Date(end).toISOString()
  if (options.json) {
    const credentials = pki.credentials().map(credentialView)
    printJson({ ca: ca === undefined ? null : { ...ca, expires }, secret, credentials })
    return
  }
  print(`ca      ${ca ? `${ca.current}, until ${expires?.slice(0, 10)}` : 'not in this folder'}`)
  print(`secret  ${secret.current}`)
  for (const [key, ids] of Object.entries({ ca, secret })) {
    if (ids === undefined || nextStep(ids) === 'begin') continue
    const command = withProgram(`ringset deploy pki rotate ${key} ${nextStep(ids)}`)
    print(`${key} ${acceptedKeys(ids)[1]} is accepted too. Next: ${command}`)
  }
  print('')
  printCredentials(pki.credentials(), options)
}

function credentialView(credential: StoredCredential) {
  const { role, name, path, issuer, authorities, expiresAtMs } = credential
  return {
    role,
    name,
    file: path,
    hosts: hostsOf(credential),
    ...credential.confinement,
    issuer: authorityId(issuer),
    trusts: authorities.map(authorityId),
    expires: new Date(expiresAtMs).toISOString()
  }
}

function printCredentials(credentials: readonly StoredCredential[], { json }: JsonOptions): void {
  const views = credentials.map(credentialView)
  if (json) {
    printJson({ credentials: views })
    return
  }
  const rows = views.map(({ role, name, expires, issuer, file, tenant, scopes }) => {
    return [
      scopes ? `${role} (${tenant || 'some scopes'})` : role,
      name,
      expires.slice(0, 10),
      issuer,
      shortPath(file)
    ]
  })
  for (const line of tableLines(['role', 'name', 'until', 'ca', 'file'], rows)) print(line)
}

function shortPath(path: string): string {
  const near = relative('', path)
  return near.startsWith('..') ? path : near
}

async function rotateStep(key: RotatedKey, step: RotationStep, options: RotateOptions) {
  const pki = new Pki(options.data)
  const isDue = step !== 'begin' && step === nextStep(keyIds(pki, key))
  if (isDue && !options.force) {
    if (key === 'secret' && step === 'finish') refuseToSignOut(pki)
    await awaitNodes(pki, key, options)
  }
  const files = await rotate(pki, key, step)
  const ids = keyIds(pki, key)
  if (options.json) {
    printJson({ key, step, ...ids, files })
    return
  }
  print(`${key} in use: ${ids.current}; accepted: ${acceptedKeys(ids).join(', ')}`)
  print('Copy these files to the machines and back ends that have copies:')
  for (const file of files) print(`  ${shortPath(file)}`)
  if (step !== 'finish')
    print(`Then: ${withProgram(`ringset deploy pki rotate ${key} ${nextStep(ids)}`)}`)
}

/**
 * Refuses to drop the old key too early. A device that has been offline since the switch has only a
 * renewal secret signed with that key.
 */
function refuseToSignOut({ folder }: Pki): void {
  const settings = existsSync(folder.configFile) ? loadConfig(folder.configFile).entry : undefined
  const { renewalMs } = settings ?? entry.parse({})
  const safeAtMs = (readSecret(folder.secretFile).switchedAtMs ?? 0) + renewalMs
  if (Date.now() >= safeAtMs) return
  const text = `sign-ins with the old secret last until ${new Date(safeAtMs).toISOString()}; with --force, devices that have not renewed theirs must sign in again`
  throw new RingsetError('ROTATION_OUT_OF_ORDER', text)
}

/** Waits until every node has the result of the previous step. */
async function awaitNodes(pki: Pki, key: RotatedKey, options: RotateOptions): Promise<void> {
  const ids = keyIds(pki, key)
  const deadlineMs = performance.now() + reloadWaitMs
  const behind = await withControl(options, async control => {
    for (;;) {
      const { nodes } = await control.sample()
      const late = nodes.filter(({ status }) => status === undefined || !hasKeys(status, key, ids))
      if (late.length === 0 || performance.now() > deadlineMs) return late
      await pause(250)
    }
  }).catch(error => {
    if (!(error instanceof RingsetError) || error.code !== 'NOT_RUNNING') throw error
    const text = 'the nodes cannot be checked: specify one with --connect, or use --force'
    throw new RingsetError('ROTATION_OUT_OF_ORDER', text, {}, error)
  })
  if (behind.length === 0) return
  const names = behind.map(({ id, error }) => (error === undefined ? id : `${id} (${error})`))
  const text = `these nodes do not have the files of the previous step: ${names.join(', ')}`
  throw new RingsetError('ROTATION_OUT_OF_ORDER', text)
}
