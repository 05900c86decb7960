import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { programPath } from './programs.ts'
import { ServerProcess } from './receivers.ts'

export abstract class TcpServer extends ServerProcess {
  protected probe(): Promise<unknown> {
    const socket = connect(this.port, '127.0.0.1')
    return once(socket, 'connect').finally(() => socket.destroy())
  }

  protected file(name: string, text: string): string {
    writeFileSync(join(this.directory, name), text)
    return join(this.directory, name)
  }
}

/** Debian's `tinyproxy`, with a password. */
export class Tinyproxy extends TcpServer {
  get url(): string {
    return `http://ann:secret@127.0.0.1:${this.port}`
  }

  get log(): string {
    return readFileSync(join(this.directory, 'log'), 'utf8')
  }

  protected spawn(): ChildProcess {
    const text = `Port ${this.port}\nListen 127.0.0.1\nBasicAuth ann secret\nLogFile "${this.directory}/log"\n`
    return spawn(programPath('Tinyproxy'), ['-d', '-c', this.file('conf', text)], {
      stdio: 'ignore'
    })
  }
}

/** Debian's `squid`. Only Squid resolves `chat.test`, which it maps to loopback. */
export class Squid extends TcpServer {
  readonly #rules: (port: number) => string

  /** @param rules with `http_port` and `http_access`. */
  constructor(rules: (port: number) => string) {
    super()
    this.#rules = rules
    // As root, Squid changes its user.
    chmodSync(this.directory, 0o777)
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`
  }

  /** The method, the URL and the status of each finished request. */
  get log(): string {
    return readFileSync(join(this.directory, 'log'), 'utf8')
  }

  protected spawn(): ChildProcess {
    const text = `${this.#rules(this.port)}
      hosts_file ${this.file('hosts', '127.0.0.1 chat.test\n')}
      dns_nameservers 127.0.0.1
      visible_hostname proxy.test
      pid_filename none
      cache_log /dev/null
      logformat short %rm %ru %>Hs
      access_log stdio:${this.directory}/log short
      pinger_enable off
      max_filedescriptors 4096
      shutdown_lifetime 0 seconds\n`
    // The name separates the shared memory of several instances.
    const words = ['-N', '-n', `ringset${this.port}`, '-f', this.file('conf', text)]
    return spawn(programPath('Squid'), words, { stdio: 'ignore', cwd: this.directory })
  }

  /** SIGKILL would leak its shared memory. */
  override kill(): Promise<void> {
    return super.kill('SIGTERM')
  }
}

/**
 * Like Google's relay, it refuses a greeting that does not name a public host:
 * github.com/twentyhq/twenty/pull/24932.
 */
const strictMailbox = (greeting: string): string => `from aiosmtpd.handlers import Mailbox
class Strict(Mailbox):
    async def handle_MAIL(self, server, session, envelope, address, options):
        if session.host_name != '${greeting}':
            return '421 4.7.0 Try again later, closing connection. (EHLO)'
        envelope.mail_from = address
        return '250 OK'
`

/** Debian's `aiosmtpd`, without TLS. */
export class MailServer extends TcpServer {
  /** The host that clients must greet with. */
  greeting = 'chat.example.com'

  get url(): string {
    return `smtp://127.0.0.1:${this.port}`
  }

  mails(): string[] {
    const folder = join(this.directory, 'mail', 'new')
    const texts = readdirSync(folder).map(name => readFileSync(join(folder, name), 'utf8'))
    return texts.map(text => text.replace(/=\r?\n/g, '').replaceAll('=3D', '='))
  }

  protected spawn(): ChildProcess {
    const options = ['-n', '-l', `127.0.0.1:${this.port}`, '-c', 'strict.Strict']
    this.file('strict.py', strictMailbox(this.greeting))
    return spawn(programPath('aiosmtpd'), [...options, join(this.directory, 'mail')], {
      stdio: 'ignore',
      env: { ...process.env, PYTHONPATH: this.directory }
    })
  }
}

/** Debian's `clickhouse-server`. */
export class ClickHouse extends TcpServer {
  get url(): string {
    return `http://default:secret@127.0.0.1:${this.port}/`
  }

  /** The rows, with tabs between the columns. */
  async query(body: string): Promise<string> {
    const answer = await fetch(`http://127.0.0.1:${this.port}/?password=secret`, {
      method: 'POST',
      body
    })
    return (await answer.text()).trim()
  }

  protected spawn(): ChildProcess {
    const text = `<yandex><path>${this.directory}/</path><timezone>Asia/Tokyo</timezone>
      <listen_host>127.0.0.1</listen_host><http_port>${this.port}</http_port>
      <logger><console>1</console></logger><mark_cache_size>1000000</mark_cache_size>
      <profiles><default/></profiles><quotas><default/></quotas>
      <users><default><password>secret</password><networks><ip>::/0</ip></networks>
      <profile>default</profile><quota>default</quota></default></users></yandex>`
    const options = [`--config-file=${this.file('config.xml', text)}`]
    return spawn(programPath('ClickHouse'), options, { stdio: 'ignore', cwd: this.directory })
  }
}
