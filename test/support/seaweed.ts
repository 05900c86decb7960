import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '@ringset/operations/launch'
import { isFileId } from '@ringset/protocol'
import { AwsClient } from 'aws4fetch'
import { eventually } from './eventually.ts'
import { programPath } from './programs.ts'

export interface Seaweed {
  /** The value of `files.s3` in a configuration. */
  readonly s3: { readonly url: string; readonly credentialsFile: string }
  /** The names of the objects in the bucket, sorted. */
  keys(): Promise<string[]>
  close(): Promise<void>
}

const account = { accessKeyId: 'ringset', secretAccessKey: 'secret-of-the-test' }
const listeners = ['master', 'volume', 'filer', 's3'].flatMap(name => [
  `${name}.port`,
  `${name}.port.grpc`
])

/** Starts SeaweedFS on free ports, with an empty bucket that accepts objects. Takes 20 s. */
export async function startSeaweed(): Promise<Seaweed> {
  const program = programPath('SeaweedFS')
  const directory = mkdtempSync(join(tmpdir(), 'ringset-seaweed-'))
  const identityFile = join(directory, 's3.json')
  const credentialsFile = join(directory, 'key')
  const credentials = [{ accessKey: account.accessKeyId, secretKey: account.secretAccessKey }]
  const identities = [{ name: 'ringset', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }]
  writeFileSync(identityFile, JSON.stringify({ identities }))
  writeFileSync(credentialsFile, `${account.accessKeyId}\n${account.secretAccessKey}\n`)
  const ports = await freePorts(listeners.length)
  const options = [
    // Otherwise it leaves log files in the temporary folder of the machine.
    '-logtostderr',
    ...['server', `-dir=${directory}`, '-ip=127.0.0.1', '-ip.bind=127.0.0.1'],
    ...['-s3', `-s3.config=${identityFile}`, '-s3.port.iceberg=0', '-master.telemetry=false'],
    ...['-master.volumeSizeLimitMB=256', '-volume.max=16', '-volume.minFreeSpace=0'],
    ...listeners.map((name, i) => `-${name}=${ports[i]}`)
  ]
  const server = spawn(program, options, { stdio: 'ignore', cwd: directory })
  const exited = once(server, 'exit')
  const close = async (): Promise<void> => {
    server.kill('SIGKILL')
    await exited
    rmSync(directory, { recursive: true, force: true })
    for (const [i, name] of listeners.entries()) {
      const socket = `seaweedfs-${name.replace('.port', '').replace('.', '-')}-${ports[i]}.sock`
      rmSync(join('/tmp', socket), { force: true })
    }
  }
  const url = `http://127.0.0.1:${ports[listeners.indexOf('s3.port')]}/files`
  const client = new AwsClient({ ...account, service: 's3', region: 'us-east-1', retries: 0 })
  const master = `http://127.0.0.1:${ports[listeners.indexOf('master.port')]}`
  const assigns = async (): Promise<boolean> =>
    (await (await fetch(`${master}/dir/assign?collection=files`)).text()).includes('"fid"')
  try {
    // A new master assigns space once. Then it has a volume, and refuses until it has led for 15
    // seconds. Uploads in that time wait, or fail with status 500.
    await eventually('SeaweedFS assigns space', 30_000, assigns)
    await eventually('SeaweedFS assigns space again', 30_000, assigns)
    await eventually('SeaweedFS stores an object', 20_000, async () => {
      await client.fetch(url, { method: 'PUT' })
      return (await client.fetch(`${url}/probe`, { method: 'PUT', body: 'x'.repeat(4_096) })).ok
    })
    await client.fetch(`${url}/probe`, { method: 'DELETE' })
  } catch (error) {
    await close()
    throw error
  }
  const keys = async (): Promise<string[]> => {
    const listing = await (await client.fetch(`${url}?list-type=2`)).text()
    return [...listing.matchAll(/<Key>([^<]+)</g)]
      .map(match => match[1]!)
      .filter(isFileId)
      .sort()
  }
  return { s3: { url, credentialsFile }, keys, close }
}
