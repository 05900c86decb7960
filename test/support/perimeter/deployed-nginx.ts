import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseAllDocuments } from 'yaml'
import { certificateFiles } from '../certificates.ts'
import { TcpServer } from '../company-servers.ts'
import { programPath } from '../programs.ts'

/** The supported ways to generate an nginx.conf. Compose uses the file of `deploy init`. */
export const deployments = ['deploy init', 'deploy init --behind nginx', 'Helm'] as const
export type Deployment = (typeof deployments)[number]

/** The public ports of a deployment, its inner one for `--behind`, and those of its first node. */
export const deployedPorts = {
  https: 443,
  mqtts: 8883,
  inner: 7070,
  entry: 7080,
  api: 7090,
  ws: 7131,
  mqtt: 7251
} as const

export interface DeployedNginxOptions {
  /** `dist/bin/ringset.js` of any build. */
  readonly program: string
  /** Default: `deploy init`. */
  readonly deployment?: Deployment
  /** The ports to use instead of `deployedPorts`. Without `mqtts`, MQTT is off. */
  readonly ports: Partial<Record<keyof typeof deployedPorts, number>>
  /** The authority of the node's certificate, and the name in that certificate. */
  readonly trustFile: string
  readonly nodeName?: string
  /** Replaces the default of `limits.requestsPerSecondPerAddress`. */
  readonly requestsPerSecond?: number
}

const publicUrl = 'https://chat.example.com'

/** The real nginx with a generated configuration for one machine, moved to loopback. */
export class DeployedNginx extends TcpServer {
  /** What nginx has logged. */
  log = ''
  #pid = 0

  constructor(options: DeployedNginxOptions) {
    super()
    const { ports, trustFile, nodeName = '$&', requestsPerSecond = '$&' } = options
    this.port = ports.https!
    const names = Object.keys(deployedPorts) as (keyof typeof deployedPorts)[]
    const local = (port: string) =>
      `127.0.0.1:${ports[names.find(name => deployedPorts[name] === Number(port))!] ?? 1}`
    const { certificate, key } = certificateFiles('first')
    const generated = options.deployment === 'Helm' ? ofChart(options) : this.#ofMachine(options)
    const config = generated
      .replace(/^include .*|^ *listen \[::\].*/gm, '')
      // The clients of a test represent users, although they are on this machine.
      .replace('127.0.0.1 1;', '')
      .replaceAll(/(?:10\.0\.0\.1|127\.0\.0\.1|chat-0):(\d+)/g, (_, port) => local(port))
      .replaceAll(/listen 8?(443|8883) /g, (_, port) => `listen ${local(port)} `)
      .replace(/worker_processes \w+/, 'worker_processes 2')
      .replaceAll('/tmp/', `${this.directory}/`)
      .replaceAll(/(?<= ssl_certificate )[^;]+/g, certificate)
      .replaceAll(/(?<= ssl_certificate_key )[^;]+/g, key)
      .replaceAll(/(?<= proxy_ssl_name )[^;]+/g, nodeName)
      .replaceAll(' ca.pem', ` ${trustFile}`)
      .replaceAll(/(?<= (rate|burst|delay)=)300/g, `${requestsPerSecond}`)
    const module = ports.mqtts ? `load_module ${programPath('the stream module of nginx')};\n` : ''
    this.file('nginx.conf', module + (process.getuid?.() === 0 ? 'user root;\n' : '') + config)
  }

  #ofMachine({ program, deployment = 'deploy init', ports }: DeployedNginxOptions): string {
    const folder = join(this.directory, 'deploy')
    const words = [
      ...deployment.split(' '),
      folder,
      '--json',
      ...(ports.mqtts ? [] : ['--no-mqtt'])
    ]
    const layout = ['--hosts', '10.0.0.1', '--sets', '1', '--public-url', publicUrl]
    const { block = '' } = JSON.parse(run(process.execPath, program, ...words, ...layout))
    const config = readFileSync(join(folder, 'machines/10.0.0.1/proxy/nginx.conf'), 'utf8')
    // The same nginx also acts as the operator's web server.
    return config.replace('# include metrics.conf;', () => block)
  }

  /** The size of the temporary files that the workers have open. It needs Linux. */
  temporaryBytes(): number {
    const workers = readFileSync(`/proc/${this.#pid}/task/${this.#pid}/children`, 'utf8')
    const folders = workers
      .trim()
      .split(' ')
      .map(pid => `/proc/${pid}/fd`)
    let sizeBytes = 0
    for (const file of folders.flatMap(at => readdirSync(at).map(name => join(at, name)))) {
      try {
        if (readlinkSync(file).startsWith(this.directory)) sizeBytes += statSync(file).size
      } catch {
        // The worker has just closed it.
      }
    }
    return sizeBytes
  }

  protected spawn(): ChildProcess {
    const words = ['-g', 'daemon off;', '-e', 'stderr', '-c', join(this.directory, 'nginx.conf')]
    const child = spawn(programPath('nginx'), words, { stdio: ['ignore', 'ignore', 'pipe'] })
    child.stderr.on('data', text => {
      this.log += text
    })
    this.#pid = child.pid!
    return child
  }

  /** SIGKILL would leave the workers running. */
  override kill(): Promise<void> {
    return super.kill('SIGTERM')
  }
}

function ofChart({ program, ports }: DeployedNginxOptions): string {
  const chart = resolve(program, '../../../cluster-configs/helm/ringset')
  const values = `image=a:1,publicUrl=${publicUrl},replicas=1,founders=1,sets=1,mqtt=${!!ports.mqtts}`
  const manifests = parseAllDocuments(
    run(programPath('Helm'), 'template', 'chat', chart, '--set', values)
  )
  return manifests.map(document => document.toJS()?.data?.['nginx.conf']).find(Boolean)
}

function run(program: string, ...words: string[]): string {
  return execFileSync(program, words, { encoding: 'utf8', stdio: 'pipe' })
}
