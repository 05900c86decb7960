import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { request } from 'node:https'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { text as readAll } from 'node:stream/consumers'
import { connect } from 'node:tls'
import { freePorts } from '@ringset/operations/launch'
import { expect, onTestFinished } from 'vitest'
import { certificateFiles } from '../certificates.ts'
import { programPath } from '../programs.ts'

const soon = { timeout: 60_000, interval: 250 }

async function serve(respond: (request: IncomingMessage, response: ServerResponse) => void) {
  const server = createServer(respond)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const close = (): void => server.close().closeAllConnections()
  onTestFinished(close)
  return { port: (server.address() as AddressInfo).port, close }
}

/** Runs the proxy.sh of a folder with the real nginx, until the test ends. Returns its log. */
function startProxy(folder: string, config: string): () => string {
  const runtime = join(folder, 'runtime')
  mkdirSync(runtime)
  // Its server has a fixed port.
  rmSync(join(folder, 'metrics.conf'), { force: true })
  const module = `load_module ${programPath('the stream module of nginx')};\n`
  writeFileSync(join(folder, 'nginx.conf'), module + config.replaceAll('/tmp/', `${runtime}/own-`))
  const script = readFileSync(join(folder, 'proxy.sh'), 'utf8')
  writeFileSync(
    join(folder, 'proxy.sh'),
    script.replaceAll('/usr/sbin/nginx', programPath('nginx'))
  )
  // It shortens the interval of drains.sh.
  writeFileSync(join(runtime, 'sleep'), '#!/bin/sh\nexec /bin/sleep 0.2\n', { mode: 0o755 })
  const programs = [runtime, dirname(programPath('nginx')), dirname(programPath('curl'))]
  const env = { PATH: [...programs, process.env.PATH].join(':'), RUNTIME_DIRECTORY: runtime }
  const child = spawn('sh', [join(folder, 'proxy.sh')], {
    env,
    stdio: ['ignore', 'ignore', 'pipe']
  })
  let log = ''
  child.stderr.on('data', chunk => {
    log += chunk
  })
  // The pipe closes only when the follower has exited too.
  const closed = once(child, 'close')
  onTestFinished(async () => {
    child.kill()
    await closed
  })
  return () => log
}

/**
 * Drains and undrains the nodes behind a generated proxy. Each of the three machines is a plain
 * HTTP server that responds with its node's id.
 * @param own the node on the machine of the proxy, which gets all calls that need no hashing.
 */
export async function checkDrains(
  folder: string,
  ids: string[],
  hosts: string[],
  own = ''
): Promise<void> {
  const [first, second, third] = ids as [string, string, string]
  const [https, mqtt] = await freePorts(2)
  const held = new Set<ServerResponse>()
  const machines = await Promise.all(
    ids.map(id =>
      serve(({ url }, response) => {
        if (url!.startsWith('/gateway/')) held.add(response)
        else response.end(id)
      })
    )
  )
  let table = '5'
  const monitor = await serve((_, response) => response.end(`${table}\n`))
  let config = readFileSync(join(folder, 'nginx.conf'), 'utf8')
    .replace(/^include .*|^ *listen \[::\].*|proxy_ssl on;/gm, '')
    .replace(/listen 8?443/, `listen 127.0.0.1:${https}`)
    .replace(/listen 8883/, `listen 127.0.0.1:${mqtt}`)
    .replace(/worker_processes \w+/, 'worker_processes 1')
    .replaceAll('proxy_pass https:', 'proxy_pass http:')
    .replaceAll(/\S+(?=\/drained)/g, `http://127.0.0.1:${monitor.port}`)
  for (const [i, host] of hosts.entries()) {
    config = config.replaceAll(new RegExp(`${host}:\\d+`, 'g'), `127.0.0.1:${machines[i]!.port}`)
  }
  // Unlike gateways, these servers cannot read the header of the PROXY protocol.
  expect(config).toContain('proxy_protocol on;')
  const log = startProxy(folder, config.replace('proxy_protocol on;', ''))

  const post = async (port: number, path: string, authorization = '') => {
    const options = { method: 'POST', rejectUnauthorized: false, headers: { authorization } }
    const sent = request(`https://127.0.0.1:${port}${path}`, { ...options, agent: false })
    return await readAll((await once(sent.end('{}'), 'response'))[0])
  }
  const targets = {
    '/v1/login': https!,
    '/api/v1/send': https!,
    '/api/v1/sync': https!,
    '/': mqtt!
  }
  const used = () =>
    Promise.all(
      Object.entries(targets).map(async ([path, port]) => {
        const answers = Array.from({ length: 9 }, (_, i) =>
          post(port, path, `${Math.random()}${i}`)
        )
        return [...new Set(await Promise.all(answers))].sort()
      })
    )
  const expectUsed = (...nodes: string[]) => {
    const preferred = nodes.includes(own) ? [own] : nodes
    return expect.poll(used, soon).toEqual([preferred, preferred, nodes, nodes])
  }

  await expectUsed(...ids)
  const open = post(https!, '/gateway/s1-t3')
  await expect.poll(() => held.size, soon).toBe(1)
  // With a process for each set, these have the gateways.
  const nodesOf = (id: string) => `${id} ${id}-s1 ${id}-s2 ${id}-s3`
  table = `6 ${nodesOf(first)}`
  await expectUsed(second, third)
  table = `7 ${ids.map(nodesOf).join(' ')}`
  await expectUsed(...ids)
  // A lower epoch, as after a restore.
  table = `3 ${nodesOf(second)} ${nodesOf(third)}`
  await expectUsed(first)
  table = '4'
  await expectUsed(...ids)
  table = `5 ${nodesOf(first)} ${nodesOf(second)}`
  await expectUsed(third)
  if (existsSync(join(folder, 'public'))) {
    const { certificate, key } = certificateFiles('second')
    copyFileSync(key, join(folder, 'public', 'tls.key'))
    copyFileSync(certificate, join(folder, 'public', 'tls.crt'))
    const served = async () => {
      const socket = connect({ host: '127.0.0.1', port: https!, rejectUnauthorized: false })
      await once(socket, 'secureConnect')
      const name = socket.getPeerCertificate().subject.CN
      socket.destroy()
      return name
    }
    await expect.poll(served, soon).toBe('ringset test second')
  }
  for (const response of held) response.end('still open')
  expect(await open).toBe('still open')

  machines[2]!.close()
  for (const [path, port] of Object.entries(targets)) {
    expect([first, second], path).toContain(await post(port, path))
  }
  expect(log().match(/^drained nodes/gm)).toHaveLength(5)
}
