import { type ChildProcess, spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '@ringset/operations/launch'
import { expect, it, onTestFinished } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { visit } from '../support/page-person.ts'
import { programPath } from '../support/programs.ts'
import { ServerProcess } from '../support/receivers.ts'
import { TestCluster } from '../support/test-cluster.ts'

/** Forwards requests to the gateways round-robin, without session affinity. */
class Nginx extends ServerProcess {
  readonly #gatewayPorts: readonly number[]
  #process: ChildProcess | undefined

  constructor(port: number, gatewayPorts: readonly number[]) {
    super()
    this.port = port
    this.#gatewayPorts = gatewayPorts
    this.#configure('""')
  }

  passUpgrades(): void {
    this.#configure('$http_upgrade')
    this.#process!.kill('SIGHUP')
  }

  #configure(upgrade: string): void {
    const folders = ['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi']
    const text = `daemon off; pid nginx.pid; error_log stderr crit; events {}
      ${process.getuid?.() === 0 ? 'user root;' : ''}
      http {
        access_log off;
        ${folders.map(name => `${name}_temp_path ${name};`).join(' ')}
        upstream gateways { ${this.#gatewayPorts.map(port => `server 127.0.0.1:${port};`).join(' ')} }
        server {
          listen 127.0.0.1:${this.port};
          location / {
            proxy_pass http://gateways;
            proxy_http_version 1.1;
            proxy_set_header Upgrade ${upgrade};
            proxy_set_header Connection $http_connection;
          }
        }
      }`
    writeFileSync(join(this.directory, 'nginx.conf'), text)
  }

  protected spawn(): ChildProcess {
    const options = ['-p', this.directory, '-c', 'nginx.conf', '-e', 'stderr']
    this.#process = spawn(programPath('nginx'), options, { stdio: 'inherit' })
    return this.#process
  }

  protected probe(): Promise<unknown> {
    return fetch(`http://127.0.0.1:${this.port}`)
  }

  /** SIGKILL would leave the workers running. */
  override kill(): Promise<void> {
    return super.kill('SIGTERM')
  }
}

it('the page polls behind an nginx that drops upgrades, and returns when it passes them', async () => {
  const [port, peerPort, controlPort, httpPort, ...wsPorts] = (await freePorts(6)) as [
    number,
    number,
    number,
    number,
    ...number[]
  ]
  const wsAddress = `ws://127.0.0.1:${port}/chat`
  const gateways = wsPorts.map(
    (wsPort, i) => ({ role: 'transfer', set: 's1', id: `t${i}`, wsPort, wsAddress }) as const
  )
  const roles = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set: 's1', replica: 1 },
    { role: 'logic', set: 's1', id: 'l1' },
    { role: 'entry', id: 'e1', httpPort },
    ...gateways
  ] as const
  const [cluster, browser, nginx] = await Promise.all([
    TestCluster.start({
      sets: [{ id: 's1' }],
      nodes: [{ id: 'n1', peerPort, controlPort, roles: [...roles] }]
    }),
    launchBrowser(),
    new Nginx(port, wsPorts).start()
  ])
  onTestFinished(
    async () => void (await Promise.all([browser, nginx, cluster].map(one => one.close())))
  )
  const problems: string[] = []
  const ann = await visit(browser, `http://127.0.0.1:${httpPort}`, problems)
  let socketFrames = 0
  ann.page.on('websocket', socket => socket.on('framereceived', () => socketFrames++))
  await ann.signIn('ann')
  const bob = cluster.client('bob', { addresses: [wsAddress], startAt: 'newest' })
  const bobHas: string[] = []
  bob.on('message', ({ from, text }) => from === 'ann' && bobHas.push(text))
  await bob.connect()

  await bob.send({ to: 'ann' }, 'b0')
  await ann.listed(/bob/).click()
  await ann.write('by polling')
  await expect.poll(() => bobHas).toEqual(['by polling'])
  expect([bob.isPolling, socketFrames]).toEqual([true, 0])

  nginx.passUpgrades()
  const sent = ['b0']
  const pollingClients = async () =>
    (await cluster.cluster.control.sample()).nodes[0]!.status!.metrics.client_polling_connections
  // Messages are in transit while both clients change their transport.
  const hasReturned = async (): Promise<boolean> => {
    if (sent.length < 40) {
      sent.push(`b${sent.length}`)
      await bob.send({ to: 'ann' }, sent.at(-1)!)
    }
    return socketFrames > 1 && !bob.isPolling && (await pollingClients()) === 0
  }
  await expect.poll(hasReturned, { interval: 200, timeout: 90_000 }).toBe(true)
  await ann.write('by WebSocket')
  await expect.poll(() => bobHas).toEqual(['by polling', 'by WebSocket'])
  const shown = ann.page.locator('.message:not(.own) .bubble > p')
  await expect.poll(() => shown.allTextContents()).toEqual(sent)
  expect(problems).toEqual([])
})
