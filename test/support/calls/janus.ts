import { spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '@ringset/operations/launch'
import { vi } from 'vitest'
import { programPath } from '../programs.ts'

const libraries = (names: string): string =>
  names
    .split(' ')
    .map(name => `libjanus_${name}.so`)
    .join()

/** A Janus on loopback. `config` is its entry of `calls.mediaServers`. */
export async function startJanus(parent: string, id: string, sessionTimeoutSeconds = 60) {
  const folder = join(parent, id)
  const [port] = await freePorts(1)
  const files = {
    secret: `secret-of-${id}`,
    'janus.jcfg': `general: { api_secret = "secret-of-${id}"; log_to_file = "${folder}/log"; interface = "127.0.0.1"; session_timeout = ${sessionTimeoutSeconds} }
      plugins: { disable = "${libraries('duktape echotest lua nosip recordplay textroom videocall voicemail')}" }
      transports: { disable = "${libraries('mqtt nanomsg pfunix rabbitmq websockets')}" }`,
    'janus.transport.http.jcfg': `general: { http = true; ip = "127.0.0.1"; port = ${port} }`,
    'janus.plugin.sip.jcfg': 'general: { local_ip = "127.0.0.1" }'
  }
  mkdirSync(folder)
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(folder, name), text, { mode: 0o600 })
  const child = spawn(programPath('Janus'), ['--configs-folder', folder], { stdio: 'ignore' })
  const url = `http://127.0.0.1:${port}/janus`
  await vi.waitFor(() => fetch(`${url}/info`), { timeout: 60_000 })
  return {
    config: { id, url, secretFile: join(folder, 'secret'), publicHost: '127.0.0.1' },
    kill: () => child.kill('SIGKILL')
  }
}
